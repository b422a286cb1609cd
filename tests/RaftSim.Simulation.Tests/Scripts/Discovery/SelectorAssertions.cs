using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Names the servers that a leader lists, as operators do before they remove one or move leadership. Source:
/// docs/reference/CLI.md, "Naming a server".
/// </summary>
internal static class SelectorAssertions
{
    /// <summary>Requires that each id, address and name means its server, unless two have that name.</summary>
    public static void Require(DiscoveryCluster cluster, int leader)
    {
        ServerLabel[] labels =
        [
            .. cluster.Ask<AgentReply>(leader, new GetAgentRequest()).Members.Select(one =>
                new ServerLabel(one.Id.Value, one.Node, one.Address.Value, cluster.Random.Chance(1, 2) ? one.Region : "")),
        ];

        // A leader may not have heard the name of every member.
        ServerLabel nameless = new("1", "(unknown)", "nameless:4647");
        foreach (ServerLabel label in labels)
        {
            bool isUnique = labels.Count(other => string.Equals(other.Node, label.Node, StringComparison.Ordinal)) == 1;
            ServerLabel? named = isUnique ? label : null;
            foreach (string name in (string[])[label.Node, label.Node.Split('.')[0]])
            {
                Means(name, named, new ServerSelector(name, labels, toRemove: true));
                Means(name, named, new ServerSelector(name, [nameless, .. labels]));
                Means(name, null, new ServerSelector(name, [nameless, .. labels], toRemove: true));
            }

            ServerLabel first = labels.First(other => string.Equals(other.Id, label.Id, StringComparison.Ordinal));
            Means(label.Id, first, new ServerSelector(label.Id, labels, toRemove: true));
            Means(label.Address, label, new ServerSelector(label.Address, [nameless, .. labels], toRemove: true));
        }

        foreach (string text in (string[])["", "absent", nameless.Node])
        {
            Assert.True(new ServerSelector(text, [nameless, .. labels], toRemove: true).IsUnknown, $"\"{text}\" means a server");
        }

        RequireOffers([nameless, .. labels]);

        void Means(string text, ServerLabel? meant, ServerSelector choice) => Assert.True(
            choice.Server == meant && !choice.IsUnknown,
            $"{text} means {choice.Server?.Id ?? "none"}, not {meant?.Id ?? "several"}");
    }

    // An error offers only texts that mean one server each: its name if that is enough, otherwise its id.
    private static void RequireOffers(ServerLabel[] labels)
    {
        string problem = new ServerSelector("absent", labels).Error;
        IEnumerable<string> offers = labels.Select(label => label.Node.Split('.') is [var name, _]
            && labels.Count(other => other.Node.Equals(label.Node, StringComparison.Ordinal)) == 1
                ? name
                : $"{label.Id} at {label.Address}");
        Assert.True(problem.Split("no such server; the servers are ") is [_, var list]
            && new SortedSet<string>(offers, StringComparer.Ordinal).SetEquals(list.Split(", ")), $"the error is {problem}");
        problem = new ServerSelector(labels[1].Node, labels, toRemove: true).Error;
        Assert.True(problem.Contains($"{labels[0].Address} (name unknown)", StringComparison.Ordinal)
            && problem.Contains($"{labels[1].Address} ({labels[1].Node.Split('.')[0]})", StringComparison.Ordinal),
            $"the error is {problem}");
    }
}
