namespace RaftSim.Simulation.Scenarios;

/// <summary>A parse error: the rule that a line of a scenario violates.</summary>
/// <param name="Rule">The rule, worded as the end of a message that starts with the value.</param>
/// <param name="Token">The invalid token, as it was passed to the parser. Null means the first token of the line.</param>
/// <param name="Choices">The valid tokens; null if there are too many to list.</param>
internal sealed record LineError(string Rule, string? Token = null, IReadOnlyList<string>? Choices = null)
{
    /// <summary>Converts a rule to an error that names no specific token. Null stays null.</summary>
    public static implicit operator LineError?(string? rule) => rule is null ? null : new(rule);
}
