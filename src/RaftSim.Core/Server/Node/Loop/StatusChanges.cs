using System.Text;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Detects changes of role, term, leader and configuration, raises events for them, and notifies the other components.
/// </summary>
internal sealed class StatusChanges(ThisServer self, Reporter events, MemberDirectory members, LeaderAutopilot autopilot)
{
    private ReportedStatus _reported;

    /// <summary>Captures the initial status of a consensus engine that has just started.</summary>
    public void Start() => _reported = ReportedStatus.Of(self.Raft);

    /// <summary>Reports the state recovered from the data directory.</summary>
    public void ReportStart(SnapshotHandle? snapshot)
    {
        RaftStatus status = self.Raft.Status;
        events.Raise(ServerEventKind.Started, new(EventAction.Start, EventPhase.Done), status.LastIndex == LogIndex.Zero
            ? $"{self.Options.Name} starts with an empty log as {self.Id}"
            : $"{self.Options.Name} starts as {self.Id} with a log to index {status.LastIndex}, term {status.Term}"
                + (snapshot is null ? "" : $", and a snapshot of index {snapshot.Last.Index}"));
    }

    /// <summary>Reports what has changed since the last call.</summary>
    public void Report(MonoTime now)
    {
        if (!_reported.Matches(self.Raft))
        {
            ReportChanges(now);
        }

        while (self.Raft.TryTakeLogLoss(out LogLoss loss))
        {
            events.Raise(ServerEventKind.Membership, new(EventAction.RefillLog, EventPhase.Issued),
                $"the log of {members.DisplayName(loss.Server)} has gone backwards, and lacks entries that it had acknowledged "
                    + $"up to index {loss.Acknowledged}: it runs on an older copy of its data directory, or its disk loses "
                    + "synced writes. It gets the entries again, but a change of leader before that can lose acknowledged writes",
                loss.Server);
        }
    }

    private void ReportChanges(MonoTime now)
    {
        ReportedStatus last = _reported;
        ReportedStatus status = ReportedStatus.Of(self.Raft);
        _reported = status;
        if (status.Role != last.Role || status.Term != last.Term || status.Leader != last.Leader)
        {
            EventCode code = status.Role switch
            {
                RaftRole.Leader => new(EventAction.Lead, EventPhase.Done),
                RaftRole.Follower => new(EventAction.Follow, EventPhase.Done),
                _ => new(EventAction.Campaign, EventPhase.Issued),
            };
            events.Raise(ServerEventKind.RoleChanged, code, status.Role switch
            {
                RaftRole.Leader => $"{self.Options.Name} leads in term {status.Term}",
                RaftRole.Candidate => $"{self.Options.Name} is a candidate in term {status.Term}",
                RaftRole.PreCandidate => $"{self.Options.Name} has not heard from a leader and starts a pre-vote",
                _ when status.Leader.IsNone => $"{self.Options.Name} is a follower without a leader in term {status.Term}",
                _ => $"{self.Options.Name} follows {members.DisplayName(status.Leader)} in term {status.Term}",
            }, status.Leader);
        }

        // Another leader may have replaced an uncommitted configuration by its own at the same index.
        if (status.ConfigurationIndex != last.ConfigurationIndex
            || !status.Configuration.Servers.SequenceEqual(last.Configuration.Servers))
        {
            members.ApplyConfiguration(now);
            autopilot.PruneDelays.RecordChange(last.Configuration, status.Configuration, status.ConfigurationIndex, now);
            events.Raise(ServerEventKind.ConfigurationChanged, new(EventAction.ChangeConfiguration, EventPhase.Done),
                $"configuration {status.ConfigurationIndex}: {Describe(status.Configuration)}");
            foreach (ref readonly ConfiguredServer server in last.Configuration.Servers)
            {
                bool stays = status.Configuration.TryFind(server.Id, out ConfiguredServer current)
                    && (current.AddedAt == server.AddedAt || current.Address != server.Address);
                if (!stays)
                {
                    autopilot.Driver.ServerRemoved(server.Id);
                }
            }
        }
    }

    private string Describe(Configuration configuration)
    {
        StringBuilder text = new();
        foreach (ConfiguredServer server in configuration.Servers)
        {
            text.Append(text.Length > 0 ? ", " : "").Append(members.DisplayName(server.Id))
                .Append(server.Suffrage == Suffrage.Voter ? "" : " (non-voter)");
        }

        return text.Length == 0 ? "no servers" : text.ToString();
    }

    // The last reported status, used to detect changes.
    private readonly record struct ReportedStatus(
        RaftRole Role, Term Term, ServerId Leader, LogIndex ConfigurationIndex, Configuration Configuration)
    {
        public static ReportedStatus Of(IConsensus raft) =>
            new(raft.Role, raft.Term, raft.Leader, raft.ConfigurationIndex, raft.Configuration);

        // Called after every step, so it compares field by field and copies nothing.
        public bool Matches(IConsensus raft) => Role == raft.Role && Term == raft.Term
            && ConfigurationIndex == raft.ConfigurationIndex && ReferenceEquals(Configuration, raft.Configuration)
            && Leader == raft.Leader;
    }
}
