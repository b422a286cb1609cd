using FsCheck;
using FsCheck.Fluent;
using RaftSim.Simulation.Stories;
using static RaftSim.Simulation.Tests.Stories.StoryReader;

namespace RaftSim.Simulation.Tests.Stories;

/// <summary>Tests over random scenarios that no printed sentence contradicts another.</summary>
public sealed class StoryPropertyTests
{
    // A line covers the events of one second, and its time is rounded.
    private static readonly Duration _slack = Duration.Seconds(2);

    [Theory]
    [InlineData("raftsim", 45, 20, 1_000)]
    [InlineData("nomad", 100, 25, 1_500)]
    [InlineData("nomad-enterprise", 100, 10, 500)]
    public void A_summary_never_contradicts_its_reports(string product, int seconds, int quick, int full) =>
        Prop.ForAll(RandomQuestions.About(product, seconds).ToArbitrary(), Check)
            .Check(Property.Config.WithMaxTest(Repeats.Of(quick, full)));

    private static void Check(RandomQuestion question)
    {
        SimScenario scenario = SimScenario.Parse(question.Text);
        RunStory[] runs = [scenario.RunReport(null, 1), scenario.RunReport(null, 2)];
        foreach (RunStory run in runs)
        {
            WhatIfAnswer alone = new([run]);
            try
            {
                StoryReader story = new(run.ShortLines);
                CheckVerdict(story, alone.Verdict);
                CheckSummary(story, string.Join(' ', alone.Summary));
                CheckLeaders(story);
                CheckMembers(story);
                CheckNames(story, question.Names);
            }
            catch (Xunit.Sdk.XunitException e)
            {
                Assert.Fail($"{e.Message}\nseed {run.Seed}\n{alone.Verdict}\n{string.Join('\n', alone.Summary)}\n"
                    + string.Join('\n', run.ShortLines.Select(static line => $"{line.At} {line.Health} {line.Text}")));
            }
        }

        CheckTogether(runs);
    }

    private static void CheckVerdict(StoryReader story, string verdict)
    {
        Duration? resumes = Find(story.End, $"Writes would resume {Time} later") is { } later ? TimeOf(later) : null;
        if (story.Sentences.Any(static one => one.Text.StartsWith("Committed data is lost", StringComparison.Ordinal)))
        {
            Assert.Equal("The cluster is lost in this run: committed data is lost.", verdict);
            return;
        }

        if (story.OpenStop is { } stop && resumes is null)
        {
            string? at = Find(verdict, $"^The cluster is lost in this run: writes stop at {Time} and do not resume");
            Assert.InRange(TimeOf(Assert.IsType<string>(at)), stop, stop + _slack, Comparer<Duration>.Default);
            return;
        }

        Assert.StartsWith("The cluster survives in this run; writes ", verdict, StringComparison.Ordinal);
        Assert.True(story.LastLeader is not null || resumes is not null, "it survives without a leader");
        Duration said = WaitOf(verdict);
        Duration shown = story.Waits.Append(Duration.Zero).Max();
        Assert.True(said >= shown, "the story has a longer wait than the verdict");
        Duration open = story.OpenStop is { } since ? story.Lines[^1].At + resumes!.Value - since : Duration.Zero;
        Assert.True(said >= open - _slack, "the wait at the end is longer than the verdict says");
        Assert.True(said <= Duration.Seconds(1) || said == shown || (open > Duration.Zero && said <= open + _slack),
            "the story does not show the verdict's wait");
    }

    private static void CheckSummary(StoryReader story, string summary)
    {
        StoryHealth health = story.Lines[^1].Health;
        bool isTroubled = story.End.Contains(", of which ", StringComparison.Ordinal);
        string[] gone = [.. Standings(story).Where(static one => one.Value == 0).Select(static one => one.Key).Order()];
        if (summary.Length == 0)
        {
            Assert.Contains(story.Sentences, static one => one.Text.StartsWith("Committed data", StringComparison.Ordinal));
            return;
        }

        Assert.Equal(health == StoryHealth.NoLeader, summary.StartsWith("There is no leader", StringComparison.Ordinal));
        Assert.Equal(health == StoryHealth.Unhealthy, summary.StartsWith("The cluster is unhealthy", StringComparison.Ordinal));
        if (Find(summary, "(All servers|The remaining servers|throughout)") is not { } claim)
        {
            return;
        }

        Assert.False(isTroubled, "a server is in trouble at the end");
        Assert.Equal(gone, Split(Find(summary, $"^In this run, {Names} (?:is|are) removed")).Order());
        Duration from = Find(summary, $" by {Time}") is { } time ? TimeOf(time) : Duration.Zero;
        Assert.All(story.Lines.Where(line => RunStory.Round(line.At) > from), static line =>
            Assert.Equal(StoryHealth.Healthy, line.Health));
        Assert.DoesNotContain(story.Sentences, one =>
            from > Duration.Zero && one.At > from && Find(one.Text, "(admitted|promote[sd])") is not null);
        if (claim is "All servers" && from == Duration.Zero)
        {
            Assert.DoesNotContain(story.Sentences, static one =>
                Find(one.Text, "(still looks? healthy|unhealthy|failed|has a full disk|no leader)") is not null);
        }
    }

