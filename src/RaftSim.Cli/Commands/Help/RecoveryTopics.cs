using System.Text.RegularExpressions;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands;

/// <summary>The help topics for emergencies. Each is a section of the embedded docs/guides/RECOVERY.md, as plain text.</summary>
internal static partial class RecoveryTopics
{
    private const int Width = 80;

    /// <summary>The name of each topic, and the heading of its section.</summary>
    public static (string Name, string Heading)[] All =>
    [
        ("two-clusters", "Two clusters"),
        ("copied-directory", "Copied directory"),
        ("replaced-writes", "Replaced writes"),
        ("unusable-data", "Unusable data"),
        ("save-from-copy", "Save from a copy"),
        ("poison-command", "Poison command"),
        ("divergence", "Divergence"),
    ];

    /// <summary>Returns the lines of the topic with this name; <see langword="null"/> if there is none.</summary>
    public static IEnumerable<string>? Find(string name) =>
        Array.Find(All, topic => topic.Name.Equals(name, StringComparison.Ordinal)).Heading is { } heading
            ? Block().Matches(ReadSection(heading)).SelectMany(Format).Prepend($"{heading} (docs/guides/RECOVERY.md)")
            : null;

    private static string ReadSection(string heading)
    {
        using StreamReader page = new(typeof(RecoveryTopics).Assembly.GetManifestResourceStream("RaftSim.Cli.RECOVERY.md")!);
        return page.ReadToEnd().ReplaceLineEndings("\n").Split($"\n## {heading}\n")[1].Split("\n## ")[0];
    }

    private static IEnumerable<string> Format(Match block)
    {
        // Commands are not wrapped, so that they can be copied.
        if (block.Groups["commands"] is { Success: true } commands)
        {
            return commands.Value.Split('\n').Select(static command => $"  {command}");
        }

        string start = block.Groups["start"].Value;
        IEnumerable<string> words = Word().Matches(Markup().Replace(block.Groups["text"].Value, "${label}"))
            .Select(static word => word.Value);
        return Paragraph.Wrap(words, Width - start.Length)
            .Select((line, i) => (i == 0 ? start : new string(' ', start.Length)) + line)
            .Prepend("");
    }

    // A block of commands, or a paragraph that may start with the number or the indentation of a step.
    [GeneratedRegex(@"^ *```sh\n(?<commands>[^`]+)\n *```|^(?<start>\d+\. | *)(?<text>.+(?:\n(?!\d+\. | *```).+)*)",
        RegexOptions.Multiline, matchTimeoutMilliseconds: -1)]
    private static partial Regex Block();

    [GeneratedRegex(@"\*\*|\[(?<label>[^\]]+)\]\([^)]+\)", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex Markup();

    // Code within a sentence stays in one line.
    [GeneratedRegex(@"(?:`[^`\n]+`|\S)+", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex Word();
}
