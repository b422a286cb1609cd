using System.CommandLine;
using System.CommandLine.Parsing;
using RaftSim.Cli.Api;
using RaftSim.Cli.Processes;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>
/// A what-if command line. Remedies and check-up rows are also represented and run only as such command lines, so a printed
/// command reproduces exactly what was run.
/// </summary>
/// <param name="ScenarioSource">The file or example; null for none.</param>
/// <param name="Options">The options in their order, each with its value. A flag has no value.</param>
internal sealed record WhatIfArguments(string? ScenarioSource, IReadOnlyList<(string Option, string? Value)> Options)
{
    /// <summary>Captures a parsed command line, without the options that only select the output destination.</summary>
    public static WhatIfArguments Of(ParseResult parsed)
    {
        IEnumerable<(string, string?)> options =
            from result in parsed.CommandResult.Children.OfType<OptionResult>()
            where !result.Implicit
            from token in result.Tokens.DefaultIfEmpty()
            select (result.Option.Name, token?.Value);
        return new WhatIfArguments(parsed.GetValue(WhatIfOptions.ScenarioSource), [.. options])
            .Without(WhatIfOptions.Json, WhatIfOptions.Html, WhatIfOptions.Save);
    }

    /// <summary>Returns the value of an option; null if it is not given.</summary>
    public string? ValueOf(Option option) => ValuesOf(option).LastOrDefault();

    /// <summary>Returns the values of an option that can be repeated.</summary>
    public IEnumerable<string> ValuesOf(Option option) =>
        Options.Where(entry => Is(entry.Option, option)).Select(static entry => entry.Value ?? bool.TrueString);

    /// <summary>Returns whether a flag is on.</summary>
    public bool Has(Option<bool> flag) => bool.TryParse(ValueOf(flag), out bool isOn) && isOn;

    /// <summary>Returns the command line with a flag, or with another value of an option.</summary>
    public WhatIfArguments With(Option option, string? value = null) =>
        this with { Options = [.. Without(option).Options, (option.Name, value)] };

    /// <summary>Returns the command line with another value of one timing setting.</summary>
    public WhatIfArguments WithTiming(string name, string value) => this with
    {
        Options =
        [
            .. Options.Where(entry => !Is(entry.Option, WhatIfOptions.Timing)
                || !entry.Value!.StartsWith($"{name}=", StringComparison.OrdinalIgnoreCase)),
            (WhatIfOptions.Timing.Name, $"{name}={value}"),
        ],
    };

    /// <summary>Returns the command line without some options.</summary>
    public WhatIfArguments Without(params Option[] options) =>
        this with { Options = [.. Options.Where(entry => !Array.Exists(options, option => Is(entry.Option, option)))] };

    /// <summary>Returns the command for a shell, without secrets.</summary>
    public override string ToString()
    {
        IEnumerable<string?> options = Options.SelectMany(static entry => (string?[])[entry.Option, Masked(entry)]);
        string?[] words = ["what-if", ScenarioSource is ['-' or '@', ..] ? $"./{ScenarioSource}" : ScenarioSource, .. options];
        return ProgramInfo.CommandLineFor(string.Join(' ', words.OfType<string>().Select(ProgramInfo.Quote)));
    }

    private static string? Masked((string Option, string? Value) entry) => entry switch
    {
        (ApiOptions.TokenOption, _) => Output.Secrets.Mask,
        (_, { } address) when Is(entry.Option, WhatIfOptions.From) => ApiAddress.Masked(address),
        _ => entry.Value,
    };

    private static bool Is(string name, Option option) => string.Equals(name, option.Name, StringComparison.Ordinal);
}
