using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Advisor;

/// <summary>A timed line of a scenario, in editable form.</summary>
/// <param name="At">Its time.</param>
/// <param name="Text">The line after the time.</param>
internal sealed record TimedLine(Duration At, string Text)
{
    /// <summary>The tokens of the line, with keywords in lower case.</summary>
    public string[] Tokens => Tokenize(Text);

    /// <summary>The first token.</summary>
    public string Verb => Tokens[0];

    /// <summary>Whether it is an action rather than an expectation.</summary>
    public bool IsAction => !Has(VerbTraits.Expectation);

    /// <summary>Whether it takes servers out of service.</summary>
    public bool IsOutage => Has(VerbTraits.Outage);

    /// <summary>Returns whether its verb has a trait.</summary>
    public bool Has(VerbTraits trait) => VerbTable.TraitsOf(Verb).HasFlag(trait);

    /// <summary>Keeps sums of times from overflowing. A time that is too long for the parser stays too long.</summary>
    public static Duration Clamp(Duration time) => new(Math.Clamp(time.Nanos, 0, SimWorld.DurationMax.Nanos * 2));

    /// <summary>Tokenizes any line of the scenario language.</summary>
    public static string[] Tokenize(string text) => ScenarioLine.ReadAll([text]).First().Words;

    /// <summary>Returns the line as the parser accepts it.</summary>
    public override string ToString() => $"at {At} {Text}";
}
