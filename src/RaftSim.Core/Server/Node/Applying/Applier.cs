using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// Applies committed entries: built-in commands immediately, the others through the apply stage. It replies to the clients that
/// proposed them, and reports the applied index to the consensus module.
/// </summary>
internal sealed class Applier
{
    // After a restart, the whole log has to be applied, so it is submitted in batches.
    private const int SubmitBatchMax = 1_000;

    private readonly ThisServer _self;
    private readonly SkipState _skipState;
    private readonly Reporter _events;
    private readonly ClientRequests _clients;
    private readonly InDoubtWrites _inDoubtWrites;
    private readonly ReplicatedState _replicated = new();
    private readonly WireDecoder _decoder = new();
    private readonly Queue<(LogIndex Index, CommandId Command, ulong IndexOffset)> _pendingResults = new();
    private readonly List<AppliedEntry> _forStateMachine = [];
    private string? _commandError;
    private bool _isApplying;
    private bool _hasReplayed;

    // Whether this server may acknowledge a command at Submitted. A skip needs no promise of a server that is no member there.
    private bool _mayAcknowledge = true;
    private LogIndex _lastDispatched;
    private LogIndex _applied;
    private SnapshotHandle? _pendingSnapshot;
    private (LogIndex Index, TimeSpan? At) _nextWakeUp;

    public Applier(
        ThisServer self, SkipState skips, Reporter events, ClientRequests clients, InDoubtWrites inDoubtWrites, IApplyStage apply)
    {
        _self = self;
        _skipState = skips;
        _events = events;
        _clients = clients;
        _inDoubtWrites = inDoubtWrites;
        State.AclRecords.Limits = self.Options.StateLimits;
        Skips = new SkipTracker(self, skips, events);
        Queue = new ApplyQueue(skips, Skips, apply);
        Restores = new RestoreProgress(self, events, _replicated, apply);
        Stalls = new ApplyStallDetector(self.Options, self.Listening, skips, events, Queue);
        CommandTypes = new CommandTypeCheck(self, State);
    }

    /// <summary>The built-in replicated state, which includes every entry up to <see cref="Submitted"/>.</summary>
    public ClusterState State => _replicated.Cluster;

    public RestoreProgress Restores { get; }

    /// <summary>Every job that uses the state goes through this queue.</summary>
    public ApplyQueue Queue { get; }

    public SkipTracker Skips { get; }

    public ApplyStallDetector Stalls { get; }

    public CommandTypeCheck CommandTypes { get; }

    public EventBuffer Events { get; } = new();

    /// <summary>The last committed entry that was handled. The state machine may not have applied it yet.</summary>
    public LogIndex Submitted { get; private set; }

    /// <summary><see cref="Submitted"/> plus the restore index offset, as the state machine and its clients see it.</summary>
    public LogIndex SubmittedClientIndex => Submitted + State.RestoreIndexOffset;

    /// <summary>The last entry that the state machine has applied, or that was not for it.</summary>
    public LogIndex Applied => _applied;

    /// <summary>
    /// Whether a read of the state could miss what this server has stored and applied before its start. A leader may have
    /// replaced the end of that log with fewer entries, so it is also over once the whole log has been submitted.
    /// </summary>
    public bool IsReplaying => !_hasReplayed && Submitted < LogIndex.Min(_self.ReplayEnd, _self.Raft.LastIndex);

    /// <summary>The <see cref="IStateMachine.WakeAt"/> that the apply stage has last reported.</summary>
    public TimeSpan? WakeAt => _nextWakeUp.At;

    /// <summary>The bytes of the entries since the last snapshot was begun or installed.</summary>
    public long BytesSinceSnapshot { get; private set; }

    /// <summary>The bytes of all entries since startup.</summary>
    public long BytesCommitted { get; private set; }

    /// <summary>Whether a durable snapshot waits for the state machine to reach its index.</summary>
    public bool HasPendingSnapshot => _pendingSnapshot is not null;

    /// <summary>
    /// Why the server must stop, if its state machine is too old or would misread commands, or the log belongs to another
    /// program. Nothing is applied after that.
    /// </summary>
    public string? FatalError => State.UsedVersion > 0 && State.UsedVersion > _self.CodeVersion
        ? $"{_self.Options.Name} has version {_self.CodeVersion} of the state machine, but the cluster has used version "
            + $"{State.UsedVersion}: upgrade this server"
        : _commandError ?? (CommandTypes.Error is { } error && _self.HasConsensus && !IsReplaying ? error : null);

