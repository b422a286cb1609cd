using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Scenarios;

// The verbs for operator actions and expectations.
internal sealed partial class ScenarioVerb
{
    private static readonly Duration _restartTime = Duration.Seconds(1);
    private static readonly Duration _removalTimeout = Duration.Seconds(10);

    private static void Isolate(SimBackend backend, int[] servers)
    {
        backend.Script.RecordPartition(isSplit: true);
        backend.ReportAction("{who} is cut off from the others", servers);
        if (servers is [int server])
        {
            backend.Isolate(server);
        }
        else
        {
            backend.Partition(servers);
        }
    }

    private static void Heal(SimBackend backend)
    {
        backend.Script.RecordPartition(isSplit: false);
        backend.Heal();
    }

    private static void Readdress(SimBackend backend, int[] servers)
    {
        backend.ReportAction("{who} restarts at a new address", servers);
        WorldOf(backend).Readdress(servers);
    }

    private static void Transfer(SimBackend backend, int target, int to)
    {
        backend.ReportAction("the operator asks to transfer leadership to {who}", to);
        backend.Recorder?.OnTransfer(to);
        (string? id, string? address) = backend.Identify(to);
        Send(backend, target, new TransferLeadershipRequest(id, address));
    }

    private static void Remove(SimBackend backend, int target, int removed)
    {
        backend.ReportAction("the operator asks to remove {who}", removed);
        (string? id, string? address) = backend.Identify(removed);
        Send(backend, target, new RemoveServerRequest(id, address));
    }

    // The configuration changes by one server at a time. The operator times out if the leader rejects a removal or there is no
    // leader.
    private static void RemoveDead(SimBackend backend)
    {
        Configuration Members() => backend.RaftConfig ?? throw Failure("there is no leader");
        Queue<int> dead = new(Enumerable.Range(0, backend.ServerCount)
            .Where(server => backend.IsPresent(server) && !backend.IsUp(server) && Members().Contains(backend.IdOf(server))));
        if (dead.Count == 0)
        {
            return;
        }

        Duration end = backend.Now + _removalTimeout;
        int? target = null;
        backend.ReportAction("the operator asks to remove {who}", [.. dead]);
        backend.Script.AddPoll(() =>
        {
            bool isPreviousGone = target is null
                || (backend.RaftConfig is { } config && !config.Contains(backend.IdOf(target.Value)));
            if (backend.Leader is int leader && backend.IsConfigCommitted && isPreviousGone)
            {
                target = dead.Dequeue();
                backend.ForceLeave(target.Value);
                (string? id, string? address) = backend.Identify(target.Value);
                backend.Request(leader, new RemoveServerRequest(id, address));
            }

            return dead.Count > 0 && backend.Now < end;
        });
    }

    private LineError? FlapLink(string one, string other, string every, string time) =>
        WithTime(every, gap => WithTime(time, span => FlapLink(one, other, gap, span)));

    private LineError? FlapLink(string one, string other, Duration gap, Duration span) =>
        ForLink(one, other, (backend, from, to) =>
        {
            backend.ReportAction(
                $"the link between {backend.NameOf(from)} and {backend.NameOf(to)} fails and recovers every {gap} for {span}");
            backend.Script.Flap(from, to, gap, span);
        });

    private LineError? Configure()
    {
        bool hasServer = !words[1].Contains('=', StringComparison.Ordinal);
        AutopilotConfig config = cluster.Config;
        string[] changes = hasServer ? words[2..] : words[1..];
        foreach (string setting in changes)
        {
            if (ScenarioSettings.TryRead(setting, ref config) is { } error)
            {
                return error;
            }
        }

        return changes.Length == 0
            ? new("autopilot must be followed by SETTING=VALUE, such as MinQuorum=3", words[^1])
            : ForOne(hasServer ? words[1] : Leader, (backend, server) =>
            {
                backend.ReportAction($"the operator asks to set {string.Join(", ", changes)}");
                Send(backend, server, new SetAutopilotConfigRequest(config, null));
            });
    }

    // The number and the description of these servers were parsed together with the cluster.
    private LineError? Add()
    {
        int[] servers = [.. Enumerable.Range(FirstAdded, ScenarioAddition.CountOf(words))];
        return Bind(backend =>
        {
            backend.ReportAction("{who} starts and ask{s} to join", servers);
            Array.ForEach(servers, backend.Add);
        });
    }

    private LineError? Upgrade()
    {
        bool hasTime = Duration.TryParse(words[^1], out Duration down, out _) && down > Duration.Zero && words.Length > 3;
        if (!hasTime)
        {
            down = _restartTime;
        }

        string version = hasTime ? words[^2] : words[^1];
        string[] names = hasTime ? words[1..^2] : words[1..^1];
        return UpgradeVersion.Parse(version).IsValid
            ? ForAll(names, (backend, servers) => backend.Script.UpgradeInPlace(servers, version, down))
            : new($"'{version}' must be a version, such as 1.9.0", version);
    }

    private LineError? Expect()
    {
        int within = Array.IndexOf(words, "within");
        string[] expected = within < 0 ? words[1..] : words[1..within];
        ScenarioCondition condition = new(resolver);
        if (condition.TryRead(expected) is { } error)
        {
            return error;
        }

        string text = string.Join(' ', words);
        if (within < 0)
        {
            return Bind(backend => Require(backend, condition, text));
        }

        return words.Length == within + 2
            ? WithTime(words[^1], BindWithin)
            : new("within must be followed by a time, such as 30s", words[^1]);

        LineError? BindWithin(Duration span) =>
            Bind(backend => backend.Script.ExpectWithin(span, () => condition.UnmetReason(backend), text));
    }

    private static void Require(SimBackend backend, ScenarioCondition condition, string text)
    {
        if (condition.UnmetReason(backend) is { } actual)
        {
            Fail($"{text}: but {actual}");
        }
    }
}
