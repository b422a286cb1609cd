using System.Text;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Server;

// Carries out the effects of the inputs: writes, messages, applied commands and events.
public sealed partial class ServerNode
{
    // After a restart, the whole log has to be applied, so it is submitted in parts.
    private const int SubmittedMax = 1_000;

    private readonly Queue<(LogIndex Index, CommandId Command)> _resultsWanted = new();
    private readonly List<AppliedEntry> _forStateMachine = [];
    private Told _told;
    private LogIndex _submitted;
    private LogIndex _applied;

    private void CarryOut(MonoTime now)
    {
        if (!_self.HasConsensus)
        {
            return;
        }

        bool isSettling;
        do
        {
            NoteLeader(now);
            NoteLeadership(now);
            _shutdown.HandOverIfStopping(now);
            SettleTransfer(now);
            while (!_self.IsFailed && _self.Raft.TryTakeReady(out Ready ready))
            {
                CarryOut(ready);
                FollowUp(now);
            }

            if (!_told.IsTrueOf(_self.Raft))
            {
                RaiseChanges(now);
            }

            isSettling = SettleLostWrites(now);
        }
        while (!_self.IsFailed && (Lead(now) || isSettling));

        if (_copies.Count > 0)
        {
            ExpireCopies(now);
        }

        TakeSnapshotIfDue(now);
        _log.Flush();
        HandleLogEvents(now);
    }

    private void CarryOut(in Ready ready)
    {
        if (ready.Write is { } batch)
        {
            _log.Append(batch);
        }

        _outbox.SendAll(ready.Messages);
        foreach (ReadOnlyMemory<LogEntry> slice in ready.Committed)
        {
            foreach (ref readonly LogEntry entry in slice.Span)
            {
                Commit(entry);
            }
        }

        if (ready.Install is { } offer)
        {
            _offered = offer;
        }

        // Reads come after the committed entries, because a read must find those applied.
        foreach (ref readonly ReadReady read in ready.Reads)
        {
            _confirmedReads.Add(read.Context);
        }
    }

    // Does what must wait until the engine's output has been read.
    private void FollowUp(MonoTime now)
    {
        _outbox.ReportUnreachable(now);
        TakeOffer(now);
        if (_submitted > _applied && _forStateMachine.Count == 0 && !_isApplying)
        {
            _applied = _submitted;
            _self.Raft.Applied(_applied, now);
            Adopt(now);
        }
        else if (_forStateMachine.Count > 0)
        {
            SubmitToStateMachine();
        }

        AnswerReads();
    }

    private void SubmitToStateMachine()
    {
        _isApplying = true;
        _lastHandedOver = _submitted;
        _apply.Submit(_forStateMachine.ToArray(), _submitted);
        _forStateMachine.Clear();
    }

    private readonly WireDecoder _decoder = new();
    private bool _isApplying;
    private LogIndex _lastHandedOver;

    private void TakeApplied(LogIndex through, IReadOnlyList<ApplyResult> results, MonoTime now)
    {
        if (_verifying.Index > LogIndex.Zero && _verifying.Index <= through)
        {
            NoteVerified(results);
        }

        int next = 0;
        while (_resultsWanted.TryPeek(out (LogIndex Index, CommandId Command) wanted) && wanted.Index <= through)
        {
            _resultsWanted.Dequeue();
            while (next < results.Count && results[next].Index < wanted.Index)
            {
                next++;
            }

            ApplyResult result = next < results.Count && results[next].Index == wanted.Index
                ? results[next]
                : throw new InvariantException($"the apply stage has no result for index {wanted.Index}");
            if (_callers.Pending.Find(wanted.Command) is { } pending)
            {
                _callers.Complete(pending, ReplyOf(pending.Request, result));
            }
        }

        _isApplying = through < _lastHandedOver;
        _applied = LogIndex.Max(_applied, _isApplying ? through : LogIndex.Max(through, _submitted));
        _self.Raft.Applied(_applied, now);
        Adopt(now);
    }

    private void Commit(in LogEntry entry)
    {
        _submitted = entry.Index;
        NoteCommittedTerm(entry.Term);
        DropRestoreBefore(entry.Term, entry.Index.Previous);
        _bytesSinceSnapshot += entry.Payload.Length;
        PendingRequest? proposed = _callers.Pending.FindProposed(entry.Index);
        if (proposed is not null && proposed.Term != entry.Term)
        {
            // Another entry was committed at this index, so the proposed one was certainly not applied and may be tried again.
            _callers.Pending.MarkWaiting(proposed);
            proposed = null;
        }

        if (entry.Kind != EntryKind.Command)
        {
            AnnounceCommit();
        }

        switch (entry.Kind)
        {
            case EntryKind.Command:
                Commit(entry, _decoder.DecodeCommand(entry.Payload));
                break;
            case EntryKind.Configuration when proposed is not null:
                _callers.Complete(proposed, new DoneReply());
                break;
            case EntryKind.Configuration:
                NoteConfigurationOf(entry.Term);
                break;
            case EntryKind.Noop:
                break;
            default:
                throw new InvariantException($"entry {entry.Index} has the unknown kind {entry.Kind}");
        }
    }

    // Changes of the cluster itself are rare, and operators expect to see them on all servers.
    private void AnnounceCommit()
    {
        foreach (ref readonly ConfiguredServer server in _self.Raft.Configuration.Servers)
        {
            _self.BuiltIn?.AnnounceCommit(server.Id);
        }
    }