    private static void CheckLeaders(StoryReader story)
    {
        string? leader = null;
        bool isExplained = story.Lines[0] is { At.Nanos: 0, Health: StoryHealth.NoLeader };
        foreach ((_, string text) in story.Sentences)
        {
            if (Find(text, $"^{Names} stops leading because it ") is { } former)
            {
                Assert.Equal(leader ?? former, former);
                leader = null;
                isExplained = true;
            }
            else if (Find(text, $"^{Names} becomes the leader") is { } next)
            {
                Assert.True(isExplained || Find(text, "(because|operator's request)") is not null, $"no reason: {text}");
                leader = next;
                isExplained = false;
            }
        }

        Assert.Equal(isExplained, story.LastLeader is null);
        Assert.Equal(leader ?? story.LastLeader, story.LastLeader);
        Assert.Equal(story.LastLeader is null, story.Lines[^1].Health == StoryHealth.NoLeader);
    }

    // The last line follows from the lines before it.
    private static void CheckMembers(StoryReader story)
    {
        foreach ((string name, int standing) in Standings(story))
        {
            Assert.Equal((name, standing == 1, standing == 2),
                (name, story.LastNonVoters.Contains(name), story.LastVoters.Contains(name)));
        }
    }

    // 0 for a server that was removed, 1 for one without a vote, and 2 for a voter.
    private static Dictionary<string, int> Standings(StoryReader story) => story.LastOf(
        $"^(?:Autopilot removes |(?=.* (?:is|are) (?:removed|down, and no longer .*)$))(?:[Tt]he old identity of )?{Names}",
        $"^(?:Autopilot demotes |(?=.* (?:is|are) (?:demoted|admitted without a vote)$)){Names}",
        $"^(?:Autopilot promotes |(?=.* (?:is|are) (?:promoted|admitted)$)){Names}");

    private static void CheckNames(StoryReader story, string[] names)
    {
        string strange = names[0] switch { "s0" => "({|})", "s1" => @"\b(s0)\b|{", _ => @"\b(s\d+)\b|{" };
        Assert.All(story.Lines, line => Assert.Null(Find(line.Text, strange)));
    }

    // The combined result of several runs agrees with their individual verdicts.
    private static void CheckTogether(RunStory[] runs)
    {
        WhatIfAnswer answer = new(runs);
        string[] survivals = [.. runs.Select(static run => new WhatIfAnswer([run]).Verdict)
            .Where(static verdict => verdict.Contains("survives", StringComparison.Ordinal))];
        Assert.Equal($"{survivals.Length}", Find(answer.Verdict, @"survives in (\d+) of 2 runs") ?? "0");
        Assert.Equal($"{2 - survivals.Length}", Find(answer.Verdict, @"is lost in (\d+) of 2 runs") ?? "0");
        if (survivals.Length > 0)
        {
            Assert.Equal(survivals.Max(WaitOf), WaitOf(answer.Verdict));
        }

        foreach (StoryLine line in answer.Usual.ShortLines.Concat(answer.Worst.ShortLines))
        {
            Assert.InRange(line.At, answer.TimesOf(line).Min, answer.TimesOf(line).Max, Comparer<Duration>.Default);
        }

        if (answer.UsualCount == 2)
        {
            Assert.Equal(Gist(runs[0]), Gist(runs[1]));
            Assert.NotEqual(1, survivals.Length);
        }

        static string Gist(RunStory run) => $"{run.Lines[^1].Health} {new StoryReader(run.Lines).LastVoters.Length}";
    }

    private static Duration WaitOf(string verdict) =>
        (Find(verdict, $"{Time} at worst") ?? Find(verdict, $"(?:writes stop for|longest outage lasts) {Time}")) is { } time
            ? TimeOf(time)
            : Duration.Zero;
}
