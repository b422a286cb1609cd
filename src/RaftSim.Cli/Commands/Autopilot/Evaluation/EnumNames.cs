namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>Maps between the string names and the values of an enum.</summary>
/// <typeparam name="T">The enumeration.</typeparam>
internal sealed class EnumNames<T>(params (string Word, T Value)[] names)
    where T : struct, Enum
{
    /// <summary>How names are compared; case-sensitive by default.</summary>
    public StringComparison Comparison { get; init; } = StringComparison.Ordinal;

    /// <summary>Parses a name; returns the zero value if it is missing or empty.</summary>
    public T Read(JsonInput input)
    {
        string text = input.AsString();
        if (text.Length == 0)
        {
            return default;
        }

        foreach ((string name, T value) in names)
        {
            if (string.Equals(name, text, Comparison))
            {
                return value;
            }
        }

        string others = string.Join(", ", names.SkipLast(1).Select(pair => pair.Word));
        throw input.Invalid($"must be {others} or {names[^1].Word}");
    }

    /// <summary>Returns the name of a value, or an empty string if it has none.</summary>
    public string NameOf(T value) => names.FirstOrDefault(pair => pair.Value.Equals(value)).Word ?? "";
}
