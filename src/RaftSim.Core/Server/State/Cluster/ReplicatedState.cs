namespace RaftSim.Server;

/// <summary>The effect of a committed command.</summary>
internal enum CommandEffect : byte
{
    /// <summary>Nothing yet: the entry is for the state machine or its client sessions.</summary>
    ForStateMachine,

    /// <summary>The autopilot settings were written.</summary>
    SettingsWritten,

    /// <summary>The autopilot settings were kept: they exist already, or the check-and-set index did not match.</summary>
    SettingsKept,

    /// <summary>
    /// Nothing: the step belongs to a restore that is no longer in progress, because another restore or another term has begun
    /// since, or the step is out of order.
    /// </summary>
    RestoreRefused,

    /// <summary>ACL records were written.</summary>
    RecordsWritten,

    /// <summary>The ACL records were kept: a check-and-set index did not match, or there would be too many bytes.</summary>
    RecordsKept,

    /// <summary>No change to this state: the servers have agreed to skip an earlier call of the state machine.</summary>
    SkipAgreed,

    /// <summary>The indexes that clients see continue above those that a recovery has dropped.</summary>
    IndexRaised,
}

/// <summary>
/// The state that the log replicates, for any consensus engine. <see cref="Apply"/> takes each committed command in log order. It
/// applies the built-in commands and returns those for the state machine, which a <see cref="StateMachineRunner"/> applies now or
/// later. <see cref="BeginRestore"/> reads a snapshot of everything as one stream of bytes,
/// which is the same for all engines. Not thread-safe.
/// </summary>
internal sealed class ReplicatedState
{
    private (SnapshotManifest Saved, TokenChanges Tokens)? _completedRestore;

    /// <summary>The autopilot settings and both clocks.</summary>
    public ClusterState Cluster { get; } = new();

    /// <summary>
    /// Whether a restore is in progress. No snapshot may be taken then, because it would lack the parts written so far.
    /// </summary>
    public bool IsRestoring => Restoring is not null;

    /// <summary>The restore that is in progress.</summary>
    internal LogRestore? Restoring { get; private set; }

    /// <summary>Applies a committed command.</summary>
    /// <param name="command">The command, as <see cref="Wire.WireCodec.DecodeCommand"/> reads it.</param>
    /// <param name="index">The index of its entry.</param>
    /// <param name="term">The term of its entry.</param>
    /// <param name="entry">
    /// The entry for the state machine to apply, if the effect is <see cref="CommandEffect.ForStateMachine"/>, or if the entry
    /// has <see cref="AppliedEntry.RestartsChecksum"/>.
    /// </param>
    public CommandEffect Apply(ClusterCommand command, LogIndex index, Term term, out AppliedEntry entry)
    {
        Cluster.AdvanceClock(command.Clock);
        Cluster.RaiseUsedVersion(command.RequiredVersion);
        Cluster.RecordTypes(command, term);
        entry = default;
        return command switch
        {
            UserCommand user => ApplyUser(user, index, term, out entry),
            TickCommand tick => ApplyTick(tick, index, term, out entry),
            SessionCommand session => ApplySession(session, index, term, out entry),
            InitializeAutopilotCommand initialize => ApplyInitialize(initialize, index, term, out entry),
            SetAutopilotCommand set => EffectOf(Cluster.Apply(set, index)),
            WriteRecordsCommand write =>
                Cluster.AclRecords.Apply(write, index) ? CommandEffect.RecordsWritten : CommandEffect.RecordsKept,
            SkipCommand => CommandEffect.SkipAgreed,
            RaiseIndexCommand raise => ApplyRaise(raise, index),
            RestoreCommand restore => ApplyRestore(restore, index, term, out entry),
        };
    }

    /// <summary>
    /// Begins to restore the state from a snapshot of this or another server. Nothing changes before the commit.
    /// </summary>
    /// <param name="machine">The state machine with its client sessions.</param>
    /// <param name="isArchive">Whether the snapshot is from an operator's archive, which gets stricter limits.</param>
    public ReplicatedStateSink BeginRestore(SessionMachine machine, bool isArchive = false)
    {
        ArgumentNullException.ThrowIfNull(machine);
        return new ReplicatedStateSink(Cluster, machine.BeginRestore(), isArchive);
    }

    /// <summary>
    /// Drops an unfinished restore when an entry of a later term is committed, whatever its kind. Returns whether there
    /// was such a restore; the state machine must then drop it, too.
    /// </summary>
    internal bool TryDropRestoreBefore(Term term)
    {
        bool isDropped = Restoring?.Term < term;
        if (isDropped)
        {
            Restoring = null;
        }

        return isDropped;
    }

    /// <summary>Returns the outcome of the restore whose commit was just applied, and releases it.</summary>
    internal (SnapshotManifest Saved, TokenChanges Tokens) TakeCompletedRestore()
    {
        (SnapshotManifest, TokenChanges) completed = _completedRestore!.Value;
        _completedRestore = null;
        return completed;
    }

