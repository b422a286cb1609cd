namespace RaftSim.Simulation.Checkers;

/// <summary>What has happened in a world to the requests of one <see cref="RequestKind"/>.</summary>
[Flags]
internal enum KindUse
{
    None = 0,

    /// <summary>A leader has received one.</summary>
    AtLeader = 1,

    /// <summary>Another server has received one.</summary>
    AtFollower = 2,

    /// <summary>One got a result.</summary>
    Served = 4,

    /// <summary>One got a refusal of its kind.</summary>
    Refused = 8,
}
