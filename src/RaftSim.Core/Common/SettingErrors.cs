namespace RaftSim;

/// <summary>
/// Collects validation errors for a set of options. Each error is one line with the setting, its value and the rule.
/// </summary>
internal sealed class SettingErrors
{
    private readonly List<(string Name, string Line)> _errors = [];

    /// <summary>The errors, in the order of the checks.</summary>
    public IReadOnlyList<string> Messages => [.. _errors.Select(error => error.Line)];

    /// <summary>Adds an error unless the rule holds. A string value is quoted.</summary>
    public void Check(bool isValid, string name, object? value, string rule)
    {
        if (!isValid)
        {
            string formatted = value switch
            {
                null => "null",
                string text => $"\"{text}\"",
                _ => $"{value}",
            };
            _errors.Add((name, $"{name} {formatted}: {rule}"));
        }
    }

    /// <summary>Throws <see cref="ArgumentException"/> for the first error, if any.</summary>
    public void ThrowIfAny()
    {
        if (_errors is [(string name, string line), ..])
        {
            throw new ArgumentException(line, name);
        }
    }
}
