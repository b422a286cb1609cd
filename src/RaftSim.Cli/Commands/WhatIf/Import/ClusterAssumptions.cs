using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Cli.Api;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;
using static RaftSim.Cli.Commands.WhatIf.ClusterFindings;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Describes what is unknown about a running cluster, and what the simulator does not model.</summary>
internal static class ClusterAssumptions
{
    // Two autopilot reconcile rounds at the default interval.
    private static readonly Duration _promotionMax = Duration.Seconds(20);

    /// <summary>Returns one line for each assumption, the most specific first.</summary>
    public static IEnumerable<string> Of(ClusterReport report) =>
        State(report).Concat(Servers(report)).Concat(Rules(report)).Concat(Timing(report)).Where(static line => line.Length > 0);

    private static string If(bool condition, string sentence) => condition ? sentence : "";

    private static IEnumerable<string> State(ClusterReport report)
    {
        ReportedServer[] up = [.. report.Servers.Where(static server => !server.IsDown)];
        yield return If(
            report.Leader is null,
            "Without a leader, the servers and settings are those that the queried server last knew.");
        yield return If(
            report.Leader is not null && report.Responses.Health is not { Servers.Count: > 0 },
            "The leader gave no health report, so the servers that look alive are assumed to be healthy.");
        yield return DescribeServers(
            up.Where(static server => server.IsUnhealthy),
            "is assumed to recover: the cause of its bad health is not simulated.",
            "are assumed to recover: the cause of their bad health is not simulated.");
        ReportedServer[] nonVoters = [.. up.Where(server => !server.IsVoter && !report.IsReplica(server))];
        yield return DescribeServers(
            nonVoters.Where(static server => server.HealthyFor is null),
            "is assumed to have only just become healthy.",
            "are assumed to have only just become healthy.");
        yield return DescribeServers(
            nonVoters.Where(server => IsOverdue(server, report)),
            "should have a vote by now. The simulator does not know what prevents it, and may promote it.",
            "should have votes by now. The simulator does not know what prevents it, and may promote them.");
        yield return If(
            nonVoters.Length > 0 && report.Leader?.HealthyFor < report.Autopilot.ServerStabilizationTime,
            "The leader is new, and may give votes sooner than the simulated one.");
        yield return If(report.PruneDelay > Duration.Zero, DescribeServers(
            report.Servers.Where(static server => server.IsFailedOrLeft),
            "is assumed to have most of its PruneDelay left.",
            "are assumed to have most of their PruneDelay left."));
        yield return If(
            up.Any(server => server.IsVoter && PriorityOf(server) > PriorityOf(report.Leader ?? server)),
            "A voter has a higher priority than the leader. No operator's transfer or backoff is assumed to hold it back.");

        static int PriorityOf(ReportedServer server) => ServerTraits.ParsePriority(server.LeaderPriority) ?? 0;
    }

    // Zones and upgrades are the reasons for which autopilot defers a promotion.
    private static bool IsOverdue(ReportedServer server, ClusterReport report)
    {
        bool isStandby = report.Autopilot.EnableRedundancyZones && server.Zone.Length > 0;
        bool isUpgrading = report.Servers.DistinctBy(static one => (one.Version, one.UpgradeVersion)).Skip(1).Any();
        bool mayBeDeferred = report.Product != Product.Nomad && (isStandby || isUpgrading);
        return server.HealthyFor - _promotionMax > report.Autopilot.ServerStabilizationTime && !mayBeDeferred;
    }

