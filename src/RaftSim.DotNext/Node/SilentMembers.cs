namespace RaftSim.DotNext;

// DotNext's pre-vote, its vote and a new leader's first round each wait for every member, so a lost machine would cost three
// timeouts. The requests to such a member therefore fail at once, as if its port refused connections.
//
// Safety argument (each hazard, and what prevents it):
// 1. A wrong leader or a wrong commit. A request that is not sent counts like a lost one: against the candidate.
// 2. An election fails without a vote that it needs. A member is left out only while a majority responds without it.
// 3. That majority refuses, and only the silent member could help. After four election timeouts, every member is asked again.
// 4. A leader cannot veto a pre-vote. It is asked if it responds to heartbeats, which its server does whatever its disk does.

/// <summary>Finds the members for which an election does not wait. Used only by the server loop.</summary>
/// <param name="electionTimeout">The election timeout.</param>
internal sealed class SilentMembers(Duration electionTimeout)
{
    private const int SkippingTimeouts = 4;

    private readonly Dictionary<DiskId, (MonoTime At, bool IsDiskStalled)> _responses = [];
    private MonoTime? _probingSince;

    // Above the longest round trip with which DotNext can elect a leader.
    private Duration Silence => electionTimeout / 2;

    /// <summary>Records whether this server sends <see cref="PeerHeartbeat"/>s because it misses a leader.</summary>
    public void SetProbing(bool isProbing, MonoTime now)
    {
        if (isProbing)
        {
            _probingSince ??= now;
        }
        else
        {
            _probingSince = null;
            _responses.Clear();
        }
    }

    /// <summary>Whether this server is probing, and a member has not responded since it began.</summary>
    public bool AwaitsFirstResponse(DiskId from) => _probingSince is not null && !_responses.ContainsKey(from);

    /// <summary>Records a response to a heartbeat, if this server is probing.</summary>
    public void RecordResponse(DiskId from, bool isDiskStalled, MonoTime now)
    {
        if (_probingSince is not null)
        {
            _responses[from] = (now, isDiskStalled);
        }
    }

    /// <summary>Returns the silent ones among the members other than this server; none unless a majority could vote.</summary>
    public DiskId[] Among(IEnumerable<DiskId> otherMembers, MonoTime now)
    {
        if (_probingSince is not { } since || now - since < Silence || now - since >= electionTimeout * SkippingTimeouts)
        {
            return [];
        }

        DiskId[] others = [.. otherMembers];
        int members = others.Length + 1;
        int votes = others.Count(member => IsResponsive(member) && !_responses[member].IsDiskStalled) + 1;
        return votes > members / 2 ? Array.FindAll(others, member => !IsResponsive(member)) : [];

        bool IsResponsive(DiskId member) => _responses.ContainsKey(member) && now - _responses[member].At < Silence;
    }
}
