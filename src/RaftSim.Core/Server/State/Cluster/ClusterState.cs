using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>
/// The built-in replicated state: the autopilot configuration, ACL records, session time and cluster time. Every server applies
/// the same commands in the same order, inside its event loop. Source: Nomad's autopilot configuration record and its
/// check-and-set rule.
/// </summary>
internal sealed class ClusterState
{
    /// <summary>The autopilot settings; <see langword="null"/> before a leader has written the first ones.</summary>
    public AutopilotConfig? Autopilot { get; private set; }

    /// <summary>The index of the entry that first wrote the settings; 0 for none.</summary>
    public LogIndex CreateIndex { get; private set; }

    /// <summary>The index of the entry that last wrote the settings; 0 for none.</summary>
    public LogIndex ModifyIndex { get; private set; }

    /// <summary>
    /// The clock for session expiry: how long the cluster has had a leader, by its leaders' clocks. It advances with the commands
    /// of client sessions and never decreases.
    /// </summary>
    internal Duration SessionTime { get; private set; }

    /// <summary>The session time, under its earlier name. It is not the cluster time that state machines see.</summary>
    public Duration ClusterTime => SessionTime;

    /// <summary>
    /// The time that the state machine sees as <see cref="AppliedEntry.ClusterTime"/>. It is separate from the session time,
    /// which must advance identically on servers of older versions, and must not jump in a restore.
    /// </summary>
    internal Duration Clock { get; private set; }

    /// <summary>
    /// The restore index offset. The state machine and its clients see a client index: the log index plus this offset. They use
    /// it as a fencing token, check-and-set index or watch position, so it must never decrease. But an operator may restore a
    /// backup into a cluster with a shorter log. The restore then raises the offset, so that client indexes continue above those
    /// of the backup. A recovery raises it, too: see <see cref="ClientIndexes"/>. Raft itself uses only log indexes.
    /// </summary>
    internal ulong RestoreIndexOffset { get; private set; }

    /// <summary>
    /// The client index of the latest raise of the <see cref="ClientIndexes"/>, or of a restore after it; 0 without a raise.
    /// What a client has read at a lower index may have been undone.
    /// </summary>
    internal LogIndex IndexFloor { get; private set; }

    /// <summary>
    /// The client index of the latest restore; 0 for none. It may differ between servers, because snapshots of 0.13.0 and earlier
    /// omit it. So the state must not depend on it.
    /// </summary>
    internal LogIndex RestoredAt { get; private set; }

    /// <summary>The lowest index that a read reports, because a raise or a restore there may have undone any change.</summary>
    internal LogIndex ReadFloor => LogIndex.Max(IndexFloor, RestoredAt);

    /// <summary>Whether the log has had a raise. Session ids are then client indexes, and until then log indexes.</summary>
    internal bool HasRaisedIndexes => IndexFloor > LogIndex.Zero;

    /// <summary>The highest <see cref="IStateMachine.CodeVersion"/> that a command or a restored state has required.</summary>
    internal int UsedVersion { get; private set; }

    /// <summary>
    /// What every member supports, for a leader that has restarted and cannot ask a failed server. It is only a lower bound, and
    /// may differ between servers, because snapshots of 0.4.0 and earlier omit it. So the state must not depend on it.
    /// </summary>
    internal SupportedVersion CommonVersion { get; private set; }

    /// <summary>The common <c>CodeVersion</c> with its last change, which snapshots omit.</summary>
    internal CommonCodeVersion CommonCodeVersion { get => field with { Current = CommonVersion.CodeVersion }; private set; }

    /// <summary>
    /// The type of the latest commands; <see langword="null"/> if it is unknown. It may differ between servers, because snapshots
    /// of 0.14.0 and earlier omit it. So the state must not depend on it.
    /// </summary>
    internal RecordedTypes? CommandTypes { get; private set; }

    /// <summary>Whether the log has recorded that every member keeps a null array of bytes in results and events.</summary>
    internal bool KeepsNullBytes => CommonVersion.CommandLevel >= ClusterCommand.NullBytesLevel;

    /// <summary>Whether a command or a restored state has had an idempotency key. It is never cleared.</summary>
    internal bool HasUsedKeys { get; private set; }

    /// <summary>Whether a restore has followed the rule of <see cref="RestoredTokens"/>. It is never cleared.</summary>
    internal bool HasKeptRevocations { get; private set; }

    /// <summary>ACL tokens and policies.</summary>
    internal AclRecordTable AclRecords { get; } = new();

    /// <summary>The index at which the ACL records last changed; 0 without records.</summary>
    public LogIndex RecordsIndex => AclRecords.Index;

    /// <summary>
    /// Advances the session time to that of a session's command, if that is later. Returns how the command uses the
    /// session, with the resulting session time.
    /// </summary>
    public SessionUse Apply(SessionCommand command)
    {
        if (command.Use.SessionTime > SessionTime)
        {
            SessionTime = command.Use.SessionTime;
        }

        return command.Use with { SessionTime = SessionTime, IdOffset = HasRaisedIndexes ? RestoreIndexOffset : 0 };
    }

    /// <summary>Writes the first settings, unless settings exist already. Returns whether they were written.</summary>
    public bool Apply(InitializeAutopilotCommand command, LogIndex index)
    {
        if (Autopilot is not null && command.CommonVersion is { } common && common.CodeVersion != CommonVersion.CodeVersion)
        {
            CommonCodeVersion = new(common.CodeVersion, index, CommonVersion.CodeVersion);
        }

        CommonVersion = command.CommonVersion ?? CommonVersion;
        if (Autopilot is not null)
        {
            return false;
        }

        Write(command.Config, index);
        return true;
    }