    private CommandEffect ApplyUser(UserCommand command, LogIndex index, Term term, out AppliedEntry entry)
    {
        Cluster.RecordKey(command);
        entry = EntryOf(command, index, term, command.Payload) with { Key = command.Key };
        return CommandEffect.ForStateMachine;
    }

    private CommandEffect ApplyTick(TickCommand command, LogIndex index, Term term, out AppliedEntry entry)
    {
        entry = EntryOf(command, index, term, default) with { IsTick = true };
        return CommandEffect.ForStateMachine;
    }

    private CommandEffect ApplySession(SessionCommand command, LogIndex index, Term term, out AppliedEntry entry)
    {
        SessionUse use = Cluster.Apply(command);
        entry = EntryOf(command, index, term, command.Payload) with { Session = use };
        return CommandEffect.ForStateMachine;
    }

    private CommandEffect ApplyInitialize(InitializeAutopilotCommand command, LogIndex index, Term term, out AppliedEntry entry)
    {
        bool isWritten = Cluster.Apply(command, index);
        entry = RestartBy(command, index) is not ChecksumRestart.None and var restart
            ? EntryOf(command, index, term, default) with { ChecksumRestart = restart }
            : default;
        return EffectOf(isWritten);
    }

    private CommandEffect ApplyRaise(RaiseIndexCommand command, LogIndex index)
    {
        Cluster.Apply(command, index);
        return CommandEffect.IndexRaised;
    }

    private CommandEffect ApplyRestore(RestoreCommand command, LogIndex index, Term term, out AppliedEntry entry)
    {
        entry = default;
        ReadOnlyMemory<byte> payload = command.Payload;
        if (command.Step.Verb == RestoreVerb.Begin)
        {
            Restoring = new LogRestore(index, term);
        }
        else if (Restoring is null || !Restoring.TryAccept(command.Step, index, term, ref payload))
        {
            return CommandEffect.RestoreRefused;
        }

        if (command.Step.Verb == RestoreVerb.Commit)
        {
            _completedRestore = (Restoring.Manifest!, Cluster.ImportSaved(Restoring.Manifest!, command.Step, index));

            // A commit with neither a cluster time nor a raise replays as in the releases that had neither.
            if (command.Clock > Duration.Zero || command.Step.RaisesIndexes)
            {
                Cluster.ContinueAfter(Restoring.Manifest!, command.Step, index);
            }

            Cluster.RecordRestore(index);
        }

        RestoreStep step = command.Step with { StateTypes = Restoring.Manifest?.StateTypes ?? "" };
        if (command.Step.Verb is RestoreVerb.Commit or RestoreVerb.Abandon)
        {
            Restoring = null;
        }

        entry = EntryOf(command, index, term, payload) with { Restore = step };
        return CommandEffect.ForStateMachine;
    }

    /// <summary>Returns the first part of a snapshot's content: everything except the sessions and the state machine.</summary>
    internal SnapshotManifest CaptureManifest(LogIndex configurationIndex, ReadOnlyMemory<byte> configuration, Skip[]? skips) =>
        new(
            configurationIndex,
            configuration,
            Cluster.Autopilot,
            Cluster.CreateIndex,
            Cluster.ModifyIndex,
            Cluster.SessionTime)
        {
            Records = [.. Cluster.AclRecords.All],
            RecordsIndex = Cluster.AclRecords.Index,
            Clock = Cluster.Clock,
            HasUsedKeys = Cluster.HasUsedKeys,
            HasKeptRevocations = Cluster.HasKeptRevocations,
            UsedVersion = Cluster.UsedVersion,
            CommonVersion = Cluster.CommonVersion,
            CommandTypes = Cluster.CommandTypes,
            Skips = skips ?? [],
            RestoreIndexOffset = Cluster.RestoreIndexOffset,
            IndexFloor = Cluster.IndexFloor,
            RestoredAt = Cluster.RestoredAt,
        };

    private AppliedEntry EntryOf(ClusterCommand command, LogIndex index, Term term, ReadOnlyMemory<byte> payload) =>
        new(index, term, command.Time, command.Id, payload)
        {
            ClusterTime = Cluster.Clock.ToTimeSpan(),
            PrecedesNullBytes = !command.RequiresNullBytes && !Cluster.KeepsNullBytes,
            RestoreIndexOffset = Cluster.RestoreIndexOffset,
            RequiresVersion = command.RequiredVersion != 0,
            Shortened = ShortenedCommand.Of(payload, command.RemovedParts),
            CommandTypes = Cluster.CommandTypes?.Description,
        };

    private ChecksumRestart RestartBy(InitializeAutopilotCommand applied, LogIndex index) => applied.CommonVersion switch
    {
        _ when Cluster.CommonCodeVersion.ChangedAt != index => applied.ChecksumRestart,
        { CommandLevel: >= ClusterCommand.ChecksumRestartLevel } => ChecksumRestart.Empty,
        _ => ChecksumRestart.InFirstFormat,
    };

    private static CommandEffect EffectOf(bool isWritten) =>
        isWritten ? CommandEffect.SettingsWritten : CommandEffect.SettingsKept;
}