    /// <summary>Handles committed entries, in log order. <see cref="Flush"/> must follow.</summary>
    public void Commit(ReadOnlySpan<LogEntry> entries)
    {
        foreach (ref readonly LogEntry entry in entries)
        {
            if (FatalError is null)
            {
                Commit(entry);
            }
        }
    }

    /// <summary>Passes the committed entries to the state machine. If it has nothing to do, they count as applied.</summary>
    public void Flush(MonoTime now)
    {
        _hasReplayed = !IsReplaying;
        if (_forStateMachine.Count > 0)
        {
            SubmitToStateMachine();
            Queue.Release();
        }
        else if (Submitted > _applied && !_isApplying)
        {
            _applied = Submitted;
            _self.Raft.Applied(_applied, now);
            ReportSnapshotIfApplied(now);
        }
    }

    /// <summary>Handles the results of the state machine.</summary>
    public void HandleApplied(LogIndex through, IReadOnlyList<ApplyResult> results, MonoTime now)
    {
        Restores.RecordApplied(through, results);
        if (Events.Add(results))
        {
            // Readers on followers should not wait for the next heartbeat.
            AnnounceCommit();
        }

        if (results.Count > 0)
        {
            RecordWakeAt(results[^1].Index, results[^1].WakeAt);
        }

        int next = 0;
        while (_pendingResults.TryPeek(out (LogIndex Index, CommandId Command, ulong IndexOffset) awaited)
            && awaited.Index <= through)
        {
            _pendingResults.Dequeue();
            while (next < results.Count && results[next].Index < awaited.Index)
            {
                next++;
            }

            ApplyResult result = next < results.Count && results[next].Index == awaited.Index
                ? results[next]
                : throw new InvariantException($"the apply stage has no result for index {awaited.Index}");
            if (_clients.Pending.Find(awaited.Command) is { } pending)
            {
                _clients.Complete(pending, ReplyTo(pending, result, awaited.IndexOffset));
            }
        }

        _isApplying = through < _lastDispatched;
        LogIndex reached = _isApplying ? through : LogIndex.Max(through, Submitted);
        _applied = LogIndex.Max(_applied, reached);
        _self.Raft.Applied(_applied, now);
        ReportSnapshotIfApplied(now);
    }

    /// <summary>Returns the built-in state's part of a snapshot that ends at <see cref="Submitted"/>.</summary>
    public SnapshotManifest CaptureManifest(SnapshotHandle handle) =>
        _replicated.CaptureManifest(handle.ConfigurationIndex, handle.Configuration, _skipState.Agreed)
            with { SkipFloor = _skipState.Floor, StateTypes = (_self.Machine as SimpleStateMachine)?.StateTypes ?? "" };

    /// <summary>Describes the state after <see cref="Submitted"/>; <see langword="null"/> if it is not on disk.</summary>
    public StateCheckpoint? DescribeCheckpoint()
    {
        if (!_self.HasStateOnDisk)
        {
            return null;
        }

        SnapshotHandle handle = _self.Raft.DescribeSnapshot(Submitted);
        return new(_self.Disk, _self.Cluster, handle.Last, CaptureManifest(handle));
    }

    /// <summary>
    /// Records the wake-up time that the state machine requested as of an index, unless one from a later index is known.
    /// </summary>
    public void RecordWakeAt(LogIndex index, TimeSpan? at)
    {
        if (index >= _nextWakeUp.Index)
        {
            _nextWakeUp = (index, at);
        }
    }

    public void RecordSnapshotStarted() => BytesSinceSnapshot = 0;

    /// <summary>Reports a durable snapshot to the consensus module, as soon as the state machine has reached its index.</summary>
    public void ReportSnapshot(SnapshotHandle snapshot, MonoTime now)
    {
        _pendingSnapshot = snapshot;
        ReportSnapshotIfApplied(now);
    }

    /// <summary>At startup: continues from a snapshot that the state machine has restored.</summary>
    public void Recover(SnapshotManifest manifest, LogIndex last)
    {
        State.Restore(manifest);
        CommandTypes.Update();
        RestoreSkips(manifest, last);
        Events.RecordReplacement(last, State.RestoreIndexOffset);
        _lastDispatched = last;
        _applied = last;
        Submitted = last;
    }

