using System.Globalization;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation.Scenarios;

/// <summary>
/// Parses a scenario and stops at the first error. It first reads the lines that describe the world, and then those that
/// describe events, so the lines can be in any order.
/// </summary>
/// <param name="given">A scenario whose cluster replaces that of the text. Null: the cluster of the text is used.</param>
internal sealed partial class ScenarioParser(SimScenario? given = null)
{
    private const string TimeRule = "must be a time above 0 and up to 8760h, such as 90s or 10m";

    private static readonly string[] _forms =
    [
        "seed N", "servers N", "servers NAME NAME...", "product raftsim|nomad|nomad-enterprise", "timing SETTING=VALUE...",
        "leads WHO", "waiting WHO... [healthy TIME]", "just-died WHO...",
        "faults LIST", "swarm", "zones N", "calm TRAITS", "requests every TIME", "requests none",
        "for TIME", "planned TIME", "require BOUND", "settled", "zone ZONE WHO...", "version V [WHO...]",
        "upgrade-version V [WHO...]", "name NAME WHO", "replica WHO...", "down WHO...", "autopilot SETTING=VALUE...",
        "expect CONDITION", "never CONDITION [for TIME]", "at TIME VERB ...", "only DECISION",
    ];

    private static readonly string[] _firstWords =
        [.. _forms.Select(form => form.Split(' ')[0]).Distinct(StringComparer.Ordinal)];

    private static readonly SwarmTraits[] _traits =
        [.. Enum.GetValues<SwarmTraits>().Where(trait => trait is not (SwarmTraits.None or SwarmTraits.All))];

    private readonly SortedSet<string> _seen = new(StringComparer.Ordinal);
    private readonly List<ScenarioStep> _steps = [];
    private readonly List<ScenarioNever> _nevers = [];
    private readonly SortedDictionary<int, int> _additions = [];
    private List<Decision>? _only;

    /// <summary>The parsed scenario.</summary>
    public SimScenario Scenario { get; private set; } = given is null
        ? new()
        : new() { Servers = given.Servers, Cluster = given.Cluster, Duration = LengthFor(given.Cluster.Product) };

    /// <summary>The first error; null if there is none.</summary>
    public ScenarioMistake? Mistake { get; private set; }

    /// <summary>Returns the names of traits in the scenario language.</summary>
    public static IEnumerable<string> NamesOf(SwarmTraits traits) =>
        _traits.Where(trait => (traits & trait) != SwarmTraits.None).Select(trait => FaultCounts.Kebab(trait.ToString()));

    /// <summary>Parses the whole text. Returns false if it has an error.</summary>
    public bool TryRead(string text)
    {
        ScenarioLine[] lines = [.. ScenarioLine.ReadAll(text)];
        bool isRight = Array.TrueForAll(lines, line => IsRight(line, ReadEncoding(line) ?? ReadMakeUp(line)))
            && Array.TrueForAll(lines, line => IsRight(line, RequireModelled(line) ?? ReadCluster(line)))
            && Array.TrueForAll(lines, line => IsRight(line, RequirePossible(line)))
            && Array.TrueForAll(lines, line => IsRight(line, ReadAddition(line)))
            && Array.TrueForAll(lines, line => IsRight(line, ReadCourse(line)));
        Scenario = Scenario with { Steps = [.. _steps.OrderBy(step => step.At)], Nevers = _nevers, Only = _only };
        return isRight;
    }

    private bool IsRight(ScenarioLine line, Problem? problem)
    {
        Mistake = problem is null ? null : line.Explain(problem);
        return problem is null;
    }

    private static Problem? ReadEncoding(ScenarioLine line)
    {
        string? wrong = Array.Find(line.Words, static word => word.Any(IsNoText));
        return wrong is null
            ? null
            : new("is not plain text in UTF-8, nor in UTF-16 with a byte-order mark: save the file as UTF-8", wrong);
    }

    private static bool IsNoText(char letter) => letter == '\uFFFD' || (char.IsControl(letter) && letter != '\t');

    // The lines that describe the world.
    private Problem? ReadMakeUp(ScenarioLine line)
    {
        string[] words = line.Words;
        bool isMany = words[0] is "at" or "only" or "require" or "expect" or "never" || IsAboutCluster(words);
        if (!isMany && !_seen.Add(words[0]))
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
                bool isGap = TryReadTime(value, out Duration gap) && gap > Duration.Zero;
                Scenario = Scenario with { RequestGap = gap };
                return isGap ? null : new("must be a time above 0, such as 50ms", value);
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
                return IsAboutCluster(words) ? null : Misused(words[0]);
        }
    }

    private static Problem Misused(string word)
    {
        string[] forms = [.. _forms.Where(form => string.Equals(form.Split(' ')[0], word, StringComparison.Ordinal))];
        return forms.Length > 0
            ? new($"must be: {string.Join("; or: ", forms)}", word)
            : new($"a line must be one of: {string.Join("; ", _forms)}", word, _firstWords);
    }

    private Problem? ReadSeed(string text)
    {
        bool isRight = ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong seed);
        Scenario = Scenario with { Seed = seed };
        return isRight ? null : new($"must be a whole number from 0 to {ulong.MaxValue}", text);
    }

    private Problem? ReadServers(string text)
    {
        bool isRight = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int servers);
        Scenario = given is null ? Scenario with { Servers = servers } : Scenario;
        return isRight && servers is >= 1 and <= SimWorld.ServersMax
            ? null
            : new($"must be a whole number from 1 to {SimWorld.ServersMax}", text);
    }

    private Problem? ReadNames(string[] names)
    {
        if (Array.Exists(names, static name => name.All(char.IsAsciiDigit)) || names.Length > SimWorld.ServersMax)
        {
            return Misused("servers");
        }

        string? taken = names.Where((name, place) => ScenarioWho.IsReserved(name)
            || names.Take(place).Contains(name, StringComparer.OrdinalIgnoreCase)).FirstOrDefault();
        ScenarioCluster named = Scenario.Cluster with { Servers = [.. names.Select(name => new ScenarioServer { Name = name })] };
        Scenario = given is null ? Scenario with { Servers = names.Length, Cluster = named } : Scenario;
        return taken is null ? null : new($"'{taken}' already means something else: choose another name", taken);
    }

    private Problem? ReadProduct(string[] words)
    {
        if (Products.Find(string.Join(' ', words)) is not { } product)
        {
            return new($"must be one of {string.Join(", ", Products.Words)}", words[0], Products.Words);
        }

        Scenario = Scenario with { Cluster = Scenario.Cluster with { Product = product } };
        Scenario = _seen.Contains("for") ? Scenario : Scenario with { Duration = LengthFor(product) };
        return null;
    }

    // Nomad can need more than a minute to notice that a server has failed.
    private static Duration LengthFor(Product product) => Duration.Seconds(product == Product.RaftSim ? 60 : 180);

    private Problem? ReadZones(string text)
    {
        bool isRight = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int zones);
        Scenario = given is null ? Scenario with { Zones = zones } : Scenario;
        return isRight && zones is >= 0 and <= SimWorld.ZonesMax
            ? null
            : new($"must be a whole number from 0 to {SimWorld.ZonesMax}", text);
    }

    private Problem? ReadTraits(string[] names)
    {
        foreach (string name in names)
        {
            SwarmTraits named = Array.Find(
                _traits, trait => string.Equals(FaultCounts.Kebab(trait.ToString()), name, StringComparison.OrdinalIgnoreCase));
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