    private static IEnumerable<string> Servers(ClusterReport report)
    {
        yield return If(report.CommonVersion.Length == 0, "No server reports its version, so all are assumed to have the same.");
        yield return If(report.CommonVersion.Length > 0, DescribeServers(
            report.Servers.Where(static server => server.Version.Length == 0),
            $"reports no version, and is assumed to run {report.CommonVersion}.",
            $"report no version, and are assumed to run {report.CommonVersion}."));
        yield return If(report.Servers.Any(static server => server.Zone.Length > 0), DescribeServers(
            report.Servers.Where(static server => server.IsFailedOrLeft && server.Zone.Length == 0),
            "is assumed to be in no zone.",
            "are assumed to be in no zone."));
        yield return DescribeServers(
            report.Servers.Where(server => server.IsMarkedReplica && !report.IsReplica(server)),
            "was started as a read replica, but is simulated as a server that can vote.",
            "were started as read replicas, but are simulated as servers that can vote.");
        yield return DescribeServers(
            report.NonRaftMembers.Where(static member => member.Status is "alive").Select(ReportedServer.NameOf),
            "is alive but not in the Raft configuration, and is left out.",
            "are alive but not in the Raft configuration, and are left out.");
        yield return DescribeServers(
            report.Responses.AllMembers.Select(static member => member.Tag("region"))
                .Except(["", report.Region], StringComparer.Ordinal),
            $"is another region with its own Raft cluster; only {report.Region} is simulated.",
            $"are other regions with their own Raft clusters; only {report.Region} is simulated.");
        string[] renamed =
        [
            .. report.Servers.Select(static server => (Real: server.RealName, Used: server.Name))
                .Concat(report.Servers.Select(static server => (Real: server.Tag(ServerTraits.ZoneTag), Used: server.Zone)))
                .Where(static name => !name.Real.Equals(name.Used, StringComparison.Ordinal)).Distinct()
                .Select(static name => $"{name.Used} for \"{name.Real}\""),
        ];
        yield return If(renamed.Length > 0, $"Names must be unique words, so the scenario uses {NameList.Join(renamed)}.");
    }

    private static IEnumerable<string> Rules(ClusterReport report)
    {
        AutopilotConfig settings = report.Autopilot;
        bool hasBothEditions = report.Servers.Where(static server => server.Version.Length > 0)
            .DistinctBy(static server => server.IsEnterprise).Skip(1).Any();
        bool votersShareZone = report.Servers.Where(static server => server.IsVoter && server.Zone.Length > 0)
            .CountBy(static server => server.Zone, StringComparer.Ordinal).Any(static zone => zone.Value > 1);
        yield return If(
            report.Product != Product.RaftSim && hasBothEditions,
            "The servers run both editions, and the leader's decides what autopilot does. Every leader is simulated as "
                + $"{report.Product.Title()}; --product chooses the other edition.");
        yield return If(
            report.Product == Product.NomadEnterprise,
            "Nomad Enterprise's zones, read replicas and upgrades are modelled from its documentation alone.");
        yield return If(
            report.Product == Product.Nomad && (settings.EnableRedundancyZones || settings.EnableCustomUpgrades),
            "The community edition stores the settings for zones and upgrades, and ignores them. So does the simulator.");
        yield return If(
            report.Product != Product.RaftSim && !report.CommonVersion.StartsWith("1.11.", StringComparison.Ordinal),
            "The servers behave like Nomad 1.11, the only release with which the model was compared.");
        yield return If(
            report.Product != Product.Nomad && settings.EnableRedundancyZones && votersShareZone,
            "A zone has several voters. Those that autopilot would demote have no vote when the simulation starts.");
        yield return If(
            report.IsReconciliationDisabled,
            "Autopilot only checks health on this server. The simulated one also promotes and removes servers.");
        yield return report.Engine switch
        {
            "" or "builtin" => "",
            "dotnext" => "The built-in engine is simulated. With dotnext, an election after a crash takes about 1 s longer.",
            _ => $"The built-in engine is simulated, not {report.Engine}.",
        };
    }

    private static IEnumerable<string> Timing(ClusterReport report)
    {
        ClusterResponses responses = report.Responses;
        string cause = responses switch
        {
            { SelfStatus: 403 } => "The token may not read /v1/agent/self",
            { Self.Exists: false } =>
                string.Create(CultureInfo.InvariantCulture, $"/v1/agent/self returns {responses.SelfStatus}"),
            _ when report.QueriedServer is null => "The queried agent is not one of these servers",
            _ => $"{report.QueriedServer.Name} does not report its timing",
        };
        string defaults = report.Product == Product.RaftSim
            ? "the default timing and the built-in engine"
            : "raft_multiplier=1 and leave_on_terminate=false";
        yield return report.Timing.Length == 0
            ? $"{cause}, so all servers are assumed to have {defaults}. --timing sets other values."
            : If(
                report.Servers.Count > 1,
                    $"All servers have the timing of {report.QueriedServer!.Name}, which reports only its own.");
        yield return DescribeServers(
            report.RetryJoin.Where(static one => one.Word is ScenarioTiming.SilentAddress).Select(static one => one.Address),
            "in retry_join belongs to no server, and is assumed to be switched off.",
            "in retry_join belong to no server, and are assumed to be switched off.");
        yield return If(
            report.RetryJoin.Any(static one => one.Word is ScenarioTiming.AutoJoin),
            "The host names or cloud providers in retry_join are assumed to list only servers that are up.");
        yield return "The network and the disks are fast, and the load is light.";
    }
}
