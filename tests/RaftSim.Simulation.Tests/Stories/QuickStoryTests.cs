using RaftSim.Conformance;
using RaftSim.Simulation.Stories;

namespace RaftSim.Simulation.Tests.Stories;

/// <summary>Tests that the quick runs of what-if tell the same stories as runs with all checkers.</summary>
public sealed class QuickStoryTests
{
    private const string Checker = "linearizability";

    // Goal: the checkers have no effect on a run: the story, its times and the number of events are the same without them.
    [Theory]
    [InlineData("servers 5\nat 10s stop any 2")]
    [InlineData("servers 5\nautopilot CleanupDeadServers=false\nat 10s stop any 2\nat 40s restart all")]
    [InlineData("at 5s crash leader\nat 6s kill follower\nat 20s restart all\nnever no-leader for 5s\nexpect committed 150")]
    [InlineData("servers 6\nzones 3\nat 5s isolate leader\nat 30s heal\nat 31s readdress follower")]
    [InlineData("at 1s add 3 version newer\nat 2s flap-link s0 s1 2s 20s\nat 3s full-disk s2\nexpect healthy")]
    public void A_quick_run_tells_the_same_story(string question)
    {
        SimScenario scenario = SimScenario.Parse(question);
        for (ulong seed = 1; seed <= (ulong)Repeats.Of(1, 50); seed++)
        {
            RunStory full = scenario.Tell(seed);
            RunStory quick = scenario.TellUnless(null, seed);

            Assert.Contains(Checker, full.Result.Judged);
            Assert.DoesNotContain(Checker, quick.Result.Judged);
            Assert.Equal(full.Lines, quick.Lines);
            Assert.Equal(full.Broken, quick.Broken);
            Assert.Equal(Figures(full), Figures(quick));
        }
    }

    // Goal: where correct servers can break a rule, all checkers watch every run.
    [Theory]
    [InlineData("at 1s WIPE follower")]
    [InlineData("at 1s rot follower")]
    [InlineData("at 1s copy-disk follower")]
    [InlineData("faults wipe")]
    [InlineData("swarm")]
    public void A_question_that_harms_data_has_all_checkers(string line) =>
        Assert.Contains(Checker, SimScenario.Parse($"{line}\nfor 2s").TellUnless(null, 1).Result.Judged);

    private static string Figures(RunStory story) =>
        $"{StoryCourse.Of(story)} {story.Leaderless} {story.OnTheBrink} {story.HealthyFrom} {story.Standstill} {story.StartedAt} "
        + $"{story.Result.Events} {story.Result.Committed} {story.Result.Elections} {story.Result.Times}";
}
