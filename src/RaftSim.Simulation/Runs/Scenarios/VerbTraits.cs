namespace RaftSim.Simulation.Scenarios;

/// <summary>What a scenario verb does. <see cref="VerbTable"/> assigns the traits.</summary>
[Flags]
internal enum VerbTraits
{
    /// <summary>An action with none of these traits.</summary>
    None = 0,

    /// <summary>Only observes the cluster. Every other verb is an action.</summary>
    Expectation = 1 << 0,

    /// <summary>Needs RaftSim's own servers, with their disks and connections. The model of Nomad rejects it.</summary>
    RaftSimOnly = 1 << 1,

    /// <summary>Completes when its step executes and leaves no disk or link slow, so a quiescent run can end early.</summary>
    Instant = 1 << 2,

    /// <summary>Takes servers out of service, so <c>--spacing</c> waits before it.</summary>
    Outage = 1 << 3,

    /// <summary>Leaves servers down until another step starts them, so <c>--remove-dead</c> may find some to remove.</summary>
    LeavesDown = 1 << 4,

    /// <summary>Stops servers with SIGTERM, so Nomad's <c>leave_on_terminate</c> matters.</summary>
    GracefulStop = 1 << 5,

    /// <summary>Starts servers, for which an operator must wait before the next outage.</summary>
    StartsServers = 1 << 6,

    /// <summary>Adds servers to which later steps may refer, so shrinking keeps it.</summary>
    AddsServers = 1 << 7,

    /// <summary>Changes the version of existing servers, so upgrade migration matters.</summary>
    ChangesVersion = 1 << 8,

    /// <summary>Slows a server, disk or link, so higher timeouts and health thresholds may help.</summary>
    Slowdown = 1 << 9,

    /// <summary>Loses, corrupts or copies a disk. Then even correct servers can violate an invariant.</summary>
    DataLoss = 1 << 10,

    /// <summary>Repairs the cluster, which may legitimately miss an expectation without this step.</summary>
    Repair = 1 << 11,
}
