namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>Maps between the string names and the values of an enum.</summary>
/// <typeparam name="T">The enumeration.</typeparam>
internal sealed class Words<T>(params (string Word, T Value)[] words)
    where T : struct, Enum
{
    /// <summary>How names are compared; case-sensitive by default.</summary>
    public StringComparison Comparison { get; init; } = StringComparison.Ordinal;

    /// <summary>Parses a name; returns the zero value if it is missing or empty.</summary>
    public T Read(Given given)
    {
        string text = given.Text();
        if (text.Length == 0)
        {
            return default;
        }

        foreach ((string word, T value) in words)
        {
            if (string.Equals(word, text, Comparison))
            {
                return value;
            }
        }

        string others = string.Join(", ", words.SkipLast(1).Select(pair => pair.Word));
        throw given.Wrong($"must be {others} or {words[^1].Word}");
    }

    /// <summary>Returns the name of a value, or an empty string if it has none.</summary>
    public string Of(T value) => words.FirstOrDefault(pair => pair.Value.Equals(value)).Word ?? "";
}
