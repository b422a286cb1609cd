using System.CommandLine;
using System.Globalization;
using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Advisor;

/// <summary>A question that is ready to run.</summary>
/// <param name="Arguments">The command line that asks it.</param>
/// <param name="Title">The question in a line.</param>
/// <param name="Scenario">What is run.</param>
internal sealed record AskedQuestion(WhatIfArguments Arguments, string Title, SimScenario Scenario)
{
    /// <summary>The product that is simulated.</summary>
    public Product Product => Scenario.Cluster.Product;

    /// <summary>The number of servers at the start.</summary>
    public int Founders => Scenario.ServerCount - Scenario.Cluster.Added;

    /// <summary>Those of them that are up and may vote.</summary>
    public int[] Living =>
        [.. Enumerable.Range(0, Founders).Where(server => Scenario.Cluster.At(server) is { IsDead: false, Votes: true })];

    /// <summary>The zones of these servers, sorted by name.</summary>
    public string[] Zones =>
        [.. Scenario.Cluster.ZonesOf(Founders).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

    /// <summary>The timed lines, in order of time.</summary>
    public IEnumerable<TimedLine> Lines => Scenario.Steps.Select(static step => new TimedLine(step.At, step.Text));

    /// <summary>Whether anything is done or expected at some time.</summary>
    public bool HasEvents => Scenario.Steps.Count > 0 || Scenario.Faults.ToString() is not "none";

    /// <summary>Returns the command that shows one run.</summary>
    public WhatIfArguments Replay(ulong seed) =>
        Arguments.Without(WhatIfOptions.Seeds).With(WhatIfOptions.Seed, seed.ToString(CultureInfo.InvariantCulture));

    /// <summary>Returns the question as an option changes it.</summary>
    /// <param name="option">The option, for an error.</param>
    /// <param name="change">The change in words, for the title.</param>
    /// <param name="frame">Everything except the timed lines.</param>
    /// <param name="lines">The timed lines.</param>
    public AskedQuestion Changed(Option option, string change, SimScenario frame, IEnumerable<TimedLine> lines)
    {
        string text = $"{frame with { Steps = [] }}{string.Join('\n', lines)}";
        string given = option is Option<bool> ? option.Name : $"{option.Name} {Arguments.ValueOf(option)}";
        return SimScenario.TryRead(text, null, out SimScenario changed, out ScenarioMistake? mistake)
            ? this with { Title = WhatIfQuestion.Join(Title, change), Scenario = changed }
            : throw new UsageException($"{given}: {mistake!.Text}: {mistake.Rule}");
    }
}
