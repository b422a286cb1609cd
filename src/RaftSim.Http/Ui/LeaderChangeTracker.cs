using RaftSim.Server;

namespace RaftSim.Http.Ui;

/// <summary>Tracks leader changes and leaderless periods, as seen by the polled server.</summary>
internal sealed class LeaderChangeTracker
{
    // A server that has just started needs time to hear from the leader. That does not mean the cluster is leaderless.
    private const long StartupGraceMs = 10_000;

    private const string Kind = "leader";

    private ServerId _observerId;
    private bool _hasSeenLeader;
    private string? _reportedLeader;

    /// <summary>The start of the current leaderless period; <see langword="null"/> if there is a leader.</summary>
    public long? LeaderlessSince { get; private set; }

    /// <summary>Whether the cluster has lost its leader, as opposed to the polled server not having discovered it yet.</summary>
    public bool IsLeaderLost { get; private set; }

    /// <summary>Compares the polled server's reply with the previous one, and records any change.</summary>
    /// <param name="agent">The reply.</param>
    /// <param name="history">Where the changes are recorded.</param>
    /// <param name="now">The time.</param>
    /// <param name="lastPollAt">The time of the previous poll, successful or not.</param>
    public void Observe(AgentReply agent, ClusterHistory history, long now, long? lastPollAt)
    {
        ServerId leader = agent.Status.Leader;
        if (!leader.IsNone)
        {
            LeaderlessSince = null;
            IsLeaderLost = false;
            _observerId = agent.Status.Self;
            _hasSeenLeader = true;
            RecordIfChanged(history, new HistoryEvent(now, Kind, leader.ToString(), $"{NameOf(leader, agent)} is the leader"));
        }
        else
        {
            // The period starts at the last leader contact or at the previous poll, whichever is later.
            long lastContact = agent.LeaderContact is { } age ? now - (age.Nanos / 1_000_000) : 0;
            LeaderlessSince ??= Math.Min(now, Math.Max(lastContact, lastPollAt ?? now));
            bool knewLeader = _hasSeenLeader && _observerId == agent.Status.Self;
            IsLeaderLost = knewLeader || now - LeaderlessSince >= StartupGraceMs;
            if (IsLeaderLost)
            {
                string name = NameOf(agent.Status.Self, agent);
                RecordIfChanged(
                    history, new HistoryEvent(LeaderlessSince.Value, Kind, "", $"{name} has no contact with a leader"));
            }
        }
    }

    // The first poll records no event, because it does not show when the current state began.
    private void RecordIfChanged(ClusterHistory history, HistoryEvent change)
    {
        if (_reportedLeader is not null && !string.Equals(_reportedLeader, change.Server, StringComparison.Ordinal))
        {
            history.Add(change);
        }

        _reportedLeader = change.Server;
    }

    private static string NameOf(ServerId id, AgentReply agent) =>
        agent.Members.FirstOrDefault(member => member.Id == id)?.Node ?? id.ToString();
}
