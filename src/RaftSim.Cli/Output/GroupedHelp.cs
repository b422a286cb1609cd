using System.CommandLine;
using System.CommandLine.Invocation;
using RaftSim.Cli.Settings;
using RaftSim.Cli.Syntax;

namespace RaftSim.Cli.Output;

/// <summary>Prints help: the common options first, then the others, with settings under their group titles.</summary>
internal sealed class GroupedHelp(Terminal terminal) : SynchronousCommandLineAction
{
    private const string SettingSourcesHelp =
        "Every setting is an option, an environment variable (--election-timeout is RAFTSIM_ELECTION_TIMEOUT) and a key of "
        + "the section RaftSim in appsettings.json in the current directory (ElectionTimeout). An option overrides the variable, "
        + "which overrides the file. Durations use Go's format: 200ms, 10s, 1m30s.";

    private int Width => Math.Clamp(terminal.Display?.Profile.Width ?? int.MaxValue, 80, 110);

    /// <summary>Makes each command that only groups other commands show its help when it is run.</summary>
    public void ShowForGroups(Command command)
    {
        if (command.Subcommands.Count > 0)
        {
            command.Action ??= this;
        }

        foreach (Command sub in command.Subcommands)
        {
            ShowForGroups(sub);
        }
    }

    /// <inheritdoc/>
    public override int Invoke(ParseResult parseResult)
    {
        Print(parseResult.InvocationConfiguration.Output, parseResult.CommandResult.Command);
        return 0;
    }

    /// <summary>Prints a description with all its options.</summary>
    public void PrintTopic(TextWriter output, Command topic)
    {
        WriteWrapped(output, topic.Description ?? "", 0);
        WriteSection(output, "Options", topic.Options.Select(Row));
    }

    /// <summary>Prints the help of a command.</summary>
    public void Print(TextWriter output, Command command)
    {
        WriteWrapped(output, command.Description ?? "", 0);
        output.WriteLine();
        output.WriteLine(
            $"Usage: {ParseErrors.PathOf(command)}{SubcommandPlaceholder(command)}"
            + $"{string.Concat(command.Arguments.Select(UsageOf))} [options]");
        WriteSection(
            output, "Arguments", command.Arguments.Where(static argument => !string.IsNullOrEmpty(argument.Description))
                .Select(static argument => (NameOf(argument), argument.Description!)));
        WriteSection(
            output, "Commands",
            command.Subcommands.Where(sub => !sub.Hidden).Select(sub => (sub.Name, SummaryOf(sub))));
        WriteOptions(output, HelpOptions.Of(command), SettingsOf(command));
    }

    private void WriteOptions(TextWriter output, HelpOptions options, IReadOnlyList<Setting> settings)
    {
        WriteSection(output, options.Advanced.Count > 0 ? "Common options" : "Options", options.Common.Select(RowOf));
        foreach (IGrouping<string, Option> group in options.Advanced.GroupBy(
            option => SettingOf(option)?.Group ?? "More options", StringComparer.Ordinal))
        {
            WriteSection(output, group.Key, group.Select(RowOf));
        }

        if (options.Connection.Count > 0)
        {
            output.WriteLine();
            output.WriteLine($"TLS, region and colour (see raftsim help {Commands.HelpCommand.ConnectionTopic}):");
            output.Write("  ");
            WriteWrapped(output, string.Join(", ", options.Connection.Select(static option => option.Name)), 2);
        }

        if (settings.Count > 0)
        {
            output.WriteLine();
            WriteWrapped(output, SettingSourcesHelp, 0);
        }

        Setting? SettingOf(Option option) =>
            settings.FirstOrDefault(setting => string.Equals(setting.Option, option.Name, StringComparison.Ordinal));

        (string, string) RowOf(Option option) => SettingOf(option) is { } setting ? Row(setting) : Row(option);
    }

    private static IReadOnlyList<Setting> SettingsOf(Command command) => command.Name switch
    {
        Commands.LocalClusterCommand.Name => KnownSettings.OfCluster,
        Commands.ServerCommand.Name => KnownSettings.OfServer,
        _ => [],
    };

    private static (string, string) Row(Setting setting) => (
        $"{setting.Option} {(setting.IsFlag ? "[true|false]" : setting.ValuePlaceholder)}",
        setting.Description + (string.IsNullOrEmpty(setting.Default) ? "" : $" [default: {setting.Default}]"));

    private static (string, string) Row(Option option) => (option.Name + ValuePlaceholder(option), option.Description ?? "");

    private static string ValuePlaceholder(Option option) => option switch
    {
        { Arity.MinimumNumberOfValues: > 0 } => $" {option.HelpName ?? "VALUE"}",
        Option<string?> { HelpName: { } name } => $" [{name}]",
        _ => "",
    };

    private static string SubcommandPlaceholder(Command command) => command switch
    {
        { Subcommands.Count: 0 } => "",
        { Action: GroupedHelp } => " COMMAND",
        _ => " [COMMAND]",
    };

    private static string NameOf(Argument argument) => argument.HelpName ?? argument.Name.ToUpperInvariant();

    private static string UsageOf(Argument argument)
    {
        string name = NameOf(argument) + (argument.Arity.MaximumNumberOfValues > 1 ? "..." : "");
        return argument.Arity.MinimumNumberOfValues > 0 ? $" {name}" : $" [{name}]";
    }

    // All but the first sentence appears only in the command's own help.
    private static string SummaryOf(Command command) =>
        (command.Description ?? "").Split(["\n\n", ". "], StringSplitOptions.None)[0].TrimEnd('.') + ".";

    /// <summary>Prints names and their descriptions under a title, unless there are none.</summary>
    public void WriteSection(TextWriter output, string title, IEnumerable<(string Name, string Text)> rows)
    {
        List<(string Name, string Text)> all = [.. rows];
        if (all.Count == 0)
        {
            return;
        }

        output.WriteLine();
        output.WriteLine($"{title}:");
        int indent = Math.Min(all.Max(row => row.Name.Length), 40) + 4;
        foreach ((string name, string text) in all)
        {
            output.Write($"  {name}".PadRight(indent));
            WriteWrapped(output, text, indent);
        }
    }

    // A default is never split across lines.
    private static IEnumerable<string> Words(string text)
    {
        int bracket = text.IndexOf("[default: ", StringComparison.Ordinal);
        string[] words = text[..(bracket < 0 ? text.Length : bracket)].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return bracket < 0 ? words : words.Append(text[bracket..]);
    }

    // The first line starts at the cursor; the other lines are indented.
    private void WriteWrapped(TextWriter output, string text, int indent)
    {
        foreach (string paragraph in text.Split('\n'))
        {
            // An example is printed unchanged.
            if (paragraph.StartsWith("  ", StringComparison.Ordinal))
            {
                output.WriteLine(paragraph);
                continue;
            }

            output.WriteLine(string.Join(
                output.NewLine + new string(' ', indent), Paragraph.Wrap(Words(paragraph), Width - indent)));
        }
    }
}
