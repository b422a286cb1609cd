namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>Maps words to the values of an enumeration.</summary>
/// <typeparam name="T">The enumeration.</typeparam>
internal sealed class Words<T>(params (string Word, T Value)[] words)
    where T : struct, Enum
{
    /// <summary>How words are compared; by default, upper and lower case differ.</summary>
    public StringComparison Comparison { get; init; } = StringComparison.Ordinal;

    /// <summary>Reads the value of a word; returns the zero value if the word is missing.</summary>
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

    /// <summary>Returns the word of a value, or an empty text if it has none.</summary>
    public string Of(T value) => words.FirstOrDefault(pair => pair.Value.Equals(value)).Word ?? "";
}
