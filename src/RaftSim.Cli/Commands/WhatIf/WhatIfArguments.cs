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
/// <param name="Question">The file or example; null for none.</param>
/// <param name="Given">The options in their order, each with its value. A flag has no value.</param>
internal sealed record WhatIfArguments(string? Question, IReadOnlyList<(string Option, string? Value)> Given)
{
    /// <summary>Captures a parsed command line, without the options that only select the output destination.</summary>
    public static WhatIfArguments Of(ParseResult parsed) => new WhatIfArguments(
        parsed.GetValue(WhatIfOptions.Question),
        [
            .. parsed.CommandResult.Children.OfType<OptionResult>().Where(static result => !result.Implicit)
                .SelectMany(static result => result.Tokens.Select(static token => (string?)token.Value).DefaultIfEmpty()
                    .Select(value => (result.Option.Name, value))),
        ]).Without(WhatIfOptions.Json, WhatIfOptions.Html, WhatIfOptions.Save);

    /// <summary>Returns the value of an option; null if it is not given.</summary>
    public string? ValueOf(Option option) => ValuesOf(option).LastOrDefault();

    /// <summary>Returns the values of an option that can be repeated.</summary>
    public IEnumerable<string> ValuesOf(Option option) =>
        Given.Where(given => Is(given.Option, option)).Select(static given => given.Value ?? bool.TrueString);

    /// <summary>Returns whether a flag is on.</summary>
    public bool Has(Option<bool> flag) => bool.TryParse(ValueOf(flag), out bool isOn) && isOn;

    /// <summary>Returns the command line with a flag, or with another value of an option.</summary>
    public WhatIfArguments With(Option option, string? value = null) =>
        this with { Given = [.. Without(option).Given, (option.Name, value)] };

    /// <summary>Returns the command line with another value of one timing setting.</summary>
    public WhatIfArguments WithTiming(string name, string value) => this with
    {
        Given =
        [
            .. Given.Where(given => !Is(given.Option, WhatIfOptions.Timing)
                || !given.Value!.StartsWith($"{name}=", StringComparison.OrdinalIgnoreCase)),
            (WhatIfOptions.Timing.Name, $"{name}={value}"),
        ],
    };

    /// <summary>Returns the command line without some options.</summary>
    public WhatIfArguments Without(params Option[] options) =>
        this with { Given = [.. Given.Where(given => !Array.Exists(options, option => Is(given.Option, option)))] };

    /// <summary>Returns the command for a shell, without secrets.</summary>
    public override string ToString()
    {
        IEnumerable<string?> options = Given.SelectMany(static given => (string?[])[given.Option, Masked(given)]);
        string?[] words = ["what-if", Question is ['-' or '@', ..] ? $"./{Question}" : Question, .. options];
        return ThisProgram.With(string.Join(' ', words.OfType<string>().Select(ThisProgram.Quote)));
    }

    private static string? Masked((string Option, string? Value) given) => given switch
    {
        (ApiOptions.TokenOption, _) => Output.Secrets.Mask,
        (_, { } address) when Is(given.Option, WhatIfOptions.From) => ApiAddress.Masked(address),
        _ => given.Value,
    };

    private static bool Is(string name, Option option) => string.Equals(name, option.Name, StringComparison.Ordinal);
}
