using System.Text;
using RaftSim.Raft;

namespace RaftSim.Server;

// Carries out the effects of the inputs: writes, messages, applied commands and events.
public sealed partial class ServerNode
{
    private Told _told;

    private void CarryOut(MonoTime now)
    {
        if (!_self.HasConsensus)
        {
            return;
        }

        bool isSettling;
        do
        {
            if (_lostWrites.NoteLeader(now))
            {
                ScheduleCheck(now);
            }

            NoteLeadership(now);
            _shutdown.HandOverIfStopping(now);
            SettleTransfer(now);
            while (!_self.IsFailed && _self.Raft.TryTakeReady(out Ready ready))
            {
                CarryOut(ready);
                FollowUp(ready.Install, now);
            }

            if (!_told.IsTrueOf(_self.Raft))
            {
                RaiseChanges(now);
            }

            isSettling = SettleLostWrites(now);
        }
        while (!_self.IsFailed && (Lead(now) || isSettling));

        _snapshots.DoWhatIsDue(now);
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
            _applier.Commit(slice.Span);
        }

        // Reads come after the committed entries, because a read must find those applied.
        foreach (ref readonly ReadReady read in ready.Reads)
        {
            _confirmedReads.Add(read.Context);
        }
    }

    // Does what must wait until the engine's output has been read.
    private void FollowUp(SnapshotOffer? offer, MonoTime now)
    {
        _outbox.ReportUnreachable(now);
        if (offer is not null)
        {
            _snapshots.HandleOffer(offer.Value, now);
        }

        _applier.Flush(now);
        AnswerReads();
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
