namespace RaftSim.WhatIf.Advisor;

/// <summary>
/// A what-if command line. Remedies and check-up rows are also represented and run only as such command lines, so a printed
/// command reproduces exactly what was run.
/// </summary>
/// <param name="ScenarioSource">The file or example; null for none.</param>
/// <param name="Options">The options in their order, each with its value. A flag has no value.</param>
internal sealed record WhatIfArguments(string? ScenarioSource, IReadOnlyList<(string Option, string? Value)> Options)
{
    /// <summary>Returns the value of an option; null if it is not given.</summary>
    public string? ValueOf(string option) => ValuesOf(option).LastOrDefault();

    /// <summary>Returns the values of an option that can be repeated.</summary>
    public IEnumerable<string> ValuesOf(string option) =>
        Options.Where(entry => Is(entry.Option, option)).Select(static entry => entry.Value ?? bool.TrueString);

    /// <summary>Returns whether a flag is on.</summary>
    public bool Has(string flag) => bool.TryParse(ValueOf(flag), out bool isOn) && isOn;

    /// <summary>Returns the command line with a flag, or with another value of an option.</summary>
    public WhatIfArguments With(string option, string? value = null) =>
        this with { Options = [.. Without(option).Options, (option, value)] };

    /// <summary>Returns the command line with another value of one timing setting.</summary>
    public WhatIfArguments WithTiming(string name, string value) => this with
    {
        Options =
        [
            .. Options.Where(entry => !Is(entry.Option, OptionNames.Timing)
                || !entry.Value!.StartsWith($"{name}=", StringComparison.OrdinalIgnoreCase)),
            (OptionNames.Timing, $"{name}={value}"),
        ],
    };

    /// <summary>Returns the command line without some options.</summary>
    public WhatIfArguments Without(params string[] options) =>
        this with { Options = [.. Options.Where(entry => !Array.Exists(options, option => Is(entry.Option, option)))] };

    private static bool Is(string name, string option) => string.Equals(name, option, StringComparison.Ordinal);
}
