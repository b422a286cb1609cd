using System.Globalization;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation;

/// <summary>
/// A run in text form: the world, the timed events, and the expectations. It is written by hand, or by shrinking a
/// failed run. src/RaftSim.WhatIf/WHAT_IF.md describes the language.
/// </summary>
public sealed record SimScenario
{
    /// <summary>The seed. Default 1.</summary>
    public ulong Seed { get; init; } = 1;

    /// <summary>
    /// The number of servers at the start, 1 to 1000; <see langword="null"/>: 3, or drawn from the seed in a swarm.
    /// </summary>
    public int? Servers { get; init; }

    /// <summary>
    /// The number of redundancy zones, 0 to <see cref="SimWorld.ZonesMax"/>; swarm only. <see langword="null"/>: drawn from
    /// the seed.
    /// </summary>
    public int? Zones { get; init; }

    /// <summary>
    /// Whether the world's configuration is drawn from the seed. Default: no, it has the default configuration.
    /// </summary>
    public bool IsSwarm { get; init; }

    /// <summary>The traits that keep their defaults instead of being drawn from the seed. Default: none.</summary>
    public SwarmTraits Calm { get; init; }

    /// <summary>The faults to inject, scheduled by the seed. Default: none.</summary>
    public FaultPlan Faults { get; init; } = FaultPlan.None;

    /// <summary>
    /// The mean interval between requests; zero for no requests. <see langword="null"/>: none, or drawn from the seed in a swarm.
    /// </summary>
    public Duration? RequestGap { get; init; }

    /// <summary>The length of the run, after which the world must recover. Above 0; default 60 s.</summary>
    public Duration Duration { get; init; } = Duration.Seconds(60);

    /// <summary>
    /// The length of the run for which the seed schedules joining servers and faults. A shortened run thus stays the same
    /// up to its end. Above 0; <see langword="null"/>: for <see cref="Duration"/>.
    /// </summary>
    public Duration? Planned { get; init; }

    /// <summary>The time bounds that the run must meet. Default: none.</summary>
    public IReadOnlyList<Requirement> Requirements { get; init; } = [];

    /// <summary>The name of the engine that the options must have; <see langword="null"/>: any.</summary>
    internal string? Engine { get; init; }

    /// <summary>The decisions of the seed that take effect; <see langword="null"/>: all.</summary>
    internal IReadOnlyList<Decision>? Only { get; init; }

    /// <summary>The timed actions and expectations.</summary>
    internal IReadOnlyList<ScenarioStep> Steps { get; init; } = [];

    /// <summary>The conditions that must never hold during the run.</summary>
    internal IReadOnlyList<ForbiddenCondition> Forbidden { get; init; } = [];

    /// <summary>The servers and their settings. Not used in a swarm.</summary>
    internal ScenarioCluster Cluster { get; init; } = ScenarioCluster.Default;

    /// <summary>Whether the run starts when the cluster is stable, and not when its servers start.</summary>
    internal bool StartsSettled { get; init; }

    /// <summary>The startup delay of a server that a step starts. Only the timing jitter of what-if sets it.</summary>
    internal Duration StartDelay { get; init; }

    /// <summary>
    /// The time at which the cluster is exactly as its lines describe it: at the first event, or at 10 s if that is earlier.
    /// </summary>
    internal Duration DescribedAt => Steps.Select(static step => step.At).Append(Duration.Seconds(10)).Min();

    /// <summary>The request interval in a what-if run, unless the scenario specifies one.</summary>
    internal static Duration DefaultRequestGap => Duration.Milliseconds(200);

    /// <summary>The number of servers at the end of the run.</summary>
    internal int ServerCount => IsSwarm
        ? ClusterShape.Of(Seed, Servers, Zones, Faults, (Calm & SwarmTraits.Zones) != SwarmTraits.None).Servers
        : (Servers ?? 3) + Cluster.Added;

    /// <summary>
    /// Parses a scenario; throws <see cref="FormatException"/> with the line, the value and the rule if there is an error.
    /// </summary>
    public static SimScenario Parse(string text) =>
        TryParse(text, out SimScenario scenario, out string error) ? scenario : throw new FormatException(error);

    /// <summary>Parses a scenario; returns false, with the line, the value and the rule, if there is an error.</summary>
    public static bool TryParse(string text, out SimScenario scenario, out string error)
    {
        bool isValid = TryRead(text, null, out scenario, out ScenarioMistake? mistake);
        error = mistake?.ToString() ?? "";
        return isValid;
    }

    /// <summary>
    /// Parses a scenario, optionally for another cluster than that of the text. Returns false if there is an error.
    /// </summary>
    /// <param name="text">The lines.</param>
    /// <param name="cluster">
    /// A scenario whose servers, zones, versions and settings replace those of the text. Settings that the text names
    /// override them. <see langword="null"/>: the text describes the cluster.
    /// </param>
    /// <param name="scenario">The parsed scenario.</param>
    /// <param name="mistake">The first error; <see langword="null"/> if there is none.</param>
    internal static bool TryRead(string text, SimScenario? cluster, out SimScenario scenario, out ScenarioMistake? mistake)
    {
        ArgumentNullException.ThrowIfNull(text);
        return TryRead(ScenarioLine.LinesOf(text), cluster, out scenario, out mistake);
    }

