using System.Globalization;

namespace RaftSim.Simulation.Scenarios;

/// <summary>The first parse error in a scenario.</summary>
/// <param name="Line">The number of the line, starting at 1.</param>
/// <param name="Column">The column at which the invalid word starts, counted from 1.</param>
/// <param name="Text">The text of the line, without comment and extra spaces.</param>
/// <param name="Rule">The violated rule.</param>
internal sealed record ScenarioMistake(int Line, int Column, string Text, string Rule)
{
    /// <summary>The invalid word.</summary>
    public string Word { get; init; } = "";

    /// <summary>The valid words, from which a suggestion is made; empty if any text is allowed.</summary>
    public IReadOnlyList<string> Choices { get; init; } = [];

    /// <summary>The location (line and column), formatted as the prefix of an error message.</summary>
    public string Place => string.Create(CultureInfo.InvariantCulture, $"line {Line}, column {Column}");

    /// <summary>Returns one line with the location, the value and the rule.</summary>
    public override string ToString() => $"{Place}: {Text}: {Rule}";
}
