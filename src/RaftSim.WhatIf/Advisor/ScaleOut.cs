using System.Globalization;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Advisor;

/// <summary><c>--more-servers</c>: runs the same scenario on a larger cluster.</summary>
internal static class ScaleOut
{
    /// <summary>The number of zones that a cluster needs to survive the loss of any one.</summary>
    public const int ZonesMin = 3;

    /// <summary>Returns the scenario with more initial servers. Its lines still refer to the same servers.</summary>
    public static WhatIfScenario Apply(WhatIfScenario whatIf, string number)
    {
        SimScenario scenario = whatIf.Scenario;
        int max = SimWorld.ServersMax - scenario.ServerCount;
        if (!int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int more) || more < 1 || more > max)
        {
            throw new WhatIfException($"--more-servers {number}: must be a whole number from 1 to {max}");
        }

        if (scenario.IsSwarm)
        {
            throw new WhatIfException($"--more-servers {number}: cannot be used with swarm, where the seed defines the servers");
        }

        int initialSize = whatIf.InitialSize;
        ScenarioCluster cluster = scenario.Cluster with { Added = 0, Servers = [.. scenario.Cluster.Servers.Take(initialSize)] };
        for (int server = initialSize; server < scenario.ServerCount + more; server++)
        {
            ScenarioServer next = cluster.JoiningServer(server, initialSize) with { Zone = NextZone(cluster, server) };
            cluster = cluster.With(server, _ => next);
        }

        // Servers that timed lines add are renumbered to follow the extra initial servers.
        SortedDictionary<string, string> renamed = new(StringComparer.OrdinalIgnoreCase);
        for (int server = initialSize; server < scenario.ServerCount; server++)
        {
            renamed[scenario.Cluster.NameOf(server)] = cluster.NameOf(server + more);
        }

        int moreVoters = cluster.Config.EnableRedundancyZones && whatIf.Product != Product.Nomad ? 0 : more;
        SimScenario template = scenario with
        {
            Servers = initialSize + more,
            Cluster = cluster,
            Forbidden = [.. scenario.Forbidden.Select(never => never with { Line = Adapt(never.Line) })],
        };
        return whatIf.Modify(
            OptionNames.MoreServers, $"with {more} more {(more == 1 ? "server" : "servers")}", template,
            whatIf.Lines.Select(line => line with { Text = Adapt(line.Text) }));

        // Exact voter or server counts in expectations grow with the cluster.
        string Adapt(string text)
        {
            string[] words = [.. TimedLine.Tokenize(text).Select(word => renamed.GetValueOrDefault(word, word))];
            if (words is ["expect" or "never", "voters" or "servers", string size, ..]
                && int.TryParse(size, NumberStyles.None, CultureInfo.InvariantCulture, out int count))
            {
                long added = words[1] is "voters" ? moreVoters : more;
                words[2] = (count + added).ToString(CultureInfo.InvariantCulture);
            }

            return string.Join(' ', words);
        }
    }

    // Returns the zone for the next server. With fewer than three zones, one of them always has half of the servers or more.
    private static string NextZone(ScenarioCluster cluster, int servers)
    {
        IGrouping<string, string>[] zones = [.. cluster.ZonesOf(servers).GroupBy(static zone => zone, StringComparer.Ordinal)];
        if (zones.Length is 0 or >= ZonesMin)
        {
            return zones.MinBy(static zone => zone.Count())?.Key ?? "";
        }

        SortedSet<string> usedNames = new(zones.Select(static zone => zone.Key), StringComparer.OrdinalIgnoreCase);
        int number = zones.Length;
        while (usedNames.Contains($"z{number}"))
        {
            number++;
        }

        return $"z{number}";
    }

    /// <summary>Returns the zone of each of the first servers that has one.</summary>
    public static IEnumerable<string> ZonesOf(this ScenarioCluster cluster, int servers) =>
        Enumerable.Range(0, servers).Select(server => cluster.ZoneOf(server, servers)).Where(static zone => zone.Length > 0);
}
