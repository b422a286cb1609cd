namespace RaftSim.Simulation;

/// <summary>The services of docs/guides/SERVICES.md that a <see cref="TallyMachine"/> uses.</summary>
[Flags]
internal enum TallyFeatures
{
    None = 0,

    /// <summary>It publishes events.</summary>
    Events = 1 << 0,

    /// <summary>Commands set an alarm, for which it requests a wake-up.</summary>
    Wakes = 1 << 1,

    /// <summary>It has a checksum of its state.</summary>
    Checksum = 1 << 2,

    /// <summary>It rejects some commands of the workload as malformed.</summary>
    Validation = 1 << 3,

    /// <summary>Half of its queries run concurrently with commands.</summary>
    SlowQueries = 1 << 4,

    /// <summary>It throws at <see cref="TallyServices.FailedCommand"/>.</summary>
    FailedCommand = 1 << 5,

    /// <summary>It writes only whole items into a buffer for its snapshot.</summary>
    WholeItems = 1 << 6,
}