    private void Commit(in LogEntry entry, ClusterCommand command)
    {
        PendingRequest? pending = _callers.Pending.Find(command.Id);
        if (pending is not null)
        {
            pending.IsCommitted = true;
        }

        if (command.Id.Origin != _self.Id)
        {
            // Its caller waits for the answer.
            _self.BuiltIn?.AnnounceCommit(command.Id.Origin);
        }

        CommandEffect effect = _replicated.Apply(command, entry.Index, entry.Term, out AppliedEntry forStateMachine);
        if (effect == CommandEffect.ForStateMachine)
        {
            HandOver(forStateMachine, pending);
            if (command is RestoreCommand step)
            {
                NoteStep(step, entry.Index);
            }

            return;
        }

        AnnounceCommit();
        TellSettings(effect == CommandEffect.SettingsWritten);
        if (pending is not null)
        {
            _callers.Complete(pending, effect switch
            {
                CommandEffect.RestoreRefused => RestoreGone,
                CommandEffect.RecordsWritten => new WriteRecordsReply(true, entry.Index),
                CommandEffect.RecordsKept => new WriteRecordsReply(false, entry.Index),
                _ => new SetAutopilotConfigReply(effect == CommandEffect.SettingsWritten),
            });
        }
    }

    private void HandOver(in AppliedEntry entry, PendingRequest? pending)
    {
        _forStateMachine.Add(entry);
        if (pending is not null)
        {
            _resultsWanted.Enqueue((entry.Index, entry.Command));
        }

        if (_forStateMachine.Count >= SubmittedMax)
        {
            SubmitToStateMachine();
        }
    }

    // Reports new settings. Entries that were in the log at the start are applied again like all others, but they are not news.
    private void TellSettings(bool isWritten)
    {
        if (isWritten && _state.ModifyIndex > _self.RecoveredThrough)
        {
            // As in Nomad, a body that contains only unknown names is not an error.
            bool isEmpty = _state.Autopilot == new AutopilotConfig();
            ReasonCode reason = isEmpty ? ReasonCode.EverySettingZero : ReasonCode.None;
            string warning = isEmpty ? ": every setting is now zero or false; names that do not exist were ignored" : "";
            _events.Raise(ServerEventKind.AutopilotConfigChanged, new(EventAction.ChangeSettings, EventPhase.Done, reason),
                $"autopilot configuration written at index {_state.ModifyIndex}{warning}");
        }
    }

    private void RaiseChanges(MonoTime now)
    {
        Told last = _told;
        Told status = Told.Of(_self.Raft);
        _told = status;
        if (status.Role != last.Role || status.Term != last.Term || status.Leader != last.Leader)
        {
            EventCode code = status.Role switch
            {
                RaftRole.Leader => new(EventAction.Lead, EventPhase.Done),
                RaftRole.Follower => new(EventAction.Follow, EventPhase.Done),
                _ => new(EventAction.Campaign, EventPhase.Issued),
            };
            _events.Raise(ServerEventKind.RoleChanged, code, status.Role switch
            {
                RaftRole.Leader => $"{_options.Name} leads in term {status.Term}",
                RaftRole.Candidate => $"{_options.Name} asks for votes in term {status.Term}",
                RaftRole.PreCandidate => $"{_options.Name} heard no leader and asks whether it could win an election",
                _ when status.Leader.IsNone => $"{_options.Name} follows nobody in term {status.Term}",
                _ => $"{_options.Name} follows {_members.Display(status.Leader)} in term {status.Term}",
            }, status.Leader);
        }

        // Another leader may have replaced an uncommitted configuration by its own at the same index.
        if (status.ConfigurationIndex != last.ConfigurationIndex
            || !status.Configuration.Servers.SequenceEqual(last.Configuration.Servers))
        {
            _members.FollowConfiguration(now);
            _events.Raise(ServerEventKind.ConfigurationChanged, new(EventAction.ChangeConfiguration, EventPhase.Done),
                $"configuration {status.ConfigurationIndex}: {Describe(status.Configuration)}");
            foreach (ref readonly ConfiguredServer server in last.Configuration.Servers)
            {
                bool stays = status.Configuration.TryFind(server.Id, out ConfiguredServer current)
                    && (current.AddedAt == server.AddedAt || current.Address != server.Address);
                if (!stays)
                {
                    _autopilot.ServerRemoved(server.Id);
                }
            }
        }
    }

    // The status that was last reported. A change of it is reported again.
    private readonly record struct Told(
        RaftRole Role, Term Term, ServerId Leader, LogIndex ConfigurationIndex, Configuration Configuration)
    {
        public static Told Of(IConsensus raft) =>
            new(raft.Role, raft.Term, raft.Leader, raft.ConfigurationIndex, raft.Configuration);

        // Called after every step, so it compares field by field and copies nothing.
        public bool IsTrueOf(IConsensus raft) => Role == raft.Role && Term == raft.Term
            && ConfigurationIndex == raft.ConfigurationIndex && ReferenceEquals(Configuration, raft.Configuration)
            && Leader == raft.Leader;
    }

    private string Describe(Configuration configuration)
    {
        StringBuilder text = new();
        foreach (ConfiguredServer server in configuration.Servers)
        {
            text.Append(text.Length > 0 ? ", " : "").Append(_members.Display(server.Id))
                .Append(server.Suffrage == Suffrage.Voter ? "" : " (non-voter)");
        }

        return text.Length == 0 ? "no servers" : text.ToString();
    }
}
