using System.CommandLine;
using RaftSim.Cli.Commands.Vars;

namespace RaftSim.Cli.Syntax;

/// <summary>
/// Shields the arguments of <c>raftsim var</c> from the parser, which would expand <c>@FILE</c> as a response file and consume
/// the options of the command that <c>var lock</c> runs.
/// </summary>
internal static class VarArguments
{
    /// <summary>Returns the options, one token each, then <c>--</c> and the arguments. Other commands are unchanged.</summary>
    public static IReadOnlyList<string> Reorder(Command root, IReadOnlyList<string> args)
    {
        if (args is not [VarCommand.Name, string name, ..]
            || Subcommand(Subcommand(root, VarCommand.Name), name) is not { } command)
        {
            return args;
        }

        List<string> options = [];
        List<string> arguments = [];
        Queue<string> rest = new(args.Skip(2));
        while (rest.TryDequeue(out string? word) && word is not "--")
        {
            if (word is ['-', _, ..])
            {
                bool hasValue = TakesValue(command, word) && rest.TryPeek(out string? next)
                    && !MissingValues.IsOption(command, next);
                options.Add(hasValue ? $"{word}={rest.Dequeue()}" : word);
                continue;
            }

            arguments.Add(word);
            if (name is "lock" && arguments.Count > 1 && word is not ['@', ..])
            {
                break;
            }
        }

        return [VarCommand.Name, name, .. options, "--", .. arguments, .. rest];
    }

    private static Command? Subcommand(Command? command, string name) =>
        command?.Subcommands.FirstOrDefault(sub => string.Equals(sub.Name, name, StringComparison.Ordinal));

    private static bool TakesValue(Command command, string word) => command.Options.Any(option =>
        option.Arity.MinimumNumberOfValues > 0 && option.Name.AsSpan(2).SequenceEqual(word.AsSpan().TrimStart('-')));
}
