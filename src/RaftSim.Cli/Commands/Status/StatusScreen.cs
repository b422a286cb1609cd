using RaftSim.Cli.Output;
using RaftSim.Http.Verdict;
using Spectre.Console;

namespace RaftSim.Cli.Commands.Status;

/// <summary>Prints the status so that it fits on one screen, or in full with <paramref name="isVerbose"/>.</summary>
internal sealed class StatusScreen(Terminal terminal, bool isVerbose)
{
    // One line of 24 stays free for the prompt.
    private const int Height = 23;
    private const int Indent = 11;

    // The shortest table, and the blank lines around it.
    private const int TableHeightMin = 6;

    private readonly int _width = Math.Clamp(terminal.Display?.Profile.Width ?? 0, 80, 100);

    /// <summary>Prints the verdict, the details, the server table and the next steps.</summary>
    public void Print(ClusterStatus status)
    {
        string[] verdict = [.. Lines([status.Summary], _width, 2)];
        string[] details =
        [
            .. Section("Reason", status.Reasons, 5),
            .. Section("Leader", [LeaderOf(status)], 2),
            .. Section("Voters", [status.VoterSummary], 1),
            .. Section("Engine", [status.Facts.Engine], 1),
            .. Section("Upgrade", [new UpgradeProgress(status).Summary], 2),
            .. Section("Autopilot", AutopilotPlans.Of(status), 4),
        ];

        string[] next = [.. NextSteps(status)];
        int Spare() => Height - verdict.Length - details.Length - next.Length - TableHeightMin;
        details = [.. details, .. Section("Note", AutopilotPlans.NotesOf(status), Math.Max(2, Spare() - 2))];
        details = [.. details, .. Section("No vote", AutopilotPlans.NonVotersOf(status), Math.Max(2, Spare()))];
        Array.ForEach(verdict, line => Highlight(line, status.Verdict));
        Array.ForEach(details, terminal.Out.WriteLine);
        if (status.Servers.Count > 0)
        {
            terminal.Out.WriteLine();
            int blankLines = next.Length > 0 ? 2 : 1;
            int height = Height - verdict.Length - details.Length - next.Length - blankLines;
            string[][] rows = isVerbose ? StatusTable.Full(status.Servers) : StatusTable.Fit(status.Servers, _width, height);
            Output.Columns.Print(terminal.Out, "", rows);
        }

        if (next.Length > 0)
        {
            terminal.Out.WriteLine();
            Array.ForEach(next, terminal.Out.WriteLine);
        }
    }

    private static string? LeaderOf(ClusterStatus status) => status.Leader is { } name
        ? string.Join(" at ", new[] { name, status.Facts.Leader }.Distinct(StringComparer.Ordinal))
        : null;

    // The first remedy is never cut, even if the screen then scrolls. Older servers send remedies of more than 12 lines.
    // Nor is any step without a leader, because the last one leads to the recovery.
    private IEnumerable<string> NextSteps(ClusterStatus status)
    {
        string[] steps = [.. StatusAdvice.For(status)];
        string[] throughRemedy = steps[..(Array.IndexOf(steps, status.Remedies.FirstOrDefault()) + 1)];
        int uncut = Lines(throughRemedy, _width - Indent, int.MaxValue).Length;
        int height = Math.Max(uncut + 1, status.Reasons.Any() ? 12 : 6);
        return Section("Next", steps, status.Verdict == StatusVerdict.NoLeader ? int.MaxValue : height);
    }

    private void Highlight(string line, StatusVerdict verdict)
    {
        if (terminal.Display is not { } display)
        {
            terminal.Out.WriteLine(line);
            return;
        }

        string colour = verdict switch
        {
            StatusVerdict.Healthy => "green",
            StatusVerdict.NoLeader => "red",
            _ => "yellow",
        };
        display.MarkupLine($"[bold {colour}]{Markup.Escape(line)}[/]");
    }

    private IEnumerable<string> Section(string title, IEnumerable<string?> sentences, int height) =>
        Lines(sentences.OfType<string>(), _width - Indent, height)
            .Select((line, i) => (i == 0 ? title : "").PadRight(Indent) + line);

    private string[] Lines(IEnumerable<string> sentences, int width, int height)
    {
        string[] lines =
            [.. sentences.SelectMany(one => Output.Paragraph.Wrap(SplitWords(PlainText.EscapeCell(one), width), width))];
        return isVerbose || lines.Length <= height ? lines : [.. lines[..(height - 1)], "… -verbose shows the rest"];
    }

    // A command at the end of a sentence stays in one line, so that it can be copied. A long one breaks before its last argument.
    private static IEnumerable<string> SplitWords(string sentence, int width)
    {
        string[] words = sentence.Split(": raftsim ", 2) is [string text, string arguments]
            ? [.. $"{text}:".Split(' '), .. Break($"raftsim {arguments}")]
            : sentence.Split(' ');
        return words.SelectMany(word => word.Chunk(width)).Select(static chars => new string(chars));

        string[] Break(string command) =>
            command.Length <= width ? [command] : [command[..command.LastIndexOf(' ')], command.Split(' ')[^1]];
    }
}
