using RaftSim.Raft;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Machines;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests <see cref="SimWorld.RunSeeds"/>.</summary>
public sealed class RunSeedsTests : IDisposable
{
    private const string TimelinePrefix = "timeline: ";

    private readonly List<string> _timelines = [];

    public void Dispose() => _timelines.ForEach(File.Delete);

    [Fact]
    public void Each_seed_runs_once_unrecorded_and_need_not_recover()
    {
        List<SimWorld> worlds = [];
        SimOptions options = new() { EncodesMessages = true };

        SimCampaign campaign = SimWorld.RunSeeds(world =>
        {
            worlds.Add(world);
            world.RunFor(Duration.Seconds(3));
            world.Kill(0);
        }, servers: 2, options: options, seeds: 3, firstSeed: 7);

        Assert.Equal([7UL, 8UL, 9UL], worlds.Select(static world => world.Seed));
        Assert.Equal((3UL, Duration.Seconds(9)), (campaign.Worlds, campaign.Simulated));
        AssertEach(worlds, world =>
        {
            Assert.Equal((2, options, false), (world.ServerCount, world.Options, world.IsUp(0)));
            Assert.Null(world.Record);
        });
    }

    [Fact]
    public void A_failure_has_its_seed_its_time_its_history_and_a_timeline()
    {
        List<(ulong Seed, bool IsRecorded)> runs = [];

        SimulationFailedException failure = Fail(world =>
        {
            runs.Add((world.Seed, world.Record is not null));
            world.SetAutopilot(new() { MinQuorum = 3 });
            world.StartWorkload();
            world.RunFor(Duration.Seconds(10) - world.Now);
            world.Kill(2);
            world.Network.Rule = static (_, _, _) => Verdict.Keep;
            world.RunFor(Duration.Seconds(30));
            Assert.NotEqual(2UL, world.Seed);
        }, seeds: 5);

        Assert.Equal([(1UL, false), (2UL, false), (2UL, true)], runs);
        Assert.IsType<Xunit.Sdk.NotEqualException>(failure.InnerException);
        Assert.Equal("story", failure.Result!.Violation!.Checker);
        Assert.Matches(
            @"(?s)^seed 2: FAILED after 40s: story: NotEqualException.*seeds: 1, firstSeed: 2\n.*s2: down.*"
                + @"MinQuorum = 3.*the workload starts.*> 10s s2 is killed\n> 10s Network.Rule is set.*fewer than MinQuorum 3",
            failure.Message);
        Assert.Contains("NotEqualException", File.ReadAllText(Assert.Single(_timelines)), StringComparison.Ordinal);
    }

    [Fact]
    public void Many_events_do_not_displace_a_fault()
    {
        SimulationFailedException failure = Fail(static world =>
        {
            world.Kill(2);
            for (int i = 0; i < 100; i++)
            {
                world.Parts.History.Add(0, new(Server.ServerEventKind.Disk, $"event {i}"));
            }

            Assert.Fail("the end");
        });

        Assert.Matches(@"the last 40 of 100 events:\n> 0s s2 is killed\n.*event 60 ", failure.Message);
        Assert.Contains("StartWorkload was not called", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "the seed passed when it ran again")]
    [InlineData(true, "the seed failed differently when it ran again")]
    public void A_story_that_is_not_deterministic_is_reported(bool failsAgain, string expected)
    {
        int runs = 0;

        SimulationFailedException failure = Fail(world =>
        {
            world.RunFor(Duration.Seconds(++runs));
            Assert.False(runs == 1 || failsAgain);
        });

        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
        Assert.StartsWith("seed 1: FAILED after 1s", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_file_that_cannot_be_written_does_not_hide_the_failure()
    {
        Fail(Story);
        string path = Assert.Single(_timelines);
        File.Delete(path);
        Directory.CreateDirectory(path);
        try
        {
            SimulationFailedException failure = Fail(Story);

            Assert.Equal("the cause", failure.InnerException!.Message);
            Assert.Contains("the timeline could not be written: ", failure.Message, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(path);
        }

        static void Story(SimWorld world)
        {
            world.RunFor(Duration.Milliseconds(1_234));
            throw new FormatException("the cause");
        }
    }

    [Fact]
    public void A_violation_fails_a_story_that_has_caught_it()
    {
        SimulationFailedException failure =
            Fail(static world => Assert.Throws<SimulationFailedException>(() => world.Parts.Fail("planted", "on purpose")));

        Assert.StartsWith("seed 1: FAILED after 0s: planted: on purpose", failure.Message, StringComparison.Ordinal);
        Assert.IsType<SimulationFailedException>(failure.InnerException);
    }

    [Fact]
    public void The_logs_are_checked_after_the_story()
    {
        SimulationFailedException failure =
            Fail(static world => world.RunFor(Duration.Seconds(2)), options: new() { Checkers = [new FailsAtTheEnd()] });

        Assert.Equal("at-the-end", failure.Result!.Violation!.Checker);
    }

    [Theory]
    [InlineData(null, 1)]
    [InlineData(typeof(FormatException), 2)]
    [InlineData(typeof(OperationCanceledException), 1)]
    public void State_machines_are_closed_however_the_story_ends(Type? thrown, int runs)
    {
        List<string> directories = [];
        SimOptions options = new() { StateMachine = static () => new FileCounter(Storing.OneFile) };

        Exception? failure = Record.Exception(() => SimWorld.RunSeeds(world =>
        {
            world.RunFor(Duration.Seconds(3));
            directories.Add(((FileCounter)world.StateMachine(0)).Folder);
            Assert.True(Directory.Exists(directories[^1]));
            if (thrown is not null)
            {
                throw (Exception)Activator.CreateInstance(thrown)!;
            }
        }, servers: 1, options: options, seeds: 1));

        NoteTimeline(failure);
        Assert.Equal(thrown == typeof(FormatException) ? typeof(SimulationFailedException) : thrown, failure?.GetType());
        Assert.Equal(runs, directories.Count);
        Assert.DoesNotContain(directories, Directory.Exists);
    }

    [Fact]
    public void A_call_that_could_not_fail_is_refused()
    {
        Assert.Throws<ArgumentOutOfRangeException>("seeds", static () => SimWorld.RunSeeds(static _ => { }, seeds: 0));
#pragma warning disable MA0147 // The mistake is the subject.
        Assert.Throws<ArgumentOutOfRangeException>("story", static () => SimWorld.RunSeeds(static async _ => await Task.Yield()));
#pragma warning restore MA0147
    }

    private SimulationFailedException Fail(Action<SimWorld> story, SimOptions? options = null, int seeds = 1)
    {
        SimulationFailedException failure =
            Assert.Throws<SimulationFailedException>(() => SimWorld.RunSeeds(story, options: options, seeds: seeds));
        NoteTimeline(failure);
        return failure;
    }

    private void NoteTimeline(Exception? failure) => _timelines.AddRange(
        from line in failure?.Message.Split('\n') ?? []
        where line.StartsWith(TimelinePrefix, StringComparison.Ordinal)
        select line[TimelinePrefix.Length..]);

    private sealed class FailsAtTheEnd : IChecker
    {
        public string Name => "at-the-end";

        public void Ended(int server, in RaftStatus status, ReplicaLog log) => throw new ViolationException(Name, "on purpose");
    }
}
