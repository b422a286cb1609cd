using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Reports;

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
    public static string Describe(IEnumerable<(string Name, ServerFault Fault)> servers) => NameList.Join(
    [
        .. servers.Where(static one => one.Fault != ServerFault.None).GroupBy(static one => one.Fault)
            .OrderBy(static group => group.Key)
            .Select(static group =>
                ReportText.Clause($"{ReportText.Who} {group.Key.Description()}", [.. group.Select(static one => one.Name)])),
    ]);
}
