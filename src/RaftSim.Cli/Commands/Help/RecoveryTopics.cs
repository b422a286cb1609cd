using System.Text.RegularExpressions;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands;

/// <summary>
/// The help topics for emergencies. Each is a section of the embedded docs/guides/RECOVERY.md as plain text, followed by the
/// shared steps that it links to, directly or through other shared steps.
/// </summary>
internal static partial class RecoveryTopics
{
    private const int Width = 80;
    private const string SharedHeading = "Shared steps";

    /// <summary>The name of each topic, and the heading of its section.</summary>
    public static (string Name, string Heading)[] All =>
    [
        ("lost-quorum", "Permanent loss of quorum"),
        ("missing-data", "Servers without their data"),
        ("unusable-data", "Unusable data"),
        ("poison-command", "Poison command"),
        ("hung-command", "Hung command"),
        ("stack-overflow", "Stack overflow"),
        ("divergence", "Divergence"),
        ("changed-replay", "Changed replay"),
        ("two-clusters", "Two clusters"),
        ("copied-directory", "Copied directory"),
        ("replaced-writes", "Replaced writes"),
        ("save-from-copy", "Save from a copy"),
    ];

    /// <summary>Returns the lines of the topic with this name; <see langword="null"/> if there is none.</summary>
    public static IEnumerable<string>? Find(string name) =>
        Array.Find(All, topic => topic.Name.Equals(name, StringComparison.Ordinal)).Heading is { } heading
            ? Print(heading)
            : null;

    private static List<string> Print(string heading)
    {
        string topic = ReadSection(heading);
        string[] shared = ReadSection(SharedHeading).Split("\n### ");
        SharedStep[] steps = [.. shared.Skip(1).Select(static step => new SharedStep(step))];
        HashSet<SharedStep> linked = [];
        AddLinked(topic);

        List<string> lines = [$"{heading} (docs/guides/RECOVERY.md)", .. Lines(topic)];
        if (linked.Count > 0)
        {
            lines.AddRange(["", $"== {SharedHeading} ==", .. Lines(shared[0])]);
            foreach (SharedStep step in steps.Where(linked.Contains))
            {
                lines.AddRange(["", $"-- {step.Heading} --", .. Lines(step.Text)]);
            }
        }

        return lines;

        void AddLinked(string text)
        {
            foreach (SharedStep step in steps)
            {
                if (text.Contains(step.Target, StringComparison.OrdinalIgnoreCase) && linked.Add(step))
                {
                    AddLinked(step.Text);
                }
            }
        }

        // A terminal has no links, so the text says where a shared step is.
        IEnumerable<string> Lines(string text) => Block().Matches(steps.Aggregate(text, MarkLinks)).SelectMany(Format);
    }

    private static string MarkLinks(string text, SharedStep step) =>
        text.Replace(step.Target, $"{step.Target} (see below)", StringComparison.OrdinalIgnoreCase);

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

    // A block of commands, or a paragraph that may start with the number of a step, an indentation or a bullet.
    [GeneratedRegex(@"^ *```sh\n(?<commands>[^`]+)\n *```|^(?<start>\d+\. | *(?:\* )?)(?<text>.+(?:\n(?!\d+\. | *\* | *```).+)*)",
        RegexOptions.Multiline, matchTimeoutMilliseconds: -1)]
    private static partial Regex Block();

    [GeneratedRegex(@"\*\*|\[(?<label>[^\]]+)\]\([^)]+\)", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex Markup();

    // Code within a sentence stays in one line.
    [GeneratedRegex(@"(?:`[^`\n]+`|\S)+", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex Word();

    /// <summary>A subsection of the shared steps, from its heading on.</summary>
    private sealed class SharedStep(string section)
    {
        public string Heading { get; } = section.Split('\n', 2)[0];

        public string Text { get; } = section.Split('\n', 2)[1];

        /// <summary>The end of a link to this step, except for its letter case.</summary>
        public string Target => $"](#{Heading.Replace(' ', '-')})";
    }
}
