using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Describes what a running cluster reported.</summary>
internal static class ClusterFindings
{
    /// <summary>Returns one line for each topic that has findings.</summary>
    public static IEnumerable<string> Of(ClusterReport report) =>
        new[] { Servers(report), NonVoters(report), Problems(report), Traits(report), Settings(report) }
            .Select(static sentences => string.Join(' ', sentences.Where(static sentence => sentence.Length > 0)))
            .Where(static line => line.Length > 0);

    /// <summary>Returns the servers' names followed by the singular or plural phrase; empty for no servers.</summary>
    public static string DescribeServers(IEnumerable<ReportedServer> servers, string singular, string plural) =>
        DescribeServers(servers.Select(static server => server.Name), singular, plural);

    /// <inheritdoc cref="DescribeServers(IEnumerable{ReportedServer}, string, string)"/>
    public static string DescribeServers(IEnumerable<string> names, string singular, string plural) =>
        names.ToArray() is { Length: > 0 } all ? $"{NameList.Join(all)} {(all.Length == 1 ? singular : plural)}" : "";

    private static IEnumerable<string> Servers(ClusterReport report)
    {
        bool isOneVersion = Groups(report, static server => server.Version).Count() == 1;
        string version = isOneVersion ? $" {report.CommonVersion}" : "";
        string kind = report switch
        {
            { Product: Product.Nomad } => ", community edition",
            { Engine.Length: > 0 } => $", engine {report.Engine}",
            _ => "",
        };
        string servers = report.Servers.Count == 1 ? "server" : "servers";
        yield return string.Create(
            CultureInfo.InvariantCulture, $"{report.Product.Title()}{version}{kind}, {report.Servers.Count} {servers}.");
        yield return report.Leader is { } leader ? $"{leader.Name} leads." : "There is no leader.";
        yield return DescribeServers(report.Servers.Where(static server => server.IsVoter), "votes.", "vote.");
    }

    private static IEnumerable<string> NonVoters(ClusterReport report) => report.Servers
        .Where(server => !server.IsVoter && !report.IsReplica(server))
        .GroupBy(static server => server.HealthyFor is { } time ? $" been healthy for {time}." : "", StringComparer.Ordinal)
        .Select(static group => group.Key.Length == 0
            ? DescribeServers(group, "has no vote.", "have no vote.")
            : DescribeServers(group, "has no vote, and has", "have no vote, and have") + group.Key)
        .Append(DescribeServers(report.Servers.Where(report.IsReplica), "is a read replica.", "are read replicas."));

    private static IEnumerable<string> Problems(ClusterReport report)
    {
        ReportedServer[] departed = [.. report.Servers.Where(static server => server.IsFailedOrLeft)];
        yield return DescribeServers(
            departed.Where(static server => server.Status is "failed" or "alive"), "has failed.", "have failed.");
        yield return DescribeServers(
            departed.Where(static server => server.Status is not ("failed" or "alive")),
            "has left or is unknown, but is still in the Raft configuration.",
            "have left or are unknown, but are still in the Raft configuration.");
        yield return DescribeServers(
            report.Servers.Where(static server => server.IsUnhealthy && !server.IsFailedOrLeft), "is unhealthy.",
                "are unhealthy.");
        yield return DescribeServers(
            report.NonRaftMembers.Where(static member => member.Status is not "alive").Select(ReportedServer.NameOf),
            "is no longer a member.",
            "are no longer members.");
    }

    private static IEnumerable<string> Traits(ClusterReport report)
    {
        yield return List("Versions", static server => server.Version, 2);
        yield return List("Upgrade versions", static server => server.UpgradeVersion, 1);
        yield return List("Zones", static server => server.Zone, 1);
        yield return List("Leader priorities", static server => server.LeaderPriority, 1);

        string List(string title, Func<ReportedServer, string> trait, int minGroups)
        {
            string[] groups = [.. Groups(report, trait)];
            return groups.Length >= minGroups ? $"{title}: {string.Join(", ", groups)}." : "";
        }
    }

    private static IEnumerable<string> Groups(ClusterReport report, Func<ReportedServer, string> trait) => report.Servers
        .GroupBy(trait, static server => server.Name, StringComparer.Ordinal).Where(static group => group.Key.Length > 0)
        .Select(static group => $"{group.Key} ({string.Join(", ", group)})");

    private static IEnumerable<string> Settings(ClusterReport report)
    {
        string[] changed =
        [
            .. ScenarioSettings.Format(report.Autopilot).Split(' ')
                .Except(ScenarioSettings.Format(AutopilotConfig.Default).Split(' '), StringComparer.Ordinal),
        ];
        yield return changed.Length == 0 ? "Autopilot has its default settings." : $"Autopilot has {NameList.Join(changed)}.";
        yield return report.PruneDelay > Duration.Zero
            ? $"A failed server is kept for {report.PruneDelay}, unless its removal raises the failure tolerance."
            : "";
        yield return report.Timing.Length > 0
            ? $"{report.QueriedServer!.Name} has {NameList.Join(report.Timing.Split(' '))}."
            : "";
    }
}
