using System.Globalization;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation.Scenarios;

/// <summary>
/// Parses a scenario and stops at the first error. It first reads the lines that describe the world, and then those that
/// describe events, so the lines can be in any order.
/// </summary>
/// <param name="template">A scenario whose cluster replaces that of the text. Null: the cluster of the text is used.</param>
internal sealed partial class ScenarioParser(SimScenario? template = null)
{
    private const string TimeRule = "must be a time above 0 and up to 8760h, such as 90s or 10m";

    private static readonly string[] _usages =
    [
        "seed N", "servers N", "servers NAME NAME...", "product raftsim|nomad|nomad-enterprise", "timing SETTING=VALUE...",
        "engine builtin|dotnext", "leads WHO", "waiting WHO... [healthy TIME]", "just-died WHO...",
        "faults LIST", "swarm", "zones N", "calm TRAITS", "requests every TIME", "requests none",
        "for TIME", "planned TIME", "require BOUND", "settled", "zone ZONE WHO...", "version V [WHO...]",
        "upgrade-version V [WHO...]", "name NAME WHO", "replica WHO...", "down WHO...", "autopilot SETTING=VALUE...",
        "leader-priority N WHO...", "expect CONDITION", "never CONDITION [for TIME]", "at TIME VERB ...", "only DECISION",
    ];

    private static readonly string[] _firstWords =
        [.. _usages.Select(usage => usage.Split(' ')[0]).Distinct(StringComparer.Ordinal)];

    private static readonly SwarmTraits[] _traits =
        [.. Enum.GetValues<SwarmTraits>().Where(trait => trait is not (SwarmTraits.None or SwarmTraits.All))];

    private readonly SortedSet<string> _seen = new(StringComparer.Ordinal);
    private readonly List<ScenarioStep> _steps = [];
    private readonly List<ForbiddenCondition> _forbidden = [];
    private readonly SortedDictionary<int, int> _additions = [];
    private List<Decision>? _only;

    /// <summary>The parsed scenario.</summary>
    public SimScenario Scenario { get; private set; } = template is null
        ? new()
        : new() { Servers = template.Servers, Cluster = template.Cluster, Duration = DefaultDuration(template.Cluster.Product) };

    /// <summary>The first error; null if there is none.</summary>
    public ScenarioMistake? Error { get; private set; }

    /// <summary>Returns the names of traits in the scenario language.</summary>
    public static IEnumerable<string> NamesOf(SwarmTraits traits) =>
        _traits.Where(trait => (traits & trait) != SwarmTraits.None).Select(trait => FaultCounts.ToKebabCase(trait.ToString()));

    /// <summary>Parses the whole text. Returns false if it has an error.</summary>
    public bool TryRead(IEnumerable<string> text)
    {
        List<ScenarioLine> lines =
            [.. ScenarioLine.ReadAll(text).TakeWhile(line => Accept(line, RequirePrintable(line) ?? ReadWorld(line)))];
        bool isValid = Error is null
            && lines.TrueForAll(line => Accept(line, RequireModelled(line) ?? ReadCluster(line)))
            && lines.TrueForAll(line => Accept(line, RequireConsistent(line)))
            && lines.TrueForAll(line => Accept(line, ReadAddition(line)))
            && lines.TrueForAll(line => Accept(line, ReadEvents(line)));
        Scenario = Scenario with { Steps = [.. _steps.OrderBy(step => step.At)], Forbidden = _forbidden, Only = _only };
        return isValid;
    }

    private bool Accept(ScenarioLine line, LineError? error)
    {
        Error = error is null ? null : line.Locate(error);
        return error is null;
    }

    // Names and zones may be any text, and reports show them.
    private static LineError? RequirePrintable(ScenarioLine line) =>
        Array.Find(line.Words, static word => word.Any(ScenarioLine.IsForbidden)) is { } invalid
            ? new("has a control character: remove it, or save the file as UTF-8", invalid)
            : null;