    /// <summary>Continues from a fetched snapshot, which the state machine restores before any later entry.</summary>
    public void Install(SnapshotManifest manifest, LogPosition last)
    {
        State.Restore(manifest);
        CommandTypes.Update();
        RestoreSkips(manifest, last.Index);
        Events.RecordReplacement(last.Index, State.RestoreIndexOffset);
        _lastDispatched = last.Index;
        Submitted = last.Index;
        DropRestoreBefore(new Term(ulong.MaxValue), last.Index);
        _isApplying = true;
        BytesSinceSnapshot = 0;
        foreach (PendingRequest pending in _clients.Pending.Of(PendingStage.Proposed))
        {
            if (pending.Index <= last.Index)
            {
                // It is no longer possible to find out which entry was committed at this index.
                _clients.Complete(pending, ClientRequests.OutcomeUnknown);
            }
        }

        _inDoubtWrites.RecordSnapshotInstall(last.Term);
    }

    /// <summary>Sends the commit index to all servers. Operators expect to see a rare change on all of them at once.</summary>
    public void AnnounceCommit()
    {
        foreach (ref readonly ConfiguredServer server in _self.Raft.Configuration.Servers)
        {
            _self.BuiltIn?.AnnounceCommit(server.Id);
        }
    }

    private void RestoreSkips(SnapshotManifest manifest, LogIndex last)
    {
        Skips.Restore(manifest.Skips, last, manifest.SkipFloor);
        _skipState.Members.Restore(last, manifest.Configuration);
        RecordMembers(last);
    }

    private void RecordMembers(LogIndex index)
    {
        _skipState.Members.DiscardBefore(_applied);
        _mayAcknowledge = !_self.UndoesCommands || _skipState.Members.Includes(index, _self.Id, _self.Disk);
    }

    // The other servers may accept a state that this follower rejects, so the client needs its name.
    private ServerReply ReplyTo(PendingRequest pending, in ApplyResult result, ulong indexOffset)
    {
        ServerReply reply = CommandReplies.Of(pending.Request, result, indexOffset);
        if (pending.TokenChanges is { } tokens && reply is CommandReply restored)
        {
            return restored with { TokenChanges = tokens };
        }

        bool isForwardedRestoreStep =
            pending is { Stage: PendingStage.Forwarded, Request: RestoreSnapshotRequest { Step.Verb: not RestoreVerb.Begin } };
        return reply is ErrorReply error && isForwardedRestoreStep
            ? error with { Text = RestoreStatus.DescribeRejection(_self.Options.Name, error.Text) }
            : reply;
    }

    private void Commit(in LogEntry entry)
    {
        Submitted = entry.Index;
        BytesCommitted += entry.Payload.Length;
        _inDoubtWrites.RecordCommittedTerm(entry.Term);
        DropRestoreBefore(entry.Term, entry.Index.Previous);
        BytesSinceSnapshot += entry.Payload.Length;
        PendingRequest? proposed = _clients.Pending.FindProposed(entry.Index);
        if (proposed is not null && proposed.Term != entry.Term)
        {
            // Another entry was committed at this index, so the proposed one was certainly not applied and may be retried.
            _clients.Pending.MarkWaiting(proposed);
            proposed = null;
        }

        if (entry.Kind != EntryKind.Command)
        {
            AnnounceCommit();
        }

        if (entry.Kind == EntryKind.Configuration)
        {
            RecordMembers(entry.Index);
        }

        switch (entry.Kind)
        {
            case EntryKind.Command:
                Commit(entry, _decoder.DecodeCommand(entry.Payload));
                break;
            case EntryKind.Configuration when proposed is not null:
                _clients.Complete(proposed, new DoneReply());
                break;
            case EntryKind.Configuration:
                _inDoubtWrites.RecordConfiguration(entry.Term);
                break;
            case EntryKind.Noop:
                break;
            default:
                throw new InvariantException($"entry {entry.Index} has the unknown kind {entry.Kind}");
        }
    }

