namespace RaftSim.Http.Verdict;

/// <summary>The overall health of a cluster. The values are the exit codes of <c>raftsim status</c>.</summary>
internal enum StatusVerdict
{
    /// <summary>It has a leader, and all servers of the Raft configuration are healthy.</summary>
    Healthy = 0,

    /// <summary>The server did not respond, or did not report enough to decide.</summary>
    Unknown = 1,

    /// <summary>It has a leader, but a server is not healthy, it has split, or its sole voter is refused or has a copy.</summary>
    Degraded = 2,

    /// <summary>The queried server cannot reach a leader.</summary>
    NoLeader = 3,
}