    // The lines that describe the world.
    private LineError? ReadWorld(ScenarioLine line)
    {
        string[] words = line.Words;
        bool isRepeatable = words[0] is "at" or "only" or "require" or "expect" or "never" || IsClusterLine(words);
        if (!isRepeatable && !_seen.Add(words[0]))
        {
            return "appears twice";
        }

        switch (words)
        {
            case ["seed", string value]:
                return ReadSeed(value);
            case ["servers", string value]:
                return ReadServers(value);
            case ["servers", _, _, ..]:
                return ReadNames(words[1..]);
            case ["product", _, ..]:
                return ReadProduct(words[1..]);
            case ["engine", string value]:
                return ReadEngine(value);
            case ["zones", string value]:
                return ReadZones(value);
            case ["faults", string value]:
                bool areFaults = FaultPlan.TryParse(value.ToLowerInvariant(), out FaultPlan faults, out string reason);
                Scenario = Scenario with { Faults = faults };
                return areFaults ? null : new(reason, value, [.. FaultCounts.Kinds.ToArray().Select(FaultCounts.NameOf)]);
            case ["swarm"]:
                Scenario = Scenario with { IsSwarm = true };
                return null;
            case ["settled"]:
                Scenario = Scenario with { StartsSettled = true };
                return null;
            case ["calm", _, ..]:
                return ReadTraits(words[1..]);
            case ["requests", "none"]:
                Scenario = Scenario with { RequestGap = Duration.Zero };
                return null;
            case ["requests", "every", string value]:
                bool isInterval = TryReadTime(value, out Duration interval) && interval >= Workload.GapMin;
                Scenario = Scenario with { RequestGap = interval };
                return isInterval ? null : new($"must be a time above 0, such as 50ms, and at least {Workload.GapMin}", value);
            case ["for", string value]:
                bool isTime = TryReadTime(value, out Duration span) && span > Duration.Zero;
                Scenario = Scenario with { Duration = span };
                return isTime ? null : new(TimeRule, value);
            case ["planned", string value]:
                bool isPlan = TryReadTime(value, out Duration plan) && plan > Duration.Zero;
                Scenario = Scenario with { Planned = plan };
                return isPlan ? null : new(TimeRule, value);
            case ["require", _, ..]:
                bool isBound = Requirement.TryParse(
                    string.Join(' ', words[1..]).ToLowerInvariant(), out Requirement bound, out string rule);
                Scenario = Scenario with { Requirements = [.. Scenario.Requirements, bound] };
                return isBound ? null : new(rule, words[1]);
            case ["only" or "expect" or "never", _, ..] or ["at", _, _, ..]:
                return null;
            default:
                return IsClusterLine(words) ? null : UsageError(words[0]);
        }
    }

    private static LineError UsageError(string word)
    {
        string[] usages = [.. _usages.Where(usage => string.Equals(usage.Split(' ')[0], word, StringComparison.Ordinal))];
        return usages.Length > 0
            ? new($"must be: {string.Join("; or: ", usages)}", word)
            : new($"a line must be one of: {string.Join("; ", _usages)}", word, _firstWords);
    }

    private LineError? ReadSeed(string text)
    {
        bool isValid = ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong seed);
        Scenario = Scenario with { Seed = seed };
        return isValid ? null : new($"must be a whole number from 0 to {ulong.MaxValue}", text);
    }

    private LineError? ReadServers(string text)
    {
        bool isValid = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int servers);
        if (template is null)
        {
            Scenario = Scenario with { Servers = servers };
        }

        return isValid && servers is >= 1 and <= SimWorld.ServersMax
            ? null
            : new($"must be a whole number from 1 to {SimWorld.ServersMax}", text);
    }

    private LineError? ReadNames(string[] names)
    {
        if (Array.Exists(names, static name => name.All(char.IsAsciiDigit)) || names.Length > SimWorld.ServersMax)
        {
            return UsageError("servers");
        }

        bool IsTaken(string name, int index) =>
            ServerResolver.IsReserved(name) || names.Take(index).Contains(name, StringComparer.OrdinalIgnoreCase);
        string? taken = names.Where(IsTaken).FirstOrDefault();
        ScenarioCluster named = Scenario.Cluster with { Servers = [.. names.Select(name => new ScenarioServer { Name = name })] };
        if (template is null)
        {
            Scenario = Scenario with { Servers = names.Length, Cluster = named };
        }

        return taken is null ? null : new($"'{taken}' already means something else: choose another name", taken);
    }

    private LineError? ReadProduct(string[] words)
    {
        if (Products.Find(string.Join(' ', words)) is not { } product)
        {
            return new($"must be one of {string.Join(", ", Products.Keywords)}", words[0], Products.Keywords);
        }

        Scenario = Scenario with { Cluster = Scenario.Cluster with { Product = product } };
        if (!_seen.Contains("for"))
        {
            Scenario = Scenario with { Duration = DefaultDuration(product) };
        }

        return null;
    }

    private LineError? ReadEngine(string name)
    {
        Scenario = Scenario with { Engine = name.ToLowerInvariant() };
        return SimEngine.Names.Contains(Scenario.Engine, StringComparer.Ordinal)
            ? null
            : new($"must be {string.Join(" or ", SimEngine.Names)}", name, SimEngine.Names);
    }

    // Nomad can need more than a minute to notice that a server has failed.
    private static Duration DefaultDuration(Product product) => Duration.Seconds(product == Product.RaftSim ? 60 : 180);

    private LineError? ReadZones(string text)
    {
        bool isValid = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int zones);
        if (template is null)
        {
            Scenario = Scenario with { Zones = zones };
        }

        return isValid && zones is >= 0 and <= SimWorld.ZonesMax
            ? null
            : new($"must be a whole number from 0 to {SimWorld.ZonesMax}", text);
    }

    private LineError? ReadTraits(string[] names)
    {
        foreach (string name in names)
        {
            SwarmTraits named = Array.Find(
                _traits,
                trait => string.Equals(FaultCounts.ToKebabCase(trait.ToString()), name, StringComparison.OrdinalIgnoreCase));
            if (named == SwarmTraits.None)
            {
                string[] all = [.. NamesOf(SwarmTraits.All)];
                return new($"'{name}' is not a trait: use some of {string.Join(' ', all)}", name, all);
            }

            Scenario = Scenario with { Calm = Scenario.Calm | named };
        }

        return null;
    }

    private static bool TryReadTime(string text, out Duration time) =>
        Duration.TryParse(text.ToLowerInvariant(), out time, out _) && time >= Duration.Zero && time <= SimWorld.DurationMax;
}