    /// <summary>
    /// Writes new settings. With a check-and-set index, this happens only if settings exist and their
    /// <see cref="ModifyIndex"/> matches. Returns whether they were written.
    /// </summary>
    public bool Apply(SetAutopilotCommand command, LogIndex index)
    {
        if (command.Cas is ulong cas && (Autopilot is null || cas != ModifyIndex.Value))
        {
            return false;
        }

        Write(command.Config, index);
        return true;
    }

    /// <summary>Advances <see cref="Clock"/>, if the time is later.</summary>
    internal void AdvanceClock(Duration clock)
    {
        if (clock > Clock)
        {
            Clock = clock;
        }
    }

    /// <summary>Raises <see cref="UsedVersion"/>, if the version is higher.</summary>
    internal void RaiseUsedVersion(int version) => UsedVersion = Math.Max(UsedVersion, version);

    /// <summary>Updates <see cref="CommandTypes"/>. A description holds only for the commands of its own term.</summary>
    internal void RecordTypes(ClusterCommand command, Term term) => CommandTypes = command switch
    {
        InitializeAutopilotCommand { CommandTypes: { Length: > 0 } description } => new(description, term),
        UserCommand or SessionCommand when CommandTypes?.Term != term => null,
        _ => CommandTypes,
    };

    /// <summary>Sets <see cref="HasUsedKeys"/>, if the command has a key.</summary>
    internal void RecordKey(UserCommand command) => HasUsedKeys |= command.Key is not null;

    /// <summary>
    /// Keeps time and indexes monotonic across a restore: they continue above those of the saved state. The restore is committed
    /// at the log index <paramref name="index"/>.
    /// </summary>
    internal void ContinueAfter(SnapshotManifest saved, RestoreStep commit, LogIndex index)
    {
        AdvanceClock(saved.Clock);
        ContinueAbove(saved.ClientIndexOf(commit.SavedIndex), index);
        if (commit.RaisesIndexes || HasRaisedIndexes)
        {
            RaiseFloor(index);
        }
    }

    /// <summary>Records that a restore is committed at a log index, after it has raised the offset.</summary>
    internal void RecordRestore(LogIndex index) => RestoredAt = index + RestoreIndexOffset;

    /// <summary>Raises the client indexes for a recovery.</summary>
    internal void Apply(RaiseIndexCommand command, LogIndex index)
    {
        ContinueAbove(command.Above, index);
        RaiseFloor(index);
    }

    /// <summary>Replaces the state with that of a snapshot.</summary>
    internal void Restore(SnapshotManifest manifest)
    {
        Autopilot = manifest.Autopilot;
        CreateIndex = manifest.CreateIndex;
        ModifyIndex = manifest.ModifyIndex;
        SessionTime = manifest.SessionTime;
        Clock = manifest.Clock;
        RestoreIndexOffset = manifest.RestoreIndexOffset;
        IndexFloor = manifest.IndexFloor;
        RestoredAt = manifest.RestoredAt;
        UsedVersion = manifest.UsedVersion;
        CommonVersion = manifest.CommonVersion;
        CommandTypes = manifest.CommandTypes;
        HasUsedKeys = manifest.HasUsedKeys;
        HasKeptRevocations = manifest.HasKeptRevocations;
        AclRecords.Restore(manifest.Records, manifest.RecordsIndex);
    }

    /// <summary>
    /// Imports the settings and the records of a saved state as if they had been written at <paramref name="index"/>. Their old
    /// indexes, which are from another log or from the past, could pass a check-and-set by accident. The current settings are
    /// kept if the saved state has none. The current records are kept if the saved ones predate
    /// <see cref="ClusterRecord.FirstToken"/>: without it, the next client could bootstrap itself a management token. Otherwise
    /// <see cref="RestoredTokens"/> selects the tokens. The session time continues.
    /// </summary>
    internal TokenChanges ImportSaved(SnapshotManifest saved, RestoreStep commit, LogIndex index)
    {
        ClusterRecord[] before = [.. AclRecords.All];
        HasUsedKeys |= saved.HasUsedKeys;
        HasKeptRevocations |= commit.KeepsRevocations;
        if (saved.Autopilot is { } settings)
        {
            Write(settings, index);
        }

        if (!AclRecords.All.Any(IsFirstToken) || saved.Records.Any(IsFirstToken))
        {
            IReadOnlyList<ClusterRecord> kept = RestoredTokens.Select(before, saved.Records, commit);
            AclRecords.Restore([.. kept.Select(record => record with { CreateIndex = index, ModifyIndex = index })], index);
        }

        return RestoredTokens.Compare(before, AclRecords.All);
    }

    private static bool IsFirstToken(ClusterRecord record) =>
        string.Equals(record.Name, ClusterRecord.FirstToken, StringComparison.Ordinal);

    private void ContinueAbove(LogIndex clientIndex, LogIndex index)
    {
        ulong firstIndex = Math.Min(clientIndex.Value, StoredNumbers.Max - 1) + 1;
        ulong neededOffset = firstIndex - Math.Min(firstIndex, index.Value);
        RestoreIndexOffset = Math.Max(RestoreIndexOffset, neededOffset);
    }

    private void RaiseFloor(LogIndex index)
    {
        IndexFloor = index + RestoreIndexOffset;
        if (AclRecords.Index > LogIndex.Zero)
        {
            // Caches keep each record with the offset of its first read, so they must read all records again.
            AclRecords.Restore([.. AclRecords.All], index);
        }
    }

    private void Write(AutopilotConfig config, LogIndex index)
    {
        if (Autopilot is null)
        {
            CreateIndex = index;
        }

        ModifyIndex = index;
        Autopilot = config;
    }
}
