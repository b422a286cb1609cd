using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Scenarios;

// The verbs for operator actions and expectations.
internal sealed partial class ScenarioVerb
{
    private static readonly Duration _restartTime = Duration.Seconds(1);
    private static readonly Duration _removalPatience = Duration.Seconds(10);

    private static void Isolate(Stage stage, int[] servers)
    {
        stage.Script.NotePartition(isSplit: true);
        stage.Tell("{who} is cut off from the others", servers);
        if (servers is [int server])
        {
            stage.Isolate(server);
        }
        else
        {
            stage.Partition(servers);
        }
    }

    private static void Heal(Stage stage)
    {
        stage.Script.NotePartition(isSplit: false);
        stage.Heal();
    }

    private static void Readdress(Stage stage, int[] servers)
    {
        stage.Tell("{who} restarts at a new address", servers);
        WorldOf(stage).Readdress(servers);
    }

    private static void Transfer(Stage stage, int asked, int to)
    {
        stage.Tell("the operator transfers leadership to {who}", to);
        stage.Teller?.Transferring(to);
        Ask(stage, asked, new TransferLeadershipRequest(null, stage.AddressOf(to).Value));
    }

    private static void Remove(Stage stage, int asked, int gone)
    {
        stage.Tell("the operator removes {who}", gone);
        Ask(stage, asked, new RemoveServerRequest(null, stage.AddressOf(gone).Value));
    }

    // The configuration changes by one server at a time. The operator times out if the leader rejects a removal or there is no
    // leader.
    private static void RemoveDead(Stage stage)
    {
        Queue<int> dead = new(Enumerable.Range(0, stage.ServerCount).Where(server => stage.IsHere(server) && !stage.IsUp(server)
            && (stage.Votes ?? throw Failure("there is no leader")).Contains(stage.IdOf(server))));
        if (dead.Count == 0)
        {
            return;
        }

        Duration end = stage.Now + _removalPatience;
        int? asked = null;
        stage.Tell("the operator removes {who}", [.. dead]);
        stage.Script.Watch(() =>
        {
            bool isReady = stage.AreVotesCommitted && (asked is not int last || stage.Votes?.Contains(stage.IdOf(last)) == false);
            if (stage.Leader is int leader && isReady)
            {
                asked = dead.Dequeue();
                stage.ForceLeave(asked.Value);
                stage.Request(leader, new RemoveServerRequest(null, stage.AddressOf(asked.Value).Value));
            }

            return dead.Count > 0 && stage.Now < end;
        });
    }

    private Problem? FlapLink(string one, string other, string every, string time) =>
        At(every, gap => At(time, span => Link(one, other, (stage, from, to) =>
        {
            stage.Tell($"the link between {stage.NameOf(from)} and {stage.NameOf(to)} fails and recovers every {gap} for {span}");
            stage.Script.Flap(from, to, gap, span);
        })));

    private Problem? Configure()
    {
        bool isNamed = !words[1].Contains('=', StringComparison.Ordinal);
        AutopilotConfig config = cluster.Config;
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
            : To(isNamed ? words[1] : Leader, (stage, server) =>
            {
                stage.Tell($"the operator sets {string.Join(", ", changes)}");
                Ask(stage, server, new SetAutopilotConfigRequest(config, null));
            });
    }

    // The number and the description of these servers were parsed together with the cluster.
    private Problem? Add()
    {
        int[] servers = [.. Enumerable.Range(FirstAdded, ScenarioAddition.CountOf(words))];
        return Always(stage =>
        {
            stage.Tell("{who} joins the cluster", servers);
            Array.ForEach(servers, stage.Add);
        });
    }

    private Problem? Upgrade()
    {
        bool hasTime = Duration.TryParse(words[^1], out Duration down, out _) && down > Duration.Zero && words.Length > 3;
        down = hasTime ? down : _restartTime;
        string version = hasTime ? words[^2] : words[^1];
        return UpgradeVersion.Parse(version).IsValid
            ? All(words.AsSpan(1..(hasTime ? ^2 : ^1)), (stage, servers) => stage.Script.UpgradeInPlace(servers, version, down))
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
            return Always(stage => Require(stage, condition, text));
        }

        return words.Length == within + 2
            ? At(words[^1], span => Always(stage => stage.Script.ExpectWithin(span, () => condition.WhyNot(stage), text)))
            : new("within must be followed by a time, such as 30s", words[^1]);
    }

    private static void Require(Stage stage, ScenarioCondition condition, string text)
    {
        if (condition.WhyNot(stage) is { } butIs)
        {
            Fail($"{text}: but {butIs}");
        }
    }
}
