namespace RaftSim.Cli;

/// <summary>A value that the user has given.</summary>
/// <param name="Source">The option or variable that has it, which an error names.</param>
/// <param name="Value">The value.</param>
internal sealed record GivenValue(string Source, string Value);
