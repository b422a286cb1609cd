namespace RaftSim;

/// <summary>
/// Collects validation errors for a set of options. Each error is one line with the setting, its value and the rule.
/// </summary>
internal sealed class SettingProblems
{
    private readonly List<(string Name, string Line)> _found = [];

    /// <summary>The errors, in the order of the checks.</summary>
    public IReadOnlyList<string> Lines => [.. _found.Select(problem => problem.Line)];

    /// <summary>Adds an error unless the rule holds. A string value is quoted.</summary>
    public void Check(bool holds, string name, object? value, string rule)
    {
        if (!holds)
        {
            string shown = value switch
            {
                null => "null",
                string text => $"\"{text}\"",
                _ => $"{value}",
            };
            _found.Add((name, $"{name} {shown}: {rule}"));
        }
    }

    /// <summary>Adds an error unless the duration is positive.</summary>
    public void CheckPositive(Duration value, string name) => Check(value > Duration.Zero, name, value, "must be positive");

    /// <summary>Throws <see cref="ArgumentException"/> for the first error, if any.</summary>
    public void Throw()
    {
        if (_found is [(string name, string line), ..])
        {
            throw new ArgumentException(line, name);
        }
    }
}
