using RaftSim.Server;

namespace RaftSim.Http.Ui;

/// <summary>Tracks leader changes and leaderless periods, as seen by the polled server.</summary>
internal sealed class LeaderChanges
{
    // A server that has just started needs time to hear from the leader. That does not mean the cluster is leaderless.
    private const long StartMax = 10_000;

    private const string Kind = "leader";

    private ServerId _lastHeardBy;
    private bool _wasHeard;
    private string? _told;

    /// <summary>The start of the current leaderless period; <see langword="null"/> if there is a leader.</summary>
    public long? NoneSince { get; private set; }

    /// <summary>Whether the cluster has lost its leader, as opposed to the polled server not having discovered it yet.</summary>
    public bool IsLost { get; private set; }

    /// <summary>Compares the polled server's reply with the previous one, and records any change.</summary>
    /// <param name="agent">The reply.</param>
    /// <param name="past">Where the changes are recorded.</param>
    /// <param name="now">The time.</param>
    /// <param name="lookedAt">The time of the previous poll, successful or not.</param>
    public void Note(AgentReply agent, PastHour past, long now, long? lookedAt)
    {
        ServerId leader = agent.Status.Leader;
        if (!leader.IsNone)
        {
            (NoneSince, IsLost, _lastHeardBy, _wasHeard) = (null, false, agent.Status.Self, true);
            Tell(past, new PastEvent(now, Kind, leader.ToString(), $"{NameOf(leader, agent)} is the leader"));
        }
        else
        {
            // The period starts at the last leader contact or at the previous poll, whichever is later.
            long heard = agent.LeaderContact is { } age ? now - (age.Nanos / 1_000_000) : 0;
            NoneSince ??= Math.Min(now, Math.Max(heard, lookedAt ?? now));
            IsLost = (_wasHeard && _lastHeardBy == agent.Status.Self) || now - NoneSince >= StartMax;
            if (IsLost)
            {
                string name = NameOf(agent.Status.Self, agent);
                Tell(past, new PastEvent(NoneSince.Value, Kind, "", $"{name} has no contact with a leader"));
            }
        }
    }

    // The first poll records no event, because it does not show when the current state began.
    private void Tell(PastHour past, PastEvent happened)
    {
        if (_told is not null && !string.Equals(_told, happened.Server, StringComparison.Ordinal))
        {
            past.Add(happened);
        }

        _told = happened.Server;
    }

    private static string NameOf(ServerId id, AgentReply agent) =>
        agent.Members.FirstOrDefault(member => member.Id == id)?.Node ?? id.ToString();
}
