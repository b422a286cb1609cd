namespace RaftSim.Simulation.Reports;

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

/// <summary>Describes server faults.</summary>
internal static class ServerFaults
{
    /// <summary>Returns the description of a fault, worded to follow a server's name.</summary>
    public static string Description(this ServerFault fault) => fault switch
    {
        ServerFault.Wiped => "has lost all data",
        ServerFault.Down => "is down",
        ServerFault.Paused => "is paused",
        ServerFault.CutOff => "is cut off from the leader",
        ServerFault.StalledDisk => "has a stalled disk",
        ServerFault.FullDisk => "has a full disk",
        _ => "has a slow disk",
    };

    /// <summary>Returns whether a server with this fault responds to the leader.</summary>
    public static bool IsResponsive(this ServerFault fault) => fault is ServerFault.None or > ServerFault.CutOff;

    /// <summary>Returns a clause such as "s1 and s2 are down and s0 has a full disk"; empty if none is faulty.</summary>
    public static string Describe(IEnumerable<(string Name, ServerFault Fault)> servers) => ReportText.Join(
    [
        .. servers.Where(static one => one.Fault != ServerFault.None).GroupBy(static one => one.Fault)
            .OrderBy(static group => group.Key)
            .Select(static group =>
                ReportText.Clause($"{ReportText.Who} {group.Key.Description()}", [.. group.Select(static one => one.Name)])),
    ]);
}
