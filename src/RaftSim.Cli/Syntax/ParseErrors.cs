using System.CommandLine;
using System.CommandLine.Parsing;
using Fastenshtein;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Cli.Settings;

namespace RaftSim.Cli.Syntax;

/// <summary>Describes a command-line parse error in one line, with a "did you mean" suggestion.</summary>
internal static class ParseErrors
{
    /// <summary>Whether a command line has errors. Missing arguments are not errors when help is requested.</summary>
    public static bool HasErrors(ParseResult parsed) => UnknownToken(parsed) is not null
        || parsed.Errors.Any(error => parsed.Action is not GroupedHelp || !IsMissingArgument(error));

    /// <summary>Returns the explanation, without a full stop.</summary>
    public static string Explain(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        string help = $"{PathOf(command)} --help shows the usage";
        if (UnknownToken(parsed) is not { } unknown)
        {
            return parsed.Errors[0].SymbolResult is OptionResult { Tokens.Count: 0 } option
                ? $"{option.Option.Name}: needs a value; {help}"
                : $"{parsed.Errors[0].Message.TrimEnd('.')}; {help}";
        }

        if (unknown.Split('=')[0].TrimStart('-') is "t" && command.Options.Any(static option => option.Name is "--json"))
        {
            return $"\"{unknown}\": templates are not supported; --json prints all the data";
        }

        string? suggestion = Suggest(unknown, command);
        string name = unknown.Split('=')[0];
        bool hasToken = name.Length < unknown.Length && Suggest(name, [ApiOptions.TokenOption]) is not null;
        string redacted = hasToken ? $"{name}={Secrets.Mask}" : unknown;
        return $"\"{redacted}\": no such command or option; " + (suggestion is null ? help : $"did you mean \"{suggestion}\"?");
    }

    /// <summary>Returns a command as users type it.</summary>
    public static string PathOf(Command command) => command.Parents.OfType<Command>().FirstOrDefault() is { } parent
        ? $"{PathOf(parent)} {command.Name}"
        : "raftsim";

    /// <summary>
    /// Finds the name that is most similar to a misspelt one; returns <see langword="null"/> if none is similar.
    /// </summary>
    public static string? Suggest(string typed, IEnumerable<string> names)
    {
        string word = typed.TrimStart('-');
        return names.Select(name => (Name: name, Distance: Distance(word, name.TrimStart('-'))))
            .Where(static name => name.Distance <= 1 + (name.Name.TrimStart('-').Length / 5))
            .OrderBy(static name => name.Distance).ThenBy(static name => name.Name, StringComparer.Ordinal)
            .Select(static name => name.Name)
            .FirstOrDefault();
    }

    /// <summary>Finds a similar subcommand, or else a command of this name that belongs to another one.</summary>
    public static string? SuggestCommand(string typed, Command command) => Suggest(typed, command.Subcommands.Select(NameOf))
        ?? Descendants(RootOf(command)).Where(other => string.Equals(other.Name, typed, StringComparison.Ordinal))
            .Select(PathOf).FirstOrDefault();

    private static bool IsMissingArgument(ParseError error) =>
        error.SymbolResult is ArgumentResult { Tokens.Count: 0, Parent: CommandResult };

    // The parser accepts an unknown option as a positional argument if the command takes any. After -- it really is one.
    private static string? UnknownToken(ParseResult parsed)
    {
        IEnumerable<Token> arguments =
            parsed.CommandResult.Children.OfType<ArgumentResult>().SelectMany(static one => one.Tokens);
        string? unknownOption = parsed.Tokens.TakeWhile(static token => token.Type != TokenType.DoubleDash).Intersect(arguments)
            .Select(static token => token.Value).FirstOrDefault(static word => word is ['-', _, ..]);
        return unknownOption ?? (parsed.Errors.Count > 0 && parsed.UnmatchedTokens is [string first, ..] ? first : null);
    }

    private static string? Suggest(string typed, Command command)
    {
        IEnumerable<string> options = command.Options.Where(static option => !option.Hidden).Select(NameOf).Append("--help");
        if (typed.StartsWith('-'))
        {
            string flag = typed.Split('=')[0];
            return KnownSettings.FindByLibraryName(flag) is { } meant && options.Contains(meant.Option, StringComparer.Ordinal)
                ? meant.Option
                : Suggest(flag, options);
        }

        // The user may have typed an option without its dashes.
        return options.FirstOrDefault(name => string.Equals(name, "--" + typed, StringComparison.Ordinal))
            ?? SuggestCommand(typed, command);
    }

    // A prefix of the name, or one of its hyphen-separated words, is a closer match than a misspelling.
    private static int Distance(string typed, string name)
    {
        bool isPart = typed.Length > 1
            && (name.StartsWith(typed, StringComparison.Ordinal) || name.Split('-').Contains(typed, StringComparer.Ordinal));

        // A transposition counts as one edit, not two.
        bool isTransposed = typed.Length == name.Length && typed.Length > 3 && typed.Order().SequenceEqual(name.Order());
        int distance = Levenshtein.Distance(typed, name);
        return isPart || (isTransposed && distance == 2) ? 1 : distance;
    }

    private static string NameOf(Symbol symbol) => symbol.Name;

    private static Command RootOf(Command command) =>
        command.Parents.OfType<Command>().FirstOrDefault() is { } parent ? RootOf(parent) : command;

    private static IEnumerable<Command> Descendants(Command command) =>
        command.Subcommands.SelectMany(static sub => Descendants(sub).Prepend(sub));
}
