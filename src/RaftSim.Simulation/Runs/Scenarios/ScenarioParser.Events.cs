using RaftSim.Autopilot;

namespace RaftSim.Simulation.Scenarios;

// Parses the lines about the servers, their settings and the events.
internal sealed partial class ScenarioParser
{
    // A run keeps the history of every request in memory.
    private const int RequestsMax = 2_000_000;

    private int InitialCount => Scenario.ServerCount - Scenario.Cluster.Added;

    private ServerResolver Resolver => new(Scenario.Cluster, InitialCount);

    private static bool IsClusterLine(string[] words) => words is
        ["zone" or "name", _, _, ..] or ["leads", _]
        or ["version" or "upgrade-version" or "replica" or "down" or "just-died" or "waiting" or "autopilot" or "timing", _, ..]
        or ["leader-priority", _, _, ..];

    private LineError? RequireModelled(ScenarioLine line)
    {
        bool needsWorld = line.Words[0] is "swarm" or "calm" or "only" or "planned" or "require" or "leader-priority" or "engine"
            || (line.Words[0] is "faults" && Scenario.Faults.ToString() is not "none");
        return needsWorld && Scenario.Cluster.Product != Product.RaftSim
            ? $"{line.Words[0]} is not modelled for {Scenario.Cluster.Product.Title()}: it needs product raftsim"
            : null;
    }

    // Validates the rules that depend on several cluster lines.
    private LineError? RequireConsistent(ScenarioLine line)
    {
        ScenarioCluster cluster = Scenario.Cluster;
        return line.Words[0] switch
        {
            "leads" when cluster.Leader is int leader && (cluster.At(leader).IsDown || !cluster.At(leader).IsVoter) =>
                new("the leader must be up and have a vote", line.Words[1]),
            "waiting" when !Enumerable.Range(0, InitialCount).Any(server => cluster.At(server).IsVoter) =>
                "at least one server must have a vote",
            "requests" when Scenario.RequestGap is { Nanos: > 0 } gap && gap < SimScenario.DefaultRequestGap
                && Scenario.Duration.Nanos / gap.Nanos > RequestsMax =>
                new($"must make at most {RequestsMax} requests in {Scenario.Duration}: use a longer interval or a shorter run",
                    line.Words[^1]),
            "timing" when cluster.Product == Product.RaftSim => cluster.Timing.Validate(),
            "timing" when new JoinList(cluster, InitialCount).FirstInvalidItem is { } word
                && Array.Exists(line.Words, one => one.EndsWith($"={cluster.Timing.RetryJoin}", StringComparison.Ordinal)) =>
                $"retry_join '{word}': must be an initial server, {ScenarioTiming.SilentAddress} or {ScenarioTiming.AutoJoin}",
            _ => null,
        };
    }

    private LineError? ReadCluster(ScenarioLine line)
    {
        string[] words = line.Words;
        if (words[0] is "zones" && !Scenario.IsSwarm && template is null)
        {
            Scenario = Scenario with { Zones = null, Cluster = Scenario.Cluster with { Zones = Scenario.Zones ?? 0 } };
        }

        if (!IsClusterLine(words))
        {
            return null;
        }

        if (Scenario.IsSwarm)
        {
            return "cannot be used with swarm, where the seed defines the servers";
        }

        return words switch
        {
            ["autopilot", ..] => ReadSettings(words[1..]),
            ["timing", ..] => ReadTiming(words[1..]),
            _ when template is not null => null,
            ["leads", _] when Scenario.Cluster.Leader is not null => "appears twice",
            ["waiting", _, .., "healthy", string time] => TryReadTime(time, out Duration healthyFor)
                ? ReadServerLine(words[..^2], healthyFor)
                : new("healthy must be followed by a time, such as 5s", time),
            _ => ReadServerLine(words, Duration.Zero),
        };
    }

    private LineError? ReadTiming(string[] settings)
    {
        ScenarioTiming timing = Scenario.Cluster.Timing;
        foreach (string setting in settings)
        {
            if (ScenarioTiming.TryRead(setting, Scenario.Cluster.Product, ref timing) is { } error)
            {
                return error;
            }
        }

        Scenario = Scenario with { Cluster = Scenario.Cluster with { Timing = timing } };
        return null;
    }

    private LineError? ReadSettings(string[] settings)
    {
        // Zones and versions in later lines enable their settings, too.
        AutopilotConfig config = Scenario.Cluster.Settings ?? AutopilotConfig.Default;
        foreach (string setting in settings)
        {
            if (ScenarioSettings.TryRead(setting, ref config) is { } error)
            {
                return error;
            }
        }

        Scenario = Scenario with
        {
            Cluster = Scenario.Cluster with
            {
                Settings = config,
                ExplicitSettings =
                    [.. Scenario.Cluster.ExplicitSettings, .. settings.Select(setting => ScenarioSettings.NameOf(setting)!)],
            },
        };
        return null;
    }

