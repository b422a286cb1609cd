using System.Globalization;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Advisor;

/// <summary>A parsed what-if scenario that is ready to run.</summary>
/// <param name="Arguments">The command line that defines it.</param>
/// <param name="Title">A one-line description.</param>
/// <param name="Scenario">The scenario to simulate.</param>
/// <param name="Seeds">The seeds to run.</param>
internal sealed record WhatIfScenario(WhatIfArguments Arguments, string Title, SimScenario Scenario, ulong[] Seeds)
{
    /// <summary>The time of the first event that an option causes.</summary>
    public static Duration FirstEventTime { get; } = Duration.Seconds(10);

    /// <summary>The product that is simulated.</summary>
    public Product Product => Scenario.Cluster.Product;

    /// <summary>The number of initial servers.</summary>
    public int InitialSize => Scenario.ServerCount - Scenario.Cluster.Added;

    /// <summary>The indexes of the initial servers that are up and may vote.</summary>
    public int[] LiveVoters =>
        [.. Enumerable.Range(0, InitialSize).Where(server => Scenario.Cluster.At(server) is { IsDead: false, IsVoter: true })];

    /// <summary>Whether the steps name no server, so that servers with the same description are interchangeable.</summary>
    public bool IsSymmetric { get; init; }

    /// <summary>The followers that may vote, without those that are interchangeable with an earlier one.</summary>
    public IEnumerable<int> DistinctFollowers => LiveVoters.Where(one => one != Scenario.Cluster.Leader).DistinctBy(server =>
        (IsSymmetric ? 0 : server, Scenario.Cluster.ZoneOf(server, InitialSize), Scenario.Cluster.At(server) with { Name = "" }));

    /// <summary>The zones of the initial servers, sorted by name.</summary>
    public string[] Zones =>
        [.. Scenario.Cluster.ZonesOf(InitialSize).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

    /// <summary>The timed lines, in order of time.</summary>
    public IEnumerable<TimedLine> Lines => Scenario.Steps.Select(static step => new TimedLine(step.At, step.Text));

    /// <summary>Whether the scenario has any timed steps or faults.</summary>
    public bool HasEvents => Scenario.Steps.Count > 0 || Scenario.Faults.ToString() is not "none";

    /// <summary>Returns the seeds for what-if's auxiliary runs, which are independent of the command line.</summary>
    public static ulong[] AuxiliarySeeds(int count = 100) =>
        [.. Enumerable.Range(1_000_001, count).Select(static seed => (ulong)seed)];

    /// <summary>Joins two parts of a title, either of which may be empty.</summary>
    public static string JoinTitles(string title, string more) =>
        title.Length == 0 || more.Length == 0 ? title + more : $"{title.TrimEnd('.')}; {more}";

    /// <summary>Returns the command that replays one seed.</summary>
    public WhatIfArguments Replay(ulong seed) =>
        Arguments.Without(OptionNames.Seeds).With(OptionNames.Seed, seed.ToString(CultureInfo.InvariantCulture));

    /// <summary>Returns the scenario as modified by an option.</summary>
    /// <param name="option">The option, for error messages.</param>
    /// <param name="change">A description of the change, for the title.</param>
    /// <param name="template">Everything except the timed lines.</param>
    /// <param name="lines">The timed lines.</param>
    public WhatIfScenario Modify(string option, string change, SimScenario template, IEnumerable<TimedLine> lines)
    {
        string text = $"{template with { Steps = [] }}{string.Join('\n', lines)}";
        string source = option is OptionNames.RemoveDead or OptionNames.CheckUp
            ? option
            : $"{option} {Arguments.ValueOf(option)}";
        return SimScenario.TryRead(text, null, out SimScenario changed, out ScenarioMistake? error)
            ? this with { Title = JoinTitles(Title, change), Scenario = changed }
            : throw new WhatIfException($"{source}: {error!.Text}: {error.Rule}");
    }
}
