using System.Globalization;
using RaftSim.Cli.Api;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>A running RaftSim or Nomad cluster, imported as the cluster of a what-if scenario. The import is read-only.</summary>
/// <param name="Cluster">The servers and their settings.</param>
/// <param name="Findings">What the cluster reported, in sentences.</param>
/// <param name="Assumptions">What it did not report, and what the simulator cannot model, in sentences.</param>
internal sealed record WhatIfCluster(SimScenario Cluster, IReadOnlyList<string> Findings, IReadOnlyList<string> Assumptions)
{
    /// <summary>The servers, as the cluster reported them.</summary>
    public IReadOnlyList<ReportedServer> Servers { get; init; } = [];

    /// <summary>Whether a server that has just died would have gone unnoticed.</summary>
    public bool MayMissRecentFailure { get; init; }

    /// <summary>Queries any one server for all servers, the product and the settings.</summary>
    public static async Task<WhatIfCluster> ReadAsync(OperatorClient client, CancellationToken cancellation)
    {
        try
        {
            ClusterReport report = new(await ClusterReader.ProbeAsync(client, cancellation));
            RequireKnownQuorumState(report, client.Address);
            if (!SimScenario.TryRead(string.Join('\n', LinesOf(report)), null, out SimScenario cluster, out var error))
            {
                throw new UsageException($"{client.Address}: its cluster cannot be simulated: {error!.Text}: {error.Rule}");
            }

            return new(cluster, [.. ClusterFindings.Of(report)], [.. ClusterAssumptions.Of(report)])
            {
                Servers = report.Servers,
                MayMissRecentFailure = !report.Responses.Liveness.IsComplete || report.Servers.Any(
                    one => one is { IsVoter: true, IsDown: false } && report.Responses.Health?.Of(one.Id) is null),
            };
        }
        catch (FormatException e)
        {
            throw new UsageException($"{client.Address} did not respond like Nomad's API: {e.Message}", e);
        }
    }

    // Rejects a leaderless cluster whose majority looks alive: the simulated servers would elect a leader immediately, and the
    // result would describe a healthy cluster.
    private static void RequireKnownQuorumState(ClusterReport report, string address)
    {
        int voters = report.Servers.Count(static server => server.IsVoter);
        int alive = report.Servers.Count(static server => server is { IsVoter: true, IsDown: false });
        if (report.Leader is null && alive > voters / 2)
        {
            string share = string.Create(CultureInfo.InvariantCulture, $"{alive} of {voters}");
            throw new UsageException($"{address}: no leader responds, although {share} voters look alive, so it is not known "
                + "which are down or partitioned; try again in a minute, or query another server");
        }
    }

    private static IEnumerable<string> LinesOf(ClusterReport report)
    {
        yield return $"product {report.Product.Keyword()}";
        yield return string.Create(CultureInfo.InvariantCulture, $"servers {report.Servers.Count}");
        foreach ((int number, ReportedServer server) in report.Servers.Index())
        {
            yield return string.Create(CultureInfo.InvariantCulture, $"name {server.Name} s{number}");
        }

        foreach (string line in report.Servers.SelectMany(server => LinesOf(server, report)))
        {
            yield return line;
        }

        if (report.Timing.Length > 0)
        {
            yield return $"timing {report.Timing}";
        }

        if (report.PruneDelay > Duration.Zero)
        {
            yield return $"timing PruneDelay={report.PruneDelay}";
        }

        yield return $"autopilot {ScenarioSettings.Format(report.Autopilot)}";
    }

    private static IEnumerable<string> LinesOf(ReportedServer server, ClusterReport report)
    {
        // Being healthy for longer than the stabilization time makes no difference to autopilot, and would only take time to
        // simulate.
        Duration healthy = new[] { server.HealthyFor ?? Duration.Zero, report.Autopilot.ServerStabilizationTime }.Min();
        string version = server.Version.Length > 0 ? server.Version : report.CommonVersion;
        (bool Applies, string Line)[] lines =
        [
            (version.Length > 0, $"version {version} {server.Name}"),
            (server.UpgradeVersion.Length > 0, $"upgrade-version {server.UpgradeVersion} {server.Name}"),
            (server.Zone.Length > 0, $"zone {server.Zone} {server.Name}"),
            (server.LeaderPriority.Length > 0, $"leader-priority {server.LeaderPriority} {server.Name}"),
            (report.IsReplica(server), $"replica {server.Name}"),
            (!server.IsVoter && !report.IsReplica(server), $"waiting {server.Name} healthy {healthy}"),
            (server.IsFailedOrLeft, $"down {server.Name}"),
            (server.IsSuspect, $"just-died {server.Name}"),
            (server == report.Leader, $"leads {server.Name}"),
        ];
        return lines.Where(static one => one.Applies).Select(static one => one.Line);
    }
}