    private LineError? ReadServerLine(string[] words, Duration healthyFor)
    {
        bool hasValue = words[0] is not ("replica" or "down" or "just-died" or "waiting" or "leads");
        string value = hasValue ? words[1] : "";
        if (ProblemOf(words[0], value) is { } problem)
        {
            return new($"'{value}' {problem}", value);
        }

        bool isTaken = ServerResolver.IsReserved(value)
            || (words[0] is "zone" && Decision.TryParseServer(value, out _));
        if (words[0] is "zone" or "name" && isTaken)
        {
            return new($"'{value}' already means something else: choose another name", value);
        }

        string[] names = hasValue ? words[2..] : words[1..];
        bool appliesToAll = names.Length == 0;
        if (appliesToAll)
        {
            names = [.. Enumerable.Range(0, InitialCount).Select(server => $"s{server}")];
        }

        if (words[0] is "name" && (names.Length > 1 || IsName(value)))
        {
            return new(
                names.Length > 1 ? "a name must refer to one server: name NAME WHO" : $"'{value}' is already a name", value);
        }

        // A server can be named s1, for example. While lines assign names, numbers keep their original meaning.
        ServerResolver resolver = words[0] is "name" || appliesToAll ? new(ScenarioCluster.Default, InitialCount) : Resolver;
        foreach (string name in names)
        {
            if (resolver.TryFind(name, out Func<SimBackend, int> find) is { } error)
            {
                return error;
            }

            if (ServerResolver.IsReserved(name))
            {
                return new("the seed decides which server that is: name a server, such as s0", name);
            }

            // Only reserved words need a backend to be resolved.
            int number = find(null!);
            ScenarioCluster cluster = Scenario.Cluster;
            cluster = words[0] is "leads" ? cluster with { Leader = number } : cluster.With(number, Change);
            Scenario = Scenario with { Cluster = cluster };
        }

        // These states are reached after the cluster has formed, and the clock starts later.
        bool describesState = words[0] is "down" or "just-died" or "waiting" or "leads";
        Scenario = Scenario with { StartsSettled = Scenario.StartsSettled || describesState };
        return null;

        ScenarioServer Change(ScenarioServer server) => words[0] switch
        {
            "zone" => server with { Zone = value },
            "version" => server with { Version = value },
            "upgrade-version" => server with { UpgradeVersion = value },
            "leader-priority" => server with { LeaderPriority = ServerTraits.ParsePriority(value)!.Value },
            "name" => server with { Name = value },
            "replica" => server with { IsReplica = true },
            "waiting" => server with { NonVoterHealthyFor = healthyFor },
            "just-died" => server with { HasJustFailed = true },
            _ => server with { IsDown = true },
        };
    }

    private static string? ProblemOf(string keyword, string value) => keyword switch
    {
        "version" when !UpgradeVersion.Parse(value).IsValid => "must be a version, such as 1.9.0",
        "upgrade-version" when !UpgradeVersion.IsCustom(value) => "must be a version of up to three numbers, such as 1.2",
        "leader-priority" when ServerTraits.ParsePriority(value) is null => ServerTraits.PriorityRule,
        _ => null,
    };

    private bool IsName(string value) => Scenario.Cluster.Servers.Any(
        server => string.Equals(server.Name, value, StringComparison.OrdinalIgnoreCase));

    // The number of servers must be known before a line can refer to one.
    private LineError? ReadAddition(ScenarioLine line)
    {
        line.ResolveNewer(Scenario.Cluster.NewerThan(InitialCount));
        if (line.Words is not ["at", _, "add", ..])
        {
            return null;
        }

        if (Scenario.IsSwarm)
        {
            return new("cannot be used with swarm, where the seed decides which servers join", line.Words[2]);
        }

        ScenarioCluster cluster = Scenario.Cluster;
        _additions[line.Number] = InitialCount + cluster.Added;
        LineError? error = ScenarioAddition.TryRead(line.Words[2..], InitialCount, ref cluster);
        Scenario = Scenario with { Cluster = cluster };
        return error;
    }

    private LineError? ReadEvents(ScenarioLine line)
    {
        string[] words = line.Words;
        return words[0] switch
        {
            "at" => ReadStep(line, words[1], words[2..], line.Text.Split(' ', 3)[2]),
            "expect" => ReadStep(line, null, words, line.Text),
            "never" => ReadNever(line),
            "only" => ReadOnly(words[1..]),
            _ => null,
        };
    }

    private LineError? ReadStep(ScenarioLine line, string? time, string[] words, string text)
    {
        Duration at = Scenario.Duration;
        if (time is not null && !TryReadTime(time, out at))
        {
            return new("at must be followed by a time, such as 1500ms, and a verb", time);
        }

        if (at > Scenario.Duration)
        {
            return new($"must not be after the end, which is at {Scenario.Duration}", time);
        }

        ScenarioVerb verb = new(words, Resolver, Scenario.Cluster) { FirstAdded = _additions.GetValueOrDefault(line.Number) };
        if (verb.TryRead() is { } error)
        {
            return error;
        }

        _steps.Add(new ScenarioStep(at, text, verb.Execute));
        return null;
    }

    private LineError? ReadNever(ScenarioLine line)
    {
        int forIndex = Array.IndexOf(line.Words, "for");
        Duration span = Duration.Zero;
        if (forIndex >= 0 && (line.Words.Length != forIndex + 2 || !TryReadTime(line.Words[^1], out span)))
        {
            return new("for must be followed by a time, such as 5s: never CONDITION for TIME", line.Words[^1]);
        }

        ScenarioCondition condition = new(Resolver);
        if (condition.TryRead(forIndex < 0 ? line.Words[1..] : line.Words[1..forIndex]) is { } error)
        {
            return error;
        }

        _forbidden.Add(new ForbiddenCondition(line.Text, span, condition.UnmetReason));
        return null;
    }

    private LineError? ReadOnly(string[] words)
    {
        string text = string.Join(' ', words);
        _only ??= [];
        if (text is "nothing")
        {
            return null;
        }

        if (!Decision.TryParse(text, out Decision decision))
        {
            return new(
                "a decision must be one of: strike FAULT N at TIME; message FAULT FROM TO N; request N; requests; nothing",
                words[0]);
        }

        if (Math.Max(decision.From, decision.To) >= Scenario.ServerCount)
        {
            return new($"servers are s0 to s{Scenario.ServerCount - 1}", words[0]);
        }

        _only.Add(decision);
        return null;
    }
}
