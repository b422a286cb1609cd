namespace RaftSim.Simulation.Scenarios;

/// <summary>A server's actual fault, regardless of what the cluster reports. Ordered from most to least severe.</summary>
internal enum ServerFault : byte
{
    /// <summary>No fault.</summary>
    None,

    /// <summary>The disk with which it became a member was wiped.</summary>
    Wiped,

    /// <summary>Its process does not run.</summary>
    Down,

    /// <summary>Its process is paused.</summary>
    Paused,

    /// <summary>It is partitioned from the leader in at least one direction.</summary>
    CutOff,

    /// <summary>Its disk does not respond.</summary>
    StalledDisk,

    /// <summary>Its disk is full.</summary>
    FullDisk,

    /// <summary>Its disk is slow.</summary>
    SlowDisk,
}