    /// <summary>Parses the lines of a scenario. It takes no more of them after one that is not of the language.</summary>
    internal static bool TryRead(
        IEnumerable<string> lines, SimScenario? cluster, out SimScenario scenario, out ScenarioMistake? mistake)
    {
        ScenarioParser parser = new(cluster);
        bool isValid = parser.TryRead(lines);
        scenario = parser.Scenario;
        mistake = parser.Error;
        return isValid;
    }

    /// <summary>Runs the scenario. An invariant violation does not throw: it is in the result.</summary>
    /// <inheritdoc cref="World" path="/param"/>
    public SimulationResult Run(TextWriter? trace = null, Func<SimOptions, SimOptions>? adjust = null) =>
        World(trace, adjust).Runner.RunAndClose(Duration);

    /// <summary>Runs the scenario, and records the decisions that take effect.</summary>
    internal SimulationResult Record(DecisionLog decisions, Func<SimOptions, SimOptions>? adjust = null)
    {
        SimWorld world = World(adjust: adjust);
        world.Parts.Filter.Decisions = decisions;
        return world.Runner.RunAndClose(Duration);
    }

    /// <summary>Creates the world, which must then run for <see cref="Duration"/>.</summary>
    /// <exception cref="InvalidOperationException">
    /// The scenario is about another product than RaftSim, or names another engine than the options have.
    /// </exception>
    /// <param name="trace">Receives a trace of all events. Default: no trace.</param>
    /// <param name="adjust">Changes the options of the world, such as its checkers. Default: no change.</param>
    public SimWorld World(TextWriter? trace = null, Func<SimOptions, SimOptions>? adjust = null)
    {
        if (Cluster.Product != Product.RaftSim)
        {
            throw new InvalidOperationException(
                $"product {Cluster.Product.Keyword()}: only RaftSim's servers run in a world; use raftsim what-if");
        }

        SimOptions Adjust(SimOptions options) => RequireEngine(adjust is null ? options : adjust(options));
        SimWorld world = IsSwarm
            ? SwarmWorlds.MakeSwarm(Seed, Servers, Zones, Faults, Calm, Adjust)
            : new SimWorld(Seed, ServerCount, Adjust(Cluster.Options(ServerCount))).WithFaults(Faults)
                .WithWorkload(Workload.None);
        if (RequestGap is { } gap)
        {
            world.WithWorkload(new Workload { Gap = gap });
        }

        if (Planned is { } planned)
        {
            world.WithPlanned(planned);
        }

        if (Only is not null)
        {
            world.WithOnly(Only);
        }

        world.Trace = trace;
        return world.WithRequirements(Requirements).Runner.WithScenario(this);
    }

    /// <summary>Returns the same run with an earlier end. The schedule of the seed stays; later lines are removed.</summary>
    internal SimScenario Truncate(Duration end) => this with
    {
        Duration = end,
        Planned = Planned ?? Duration,
        Steps = [.. Steps.Where(step => step.At <= end)],
    };

    /// <summary>Formats the scenario in the syntax that <see cref="Parse"/> accepts.</summary>
    public override string ToString() => Format(_ => "");

    /// <summary>Formats the scenario, with a comment after each decision.</summary>
    internal string Format(Func<Decision, string> comment)
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        List<string> lines = [string.Create(culture, $"seed {Seed}")];
        string[]? names = IsSwarm ? null : Cluster.ListedNames(ServerCount - Cluster.Added);
        AddIf(names is not null, $"servers {string.Join(' ', names ?? [])}");
        AddIf(names is null && Servers is not null, string.Create(culture, $"servers {Servers}"));
        AddIf(Engine is not null, $"engine {Engine}");
        AddIf(IsSwarm, "swarm");
        AddIf(Zones is not null, string.Create(culture, $"zones {Zones}"));
        lines.AddRange(Cluster.Format(ServerCount - Cluster.Added));
        AddIf(StartsSettled, "settled");
        AddIf(Calm != SwarmTraits.None, $"calm {string.Join(' ', ScenarioParser.NamesOf(Calm))}");
        lines.Add($"faults {Faults}");
        AddIf(RequestGap is not null, RequestGap > Duration.Zero ? $"requests every {RequestGap}" : "requests none");
        lines.Add($"for {Duration}");
        AddIf(Planned is { } planned && planned != Duration, $"planned {Planned}");
        lines.AddRange(Requirements.Select(requirement => $"require {requirement}"));
        lines.AddRange(Forbidden.Select(forbidden => forbidden.Line));
        lines.AddRange(Steps.Select(step => step.ToString()));
        AddIf(Only is { Count: 0 }, "only nothing");
        foreach (Decision decision in Only ?? [])
        {
            string remark = comment(decision);
            lines.Add($"only {decision}{(remark.Length == 0 ? "" : "  # ")}{remark}");
        }

        return string.Join('\n', lines) + "\n";

        void AddIf(bool condition, string line)
        {
            if (condition)
            {
                lines.Add(line);
            }
        }
    }

    // The library cannot choose an engine by its name, because that engine's package may be absent.
    private SimOptions RequireEngine(SimOptions options) =>
        Engine is null || string.Equals(Engine, options.Engine?.Name, StringComparison.Ordinal)
            ? options
            : throw new InvalidOperationException(
                $"engine {Engine}: the options have the engine {options.Engine}: set SimOptions.Engine in the argument 'adjust'");
}
