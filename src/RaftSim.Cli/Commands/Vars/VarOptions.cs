using System.CommandLine;
using System.Globalization;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Vars;

/// <summary>The options and arguments of one <c>var</c> invocation. An invalid value causes an error that names it.</summary>
internal sealed class VarOptions(ParseResult parsed, Terminal terminal)
{
    /// <summary>All arguments that are not options.</summary>
    public string[] Arguments => [.. parsed.CommandResult.Command.Arguments
        .SelectMany(argument => parsed.GetResult(argument)?.Tokens ?? []).Select(static token => token.Value)];

    /// <summary>The path, for a command that has no other argument.</summary>
    public string Path => VarData.NormalizePath(Arguments[0]);

    /// <summary>The index of <c>-check-index</c>.</summary>
    public ulong? CheckIndex => Number("check-index", ulong.MaxValue);

    /// <summary>Creates an option with a fixed set of values.</summary>
    public static Option<string?> Choice(string name, string description, params string[] choices)
    {
        Option<string?> option = ApiOptions.Value(name, string.Join('|', choices), description);
        option.CompletionSources.Add(choices);
        return option;
    }

    /// <summary>Creates a hidden placeholder for an unsupported Nomad option, so that the error can name it.</summary>
    public static Option<string?> Unsupported(string name) => new("--" + name) { Hidden = true };

    /// <summary>Rejects unsupported Nomad options, and a wildcard namespace outside <c>var list</c>.</summary>
    public void Validate()
    {
        if (Text("template") is not null || Text("out") is "go-template")
        {
            throw new UsageException("-template, -out go-template: templates are not supported; -out json prints all the data");
        }

        if (Text("filter") is { } filter)
        {
            throw new UsageException($"-filter \"{filter}\": filters are not supported; give a prefix, or filter -out json");
        }

        if (Text("namespace") is "*" && parsed.CommandResult.Command.Name is not "list")
        {
            throw new UsageException("-namespace \"*\": only var list takes the wildcard");
        }
    }

    /// <summary>Returns the value of an option; <see langword="null"/> if it is missing or empty.</summary>
    public string? Text(string name) =>
        Find(name) is Option<string?> option && parsed.GetValue(option) is { Length: > 0 } value ? value : null;

    /// <summary>Returns a flag.</summary>
    public bool Flag(string name) => Find(name) is Option<bool> option && parsed.GetValue(option);

    /// <summary>Returns the value of an option that <see cref="Choice"/> has created.</summary>
    public string? ChoiceValue(string name)
    {
        string? choice = Text(name);
        string[]? choices = Find(name)?.HelpName?.Split('|');
        if (choices is not null && choice is not null && !choices.Contains(choice, StringComparer.Ordinal))
        {
            throw new UsageException($"-{name} \"{choice}\": must be {string.Join(", ", choices[..^1])} or {choices[^1]}");
        }

        return choice;
    }

    /// <summary>Returns the output format. Redirected output defaults to JSON.</summary>
    public string Format(string onTerminal) => ChoiceValue("out") ?? (terminal.Display is null ? "json" : onTerminal);

    /// <summary>Returns the value of a non-negative integer option.</summary>
    public ulong? Number(string name, ulong max) => Text(name) switch
    {
        null => null,
        string text when ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)
            && number <= max => number,
        string text => throw new UsageException($"-{name} \"{text}\": must be a whole number from 0 to {max}"),
    };

    /// <summary>Parses a duration from the option, or from the fallback string if the option is missing.</summary>
    public Duration? DurationOf(string name, string? fallback = null) => (Text(name) ?? fallback) switch
    {
        null or "" => null,
        string text when Duration.TryParse(text, out Duration span, out _) && span >= Duration.Zero =>
            span.ToTimeSpan() == TimeSpan.Zero ? null : span,
        string text => throw new UsageException($"-{name} \"{text}\": must be a positive duration such as 15s or 2m"),
    };

    /// <summary>Returns a reader of specifications and items.</summary>
    public VarInput Input() => new(terminal, ChoiceValue("in"), Text("namespace"));

    /// <summary>Creates a client that sends every request to the namespace of a variable, if that has one.</summary>
    public ClusterClient ClientFor(VarData variable)
    {
        ClusterClientOptions options = ApiOptions.Read(parsed, terminal);
        if (variable.Namespace is { Length: > 0 } name)
        {
            options.Namespace = name;
        }

        return new(options);
    }

    /// <summary>Prints a line to standard error if <c>-verbose</c> is set.</summary>
    public void LogVerbose(string line)
    {
        if (Flag("verbose"))
        {
            terminal.Error.WriteOneLine(line);
        }
    }

    private Option? Find(string name) => parsed.CommandResult.Command.Options
        .FirstOrDefault(option => string.Equals(option.Name, "--" + name, StringComparison.Ordinal));
}
