namespace RaftSim.Cli.Commands.Status;

/// <summary>How a cluster is. The values are the exit codes of <c>raftsim status</c>.</summary>
internal enum Verdict
{
    /// <summary>It has a leader, and all servers of the Raft configuration are healthy.</summary>
    Healthy = 0,

    /// <summary>The server did not answer, or did not say enough.</summary>
    Unknown = 1,

    /// <summary>It has a leader, but not all servers are healthy.</summary>
    Degraded = 2,

    /// <summary>The asked server reaches no leader.</summary>
    NoLeader = 3,
}
