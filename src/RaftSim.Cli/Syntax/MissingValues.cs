using System.CommandLine;

namespace RaftSim.Cli.Syntax;

/// <summary>
/// Finds an option whose value is missing before the next option, as after <c>--data-dir $UNSET</c>. The parser would take that
/// next option for the value.
/// </summary>
internal static class MissingValues
{
    /// <summary>Describes the first such option of a command; <see langword="null"/> if there is none.</summary>
    public static string? Find(IReadOnlyList<string> args, ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        string[] words =
            [.. VarArguments.Reorder(parsed.RootCommandResult.Command, args).TakeWhile(static arg => arg is not "--")];
        return (
            from pair in words.Zip(words.Skip(1))
            where IsOption(command, pair.Second)
            from option in command.Options
            where option is { Hidden: false, Arity.MinimumNumberOfValues: > 0 } && IsNameOf(option, pair.First)
            select $"{option.Name}: needs a value, but {pair.Second.Split('=')[0]} follows it; {ParseErrors.PathOf(command)} "
                + $"--help shows the usage. If that is the value, write {option.Name}=VALUE").FirstOrDefault();
    }

    /// <summary>
    /// Whether a word is an option of the command, or has the form of a long option. Other values may begin with a dash, as a
    /// random secret can.
    /// </summary>
    public static bool IsOption(Command command, string word) => word.Split('=')[0] switch
    {
        "-h" or "-?" or "-help" => true,
        ['-', '-', >= 'a' and <= 'z', .. var rest] => rest.All(static one => one is '-' or (>= 'a' and <= 'z')),
        var name => command.Options.Any(option => IsNameOf(option, name)),
    };

    private static bool IsNameOf(Option option, string word) => word.StartsWith('-')
        && option.Aliases.Append(option.Name).Select(static name => name.TrimStart('-'))
            .Contains(word.TrimStart('-'), StringComparer.Ordinal);
}
