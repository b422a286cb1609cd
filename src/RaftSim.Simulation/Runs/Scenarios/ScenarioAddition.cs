using System.Globalization;
using RaftSim.Autopilot;

namespace RaftSim.Simulation.Scenarios;

/// <summary>Parses <c>add N [version V] [zone ZONE]</c>: servers that join during a run.</summary>
internal static class ScenarioAddition
{
    private const string Syntax = "add N [version V] [zone ZONE]";

    /// <summary>The number of servers that the line adds.</summary>
    public static int CountOf(string[] tokens) => int.Parse(tokens[1], CultureInfo.InvariantCulture);

    /// <summary>Adds the servers to the cluster, numbered after the existing ones.</summary>
    /// <param name="tokens">The tokens of the line, starting with its verb.</param>
    /// <param name="initialCount">The number of servers at the start of the run.</param>
    /// <param name="cluster">The cluster.</param>
    public static LineError? TryRead(string[] tokens, int initialCount, ref ScenarioCluster cluster)
    {
        int first = initialCount + cluster.Added;
        bool isValid = int.TryParse(
            tokens.Length > 1 ? tokens[1] : "", NumberStyles.None, CultureInfo.InvariantCulture, out int count);
        if (!isValid || count < 1 || count > SimWorld.ServersMax - first)
        {
            return new($"{Syntax}: N must be a whole number from 1 to {SimWorld.ServersMax - first}", tokens[^1]);
        }

        ScenarioServer added = cluster.JoiningServer(first, initialCount);
        for (int i = 2; i < tokens.Length; i += 2)
        {
            string value = i + 1 < tokens.Length ? tokens[i + 1] : "";
            switch (tokens[i])
            {
                case "version" when UpgradeVersion.Parse(value).IsValid:
                    added = added with { Version = value };
                    break;
                case "version":
                    return new($"{Syntax}: V must be a version, such as 1.9.0", value.Length > 0 ? value : tokens[i]);
                case "zone" when value.Length > 0:
                    added = added with { Zone = value };
                    break;
                default:
                    return new(Syntax, tokens[i], ["version", "zone"]);
            }
        }

        cluster = cluster with { Added = cluster.Added + count };
        if (added == new ScenarioServer())
        {
            return null;
        }

        for (int server = first; server < first + count; server++)
        {
            string name = cluster.JoiningServer(server, initialCount).Name;
            cluster = cluster.With(server, _ => added with { Name = name });
        }

        return null;
    }
}
