namespace RaftSim.Simulation.Checkers;

/// <summary>The cases that a world has covered for the requests of one <see cref="RequestKind"/>.</summary>
[Flags]
internal enum RequestCoverage
{
    None = 0,

    /// <summary>A leader has received one.</summary>
    AtLeader = 1,

    /// <summary>A non-leader has received one.</summary>
    AtFollower = 2,

    /// <summary>One got a successful reply.</summary>
    Served = 4,

    /// <summary>One got a rejection specific to its kind.</summary>
    Refused = 8,
}
