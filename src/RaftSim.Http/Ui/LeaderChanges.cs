using RaftSim.Server;

namespace RaftSim.Http.Ui;

/// <summary>Notes which server leads, and since when there has been none, as far as the asked server hears.</summary>
internal sealed class LeaderChanges
{
    // A server that has just started needs a while to hear the leader. That says nothing of the cluster.
    private const long StartMax = 10_000;

    private const string Kind = "leader";

    private ServerId _lastHeardBy;
    private bool _wasHeard;
    private string? _told;

    /// <summary>Since when no leader has been heard; <see langword="null"/> if one is.</summary>
    public long? NoneSince { get; private set; }

    /// <summary>Whether the cluster has lost its leader, and not just the asked server not found it yet.</summary>
    public bool IsLost { get; private set; }

    /// <summary>Compares an answer of the asked server with the previous one, and records the changes.</summary>
    /// <param name="agent">The answer.</param>
    /// <param name="past">Where the changes are recorded.</param>
    /// <param name="now">The time.</param>
    /// <param name="lookedAt">When the server was last asked, whether it answered or not.</param>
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
            // Since the leader was last heard, or since there was one at the last look, whichever is later.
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

    // The first look does not show since when it is so.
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