    private void Commit(in LogEntry entry, ClusterCommand command)
    {
        PendingRequest? pending = _clients.Pending.Find(command.Id);
        if (pending is not null)
        {
            pending.IsCommitted = true;
        }

        if (command.Id.Origin != _self.Id)
        {
            // A client on the originating server is waiting for the result.
            _self.BuiltIn?.AnnounceCommit(command.Id.Origin);
        }

        CommandEffect effect = _replicated.Apply(command, entry.Index, entry.Term, out AppliedEntry forStateMachine);
        if (effect == CommandEffect.ForStateMachine && AddedMachineAdapter.IsForeign(_self.Machine, forStateMachine))
        {
            ReportForeignCommand(forStateMachine);
        }

        CheckTypes(command, forStateMachine);
        if (FatalError is not null)
        {
            return;
        }

        if (effect == CommandEffect.ForStateMachine)
        {
            QueueForStateMachine(forStateMachine, pending);
            if (command is RestoreCommand step)
            {
                if (step.Step.Verb == RestoreVerb.Verify)
                {
                    // The restore waits for the verdicts of the followers.
                    AnnounceCommit();
                }

                Restores.RecordStep(step, entry.Index, pending);
                ReportSettings(step.Step.Verb == RestoreVerb.Commit && State.ModifyIndex == entry.Index);
            }

            return;
        }

        if (command is SkipCommand agreed)
        {
            Skips.Pass(agreed.Skip);
        }
        else if (forStateMachine.RestartsChecksum)
        {
            _forStateMachine.Add(forStateMachine);
        }
        else if (effect == CommandEffect.IndexRaised)
        {
            // A watcher may have seen events that the recovery has dropped, so it must read the state again.
            Events.RecordReplacement(entry.Index, State.RestoreIndexOffset);
        }

        AnnounceCommit();
        ReportSettings(effect == CommandEffect.SettingsWritten);
        if (pending is not null)
        {
            _clients.Complete(pending, effect switch
            {
                CommandEffect.RestoreRefused => Restores.AbortedReply,
                CommandEffect.RecordsWritten =>
                    new WriteRecordsReply(true, entry.Index) { RestoreIndexOffset = State.RestoreIndexOffset },
                CommandEffect.RecordsKept => new WriteRecordsReply(false, entry.Index),
                _ => new SetAutopilotConfigReply(effect == CommandEffect.SettingsWritten),
            });
        }
    }

    private void CheckTypes(ClusterCommand command, in AppliedEntry entry)
    {
        CommandTypes.Update();
        if (command is UserCommand or SessionCommand)
        {
            _commandError ??= CommandTypes.FindError(entry.Payload, entry.Index);
        }
    }

    // The data directory may belong to another program.
    private void ReportForeignCommand(in AppliedEntry entry)
    {
        string problem = $"the log has commands that are not for {_self.Machine!.SnapshotName}";
        if (_self.Options.RefusesForeignCommands)
        {
            _commandError = $"{problem}, at index {entry.Index}: start the program that has written them, "
                + "or use another data directory for a new, empty cluster";
            return;
        }

        _events.ReportRefusal(EventAction.None, ReasonCode.CommandRefused,
            $"{problem}: they are ignored, as by a server without a state machine, and the next snapshot drops them", default);
    }

    private void QueueForStateMachine(in AppliedEntry entry, PendingRequest? pending)
    {
        _forStateMachine.Add(entry);
        if (entry.Restore is { Verb: RestoreVerb.Commit })
        {
            _forStateMachine[^1] = entry with { Checkpoint = DescribeCheckpoint() };
            Events.RecordReplacement(entry.Index, entry.RestoreIndexOffset);
        }

        if (!_mayAcknowledge && pending is { Request: ProposeRequest })
        {
            _clients.Complete(pending, ClientRequests.OutcomeUnknown);
        }
        else if (pending is not null)
        {
            _pendingResults.Enqueue((entry.Index, entry.Command, CommandReplies.OffsetOf(entry)));
        }

        if (_forStateMachine.Count >= SubmitBatchMax)
        {
            SubmitToStateMachine();
        }
    }

    private void SubmitToStateMachine()
    {
        _isApplying = true;
        _lastDispatched = Submitted;
        Queue.Submit(new EntriesJob(_forStateMachine.ToArray(), Submitted));
        _forStateMachine.Clear();
    }

    // The state machine has kept the parts written so far, so it must drop them, too.
    private void DropRestoreBefore(Term term, LogIndex index)
    {
        if (_replicated.TryDropRestoreBefore(term))
        {
            _forStateMachine.Add(new AppliedEntry(index, term, default, default, default) { Restore = new(RestoreVerb.Abandon) });
            Restores.ReportDropped("another term has begun");
        }
    }

    // Reports new settings. Entries that were in the log at startup are replayed like all others, but raise no event.
    private void ReportSettings(bool isWritten)
    {
        if (isWritten && State.ModifyIndex > _self.RecoveredThrough)
        {
            _events.Raise(ServerEventKind.AutopilotConfigChanged, new(EventAction.ChangeSettings, EventPhase.Done),
                $"autopilot configuration written at index {State.ModifyIndex}");
        }
    }

    private void ReportSnapshotIfApplied(MonoTime now)
    {
        if (_pendingSnapshot is { } handle && _applied >= handle.Last.Index)
        {
            _pendingSnapshot = null;
            _self.Raft.SnapshotTaken(handle, now);
        }
    }
}
