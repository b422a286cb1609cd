using System.CommandLine;
using System.CommandLine.Parsing;
using RaftSim.Cli.Api;
using RaftSim.Cli.Processes;
using RaftSim.Client;
using RaftSim.WhatIf.Advisor;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Converts between a command line and its <see cref="WhatIfArguments"/>.</summary>
internal static class WhatIfCommandLine
{
    /// <summary>Captures a parsed command line, without the options that only select the output destination.</summary>
    public static WhatIfArguments ArgumentsOf(ParseResult parsed)
    {
        IEnumerable<(string, string?)> options =
            from result in parsed.CommandResult.Children.OfType<OptionResult>()
            where !result.Implicit
            from token in result.Tokens.DefaultIfEmpty()
            select (result.Option.Name, token?.Value);
        return new WhatIfArguments(parsed.GetValue(WhatIfOptions.ScenarioSource), [.. options])
            .Without(WhatIfOptions.Json.Name, WhatIfOptions.Html.Name, WhatIfOptions.Save.Name);
    }

    /// <summary>Returns the command for a shell, without secrets.</summary>
    public static string ToCommand(this WhatIfArguments arguments)
    {
        IEnumerable<string?> options = arguments.Options.SelectMany(static entry => (string?[])[entry.Option, Masked(entry)]);
        string? source = arguments.ScenarioSource;
        string?[] words = ["what-if", source is ['-' or '@', ..] ? $"./{source}" : source, .. options];
        return ProgramInfo.CommandLineFor(string.Join(' ', words.OfType<string>().Select(ProgramInfo.Quote)));
    }

    private static string? Masked((string Option, string? Value) entry) => entry switch
    {
        (ApiOptions.TokenOption, _) => Output.Secrets.Mask,
        (OptionNames.From, { } address) => ApiAddress.Masked(address),
        _ => entry.Value,
    };
}
