using System.CommandLine;
using System.CommandLine.Completions;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Cli.Syntax;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim help</c>: prints a command's help, a topic, or a reference list.</summary>
internal static class HelpCommand
{
    /// <summary>The topic about the options of <see cref="ApiOptions"/>.</summary>
    public const string ConnectionTopic = "connection";

    /// <summary>Creates the command.</summary>
    public static Command Create(Command root, GroupedHelp help)
    {
        Argument<string[]> path = new("command") { Arity = ArgumentArity.ZeroOrMore };
        path.CompletionSources.Add(context => CompletionsFor(root, context).Select(static name => new CompletionItem(name)));
        Command command = new("help", "Explains a command, or lists checkers, faults, states or metrics.\n\n"
            + "Examples:\n"
            + "  raftsim help cluster\n"
            + "  raftsim help operator raft remove-peer\n"
            + "  raftsim help faults\n"
            + "  raftsim help election-safety\n"
            + $"  raftsim help {ConnectionTopic}\n\n"
            + "The steps for an emergency:"
            + string.Concat(RecoveryTopics.All.Select(static topic => $"\n  raftsim help {topic.Name}"))) { path };
        command.SetAction(parsed =>
        {
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(path) is [ConnectionTopic])
            {
                help.PrintTopic(output, Connection());
            }
            else if (parsed.GetValue(path) is [string topic] && RecoveryTopics.Find(topic) is { } lines)
            {
                foreach (string line in lines)
                {
                    output.WriteLine(line);
                }
            }
            else if (parsed.GetValue(path) is [string word] && Find(root, word) is null
                && HelpLists.Find(word) is { Count: > 0 } lists)
            {
                foreach (IGrouping<string, (string, string)> list in lists)
                {
                    help.WriteSection(output, char.ToUpperInvariant(list.Key[0]) + list.Key[1..], list);
                }
            }
            else
            {
                help.Print(output, (parsed.GetValue(path) ?? []).Aggregate(root, Require));
            }
        });
        return command;
    }

    /// <summary>Returns the topic as a command with its options.</summary>
    public static Command Connection() =>
        ApiOptions.AddTo(new(ConnectionTopic, "Every command that contacts a running cluster takes these options."));

    private static Command? Find(Command? command, string name) =>
        command?.Subcommands.FirstOrDefault(sub => sub.Aliases.Append(sub.Name).Contains(name, StringComparer.Ordinal));

    private static Command Require(Command command, string name) => Find(command, name) ?? throw new UsageException(
        $"\"{name}\": no such command; " + (ParseErrors.SuggestCommand(name, command) is { } suggestion
            ? $"did you mean \"{suggestion}\"?"
            : $"{ParseErrors.PathOf(command)} --help shows the usage"));

    private static IEnumerable<string> CompletionsFor(Command root, CompletionContext context)
    {
        string[] typed = [.. context.ParseResult.Tokens.Skip(1).Select(static token => token.Value)];
        Command? command = typed.SkipLast(context.WordToComplete.Length > 0 ? 1 : 0).Aggregate<string, Command?>(root, Find);
        IEnumerable<string> names = command?.Subcommands.Where(static sub => !sub.Hidden).Select(static sub => sub.Name) ?? [];
        return command == root
            ? [.. names, ConnectionTopic, .. RecoveryTopics.All.Select(static topic => topic.Name), .. HelpLists.Names]
            : names;
    }
}
