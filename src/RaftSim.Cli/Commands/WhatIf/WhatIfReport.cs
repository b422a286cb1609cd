using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Simulation.Stories;
using Spectre.Console;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Prints stories: in colour on a terminal, in plain lines elsewhere, or as JSON.</summary>
/// <param name="title">The question.</param>
/// <param name="stories">The stories.</param>
/// <param name="replay">The command that runs one seed again.</param>
internal sealed class WhatIfReport(string title, WhatIfAnswer stories, Func<ulong, string> replay)
{
    private const int LinesMax = 14;

    private static readonly string[] _titles = ["Time", "Health", "Tolerance", "What happens"];

    private int RunsNotAsExpected => stories.FromBest.Count(static story => story.Broken.Count > 0);

    /// <summary>Prints the usual course, the worst one, and what all runs have in common.</summary>
    public void Print(Terminal terminal)
    {
        Say(terminal, title, "bold");
        CultureInfo culture = CultureInfo.InvariantCulture;
        if (stories.Count == 1)
        {
            Tell(terminal, string.Create(culture, $"Seed {stories.Usual.Seed}"), stories.Usual, int.MaxValue);
            return;
        }

        Tell(terminal, string.Create(culture, $"The most common outcome, in {stories.UsualCount} of {stories.Count} runs"),
            stories.Usual, LinesMax);
        string worst = string.Create(culture, $"The worst of {stories.Count} runs, seed {stories.Worst.Seed}");
        if (stories.IsWorstUsual)
        {
            terminal.Out.WriteLine();
            terminal.Out.WriteLine($"{worst}, has the same outcome.");
        }
        else
        {
            Tell(terminal, worst, stories.Worst, LinesMax);
        }

        terminal.Out.WriteLine();
        terminal.Out.WriteLine($"The longest wait for a write was {Range(static story => story.Standstill)}. "
            + Recovery());
        TellExpectations(terminal);
        terminal.Out.WriteLine($"See the worst run: {replay(stories.Worst.Seed)} --html worst.html");
    }

    /// <summary>Prints one JSON object.</summary>
    public void PrintJson(TextWriter output) => output.WriteLine(new JsonObject
    {
        ["Question"] = title,
        ["Runs"] = stories.Count,
        ["Usual"] = Encode(stories.Usual),
        ["UsualRuns"] = stories.UsualCount,
        ["Worst"] = Encode(stories.Worst),
        ["BrokenRuns"] = RunsNotAsExpected,
    }.ToJsonString(new JsonSerializerOptions { WriteIndented = true }));

    private JsonObject Encode(RunStory story) => new()
    {
        ["Seed"] = story.Seed,
        ["Replay"] = replay(story.Seed),
        ["WritesWaited"] = StoryTime(story.Standstill),
        ["Leaderless"] = StoryTime(story.Leaderless),
        ["HealthyFrom"] = story.HealthyFrom is { } from ? StoryTime(from) : null,
        ["Broken"] = new JsonArray([.. story.Broken.Select(static text => JsonValue.Create(text))]),
        ["Lines"] = new JsonArray(
        [
            .. story.Lines.Select(static line => new JsonObject
            {
                ["At"] = StoryTime(line.At),
                ["Health"] = WordOf(line.Health),
                ["FailureTolerance"] = line.FailureTolerance,
                ["Text"] = line.Text,
            }),
        ]),
    };

    private void TellExpectations(Terminal terminal)
    {
        if (RunsNotAsExpected > 0)
        {
            Say(terminal, string.Create(CultureInfo.InvariantCulture,
                $"Not as expected in {RunsNotAsExpected} of {stories.Count} runs: {stories.Worst.Broken[0]}."), "red");
        }
    }

    private string Range(Func<RunStory, Duration> measure)
    {
        Duration[] times = [.. stories.FromBest.Select(measure).Order()];
        return $"{StoryTime(times[times.Length / 2])} in the median run and {StoryTime(times[^1])} in the worst";
    }

    private string Recovery()
    {
        Duration[] times = [.. stories.FromBest.Where(static story => story.HealthyFrom is not null)
            .Select(static story => story.HealthyFrom!.Value).Order()];
        if (times.Length == 0)
        {
            return "The cluster did not become fully healthy again in any run.";
        }

        return times[^1] == Duration.Zero && times.Length == stories.Count
            ? "All servers stayed healthy."
            : string.Create(CultureInfo.InvariantCulture,
                $"All servers were healthy again in {times.Length} of {stories.Count} runs, by "
                    + $"{StoryTime(times[^1])} at the latest.");
    }

    private static void Say(Terminal terminal, string text, string style)
    {
        if (terminal.Display is { } display)
        {
            display.MarkupLine($"[{style}]{Markup.Escape(text)}[/]");
        }
        else
        {
            terminal.Out.WriteLine(text);
        }
    }

    private static void Tell(Terminal terminal, string heading, RunStory story, int linesMax)
    {
        terminal.Out.WriteLine();
        Say(terminal, heading, "underline");
        IEnumerable<StoryLine> lines = story.Lines.Count <= linesMax
            ? story.Lines
            : [.. story.Lines.Take(linesMax - 2), Omission(story, linesMax), story.Lines[^1]];
        string[][] rows = [.. lines.Select(static line => Row(line))];
        if (terminal.Display is not { } display)
        {
            Output.Columns.Print(terminal.Out, "  ", [_titles, .. rows]);
            return;
        }

        Table table = new Table().Border(TableBorder.None);
        table.AddColumns([.. _titles.Select(static title => new TableColumn(title).PadRight(2).NoWrap())]);
        table.Columns[^1].NoWrap = false;
        foreach (string[] row in rows)
        {
            string colour = row[1] switch { "healthy" => "green", "unhealthy" => "yellow", _ => "red" };
            table.AddRow(row[0], $"[{colour}]{row[1]}[/]", row[2], Markup.Escape(row[3]));
        }

        display.Write(table);
    }

    private static StoryLine Omission(RunStory story, int linesMax) => story.Lines[^2] with
    {
        At = story.Lines[linesMax - 2].At,
        Text = string.Create(CultureInfo.InvariantCulture,
            $"{story.Lines.Count - linesMax + 1} more lines: --seed {story.Seed} prints them."),
    };

    private static string[] Row(StoryLine line) =>
    [
        StoryTime(line.At),
        WordOf(line.Health),
        line.Health == StoryHealth.NoLeader ? "-" : line.FailureTolerance.ToString(CultureInfo.InvariantCulture),
        line.Text,
    ];

    private static string WordOf(StoryHealth health) => health switch
    {
        StoryHealth.Healthy => "healthy",
        StoryHealth.Unhealthy => "unhealthy",
        _ => "no leader",
    };

    private static string StoryTime(Duration time) => RunStory.Round(time).ToString();
}
