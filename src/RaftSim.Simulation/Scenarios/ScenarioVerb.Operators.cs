using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Scenarios;

// The verbs for actions of operators and for expectations.
internal sealed partial class ScenarioVerb
{
    private static readonly Duration _restartTime = Duration.Seconds(1);

    private static void Isolate(SimWorld world, int[] servers)
    {
        world.Tell("{who} is cut off from the others", servers);
        if (servers is [int server])
        {
            world.Isolate(server);
        }
        else
        {
            world.Partition(servers);
        }
    }

    private static void Readdress(SimWorld world, int[] servers)
    {
        world.Tell("{who} restarts at a new address", servers);
        world.Readdress(servers);
    }

    private static void Transfer(SimWorld world, int asked, int to)
    {
        world.Tell("the operator transfers leadership to {who}", to);
        Ask(world, asked, new TransferLeadershipRequest(null, world.AddressOf(to).Value));
    }

    private static void Remove(SimWorld world, int asked, int gone)
    {
        world.Tell("the operator removes {who}", gone);
        Ask(world, asked, new RemoveServerRequest(null, world.AddressOf(gone).Value));
    }

    private Problem? FlapLink(string one, string other, string every, string time) =>
        At(every, gap => At(time, span => Link(one, other, (world, from, to) =>
        {
            world.Tell($"the link between {world.NameOf(from)} and {world.NameOf(to)} fails and recovers every {gap} for {span}");
            world.Flap(from, to, gap, span);
        })));

    private Problem? Configure()
    {
        bool isNamed = !words[1].Contains('=', StringComparison.Ordinal);
        AutopilotConfig config = settings;
        string[] changes = words[(isNamed ? 2 : 1)..];
        foreach (string setting in changes)
        {
            if (ScenarioSettings.TryRead(setting, ref config) is { } problem)
            {
                return problem;
            }
        }

        return changes.Length == 0
            ? new("autopilot must be followed by SETTING=VALUE, such as MinQuorum=3", words[^1])
            : To(isNamed ? words[1] : Leader, (world, server) =>
            {
                world.Tell($"the operator sets {string.Join(", ", changes)}");
                Ask(world, server, new SetAutopilotConfigRequest(config, null));
            });
    }

    // The number and the description of these servers were parsed together with the cluster.
    private Problem? Add()
    {
        int[] servers = [.. Enumerable.Range(FirstAdded, ScenarioAddition.CountOf(words))];
        return Always(world =>
        {
            world.Tell("{who} joins the cluster", servers);
            Array.ForEach(servers, world.AddServer);
        });
    }

    private Problem? Upgrade()
    {
        bool hasTime = Duration.TryParse(words[^1], out Duration down, out _) && down > Duration.Zero && words.Length > 3;
        down = hasTime ? down : _restartTime;
        string version = hasTime ? words[^2] : words[^1];
        return UpgradeVersion.Parse(version).IsValid
            ? All(words.AsSpan(1..(hasTime ? ^2 : ^1)), (world, servers) => world.UpgradeInPlace(servers, version, down))
            : new($"'{version}' must be a version, such as 1.9.0", version);
    }

    private Problem? Expect()
    {
        int within = Array.IndexOf(words, "within");
        string[] expected = within < 0 ? words[1..] : words[1..within];
        ScenarioCondition condition = new(who);
        if (condition.TryRead(expected) is { } problem)
        {
            return problem;
        }

        string text = string.Join(' ', words);
        if (within < 0)
        {
            return Always(world => Require(world, condition, text));
        }

        return words.Length == within + 2
            ? At(words[^1], span => Always(world => world.ExpectWithin(span, () => condition.WhyNot(world), text)))
            : new("within must be followed by a time, such as 30s", words[^1]);
    }

    private static void Require(SimWorld world, ScenarioCondition condition, string text)
    {
        if (condition.WhyNot(world) is { } butIs)
        {
            Fail($"{text}: but {butIs}");
        }
    }
}
