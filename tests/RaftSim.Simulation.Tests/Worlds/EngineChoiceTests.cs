using FsCheck;
using FsCheck.Fluent;
using RaftSim.Server;
using RaftSim.ServiceBugs;
using RaftSim.Simulation.Tests.Machines;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that one option runs a user's story, service test or fault test on DotNext.</summary>
[Extended]
public sealed class EngineChoiceTests
{
    private static readonly FaultTarget _target = FaultTarget.Simulated(SimEngine.DotNext);

    private static readonly Workload _increments =
        Workload.Of(static _ => "+"u8.ToArray()) with { Gap = Duration.Milliseconds(200) };

    [Fact]
    public void A_story_passes_with_equal_results()
    {
        List<UInt128> hashes = [];

        RunStory(keepsCount: true, hashes.Add);
        RunStory(keepsCount: true, hashes.Add);

        Assert.Equal(2, hashes.Count);
        Assert.Equal(hashes[0], hashes[1]);
    }

    [Fact]
    public void A_story_finds_a_bug_and_names_the_engine()
    {
        string message = SameFailureTwice(() => RunStory(keepsCount: false, static _ => { }));
        File.Delete(message.Split("\ntimeline: ")[1]);

        Assert.Contains("firstSeed: 1, and Engine = SimEngine.DotNext in its options", message, StringComparison.Ordinal);
        Assert.Contains("snapshot", message.Split('\n')[0], StringComparison.Ordinal);
        Assert.DoesNotContain("when it ran again", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_service_test_passes()
    {
        List<SimEngine> engines = [];
        ServiceTest<Counter> test = new ServiceTest<Counter>(static () => new(keepsCount: true), _increments)
        {
            Engine = SimEngine.DotNext,
            Duration = Duration.Seconds(5),
            Adjust = drawn =>
            {
                engines.Add(drawn.Engine);
                return drawn;
            },
        }.InOrder(
            "counts-up",
            static _ => "",
            static (earlier, later) => later.Restores > earlier.Restores || later.AnswerText != earlier.AnswerText);

        Assert.Equal(2UL, test.Run(seeds: 2).Worlds);
        Assert.Equal([SimEngine.DotNext, SimEngine.DotNext], engines);
    }

    [Fact]
    public void A_service_test_finds_and_shrinks_a_bug_on_its_engine_although_Adjust_drops_it()
    {
        ServiceTest<Counter> test = new ServiceTest<Counter>(static () => new(keepsCount: true), _increments)
        {
            Engine = SimEngine.DotNext,
            Duration = Duration.Seconds(5),
            Faults = FaultPlan.Of(FaultKind.Crash),
            Adjust = static drawn => new() { StateMachine = drawn.StateMachine, Workload = drawn.Workload },
        }.InOrder("below-three", static _ => "", static (_, later) => later.AnswerText is not "3");

        string message = SameFailureTwice(() => test.Run(seeds: 1));

        Assert.Contains("below-three", message, StringComparison.Ordinal);
        Assert.Contains("firstSeed: 1), with Engine = SimEngine.DotNext\nshrunk", message, StringComparison.Ordinal);
        Assert.Contains("faults: none", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_fault_test_passes_with_client_code_and_a_leader_job()
    {
        FaultTest<ServiceBugs.Store> test = StoreTest.Of(Bug.None, _target);

        test.ToProperty().Explore(Repeats.Of(quick: 3, full: 100));

        Assert.NotEqual(0, test.Coverage.CommandsApplied);
    }

    [Fact]
    public void A_fault_test_finds_and_shrinks_a_bug_and_names_the_target()
    {
        string message = SameFailureTwice(static () =>
        {
            FaultTest<Cashbook> test = new(static () => new()) { Target = _target, Schedules = { StepsMax = 4 } };
            test.WithCommands(Gen.Constant(new Debit(1))).WithInvariant(static state => state.Balance > -2);
            test.Schedules.Only(FaultStepKind.Command, FaultStepKind.Restart);
            test.ToProperty().Check(Property.Config);
        });

        Assert.Contains("On the simulator with dotnext, after healing: ", message, StringComparison.Ordinal);
        Assert.Contains("with Target = FaultTarget.Simulated(SimEngine.DotNext):\n", message, StringComparison.Ordinal);
        Assert.Matches(@"\[\n(    test\.Command\(new Debit\(1.*\n){2}\]", message);
    }

    [Fact]
    public async Task A_fault_test_refuses_read_leases_by_name()
    {
        FaultTest test = new() { Target = _target, Configure = static options => options.ReadLease = true };

        FaultTestException failure = await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(new(3, 1, [])));

        Assert.Contains("ReadLease: the engine dotnext does not support read leases", failure.Message, StringComparison.Ordinal);
    }

    // The leader's own connection carries the follower's responses, so the two remain a majority.
    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public Task A_refusal_of_connections_has_one_direction(bool refusesLeader, bool commits) => RunWithTwoServersAsync(
        async (run, leader, follower) =>
        {
            run.Cluster.RefuseConnections(refusesLeader ? leader : follower, refusesLeader ? follower : leader);

            Assert.Equal(commits, await run.RequestAsync(leader, new ProposeRequest("x"u8.ToArray())) is CommandReply);
        });

    [Fact]
    public Task A_stream_is_cut_after_its_bytes() => RunWithTwoServersAsync(static async (run, leader, follower) =>
    {
        await using StringWriter trace = new();
        ((SimulatedCluster)run.Cluster).World.Trace = trace;
        run.Cluster.CutStream(leader, follower, bytes: 5);

        await run.WaitAsync(200);

        ((SimulatedCluster)run.Cluster).World.Trace = null;
        Assert.Contains("is cut off after ", trace.ToString(), StringComparison.Ordinal);
    });

    [Fact]
    public void The_built_in_engine_has_one_target() =>
        Assert.Same(FaultTarget.Simulator, FaultTarget.Simulated(SimEngine.Builtin));

    private static Task RunWithTwoServersAsync(Func<ScheduleRun, int, int, Task> step) =>
        new FaultTest { Target = _target }.RunAsync(
            new(2, seed: 1, [new("Step()", run => step(run, run.Cluster.Leader!.Value, 1 - run.Cluster.Leader.Value))]));

    private static string SameFailureTwice(Action run)
    {
        string message = WithoutStack(Assert.ThrowsAny<Exception>(run));
        Assert.Equal(message, WithoutStack(Assert.ThrowsAny<Exception>(run)));
        return message;

        // FsCheck's message has the whole exception of a property.
        static string WithoutStack(Exception failure) => failure.Message.Split("\n   at ")[0];
    }

    private static void RunStory(bool keepsCount, Action<UInt128> ended) => SimWorld.RunSeeds(
        world =>
        {
            world.StartWorkload();
            world.Kill(world.AwaitLeader());
            world.WaitForHealth(static health => health.Voters.Count == 2);
            ended(world.Result.TraceHash);
        },
        options: new()
        {
            Engine = SimEngine.DotNext,
            StateMachine = () => new Counter(keepsCount),
            Workload = _increments,
            Configure = static (_, options) => Processes.WithShortTimeouts(options),
        },
        seeds: 1);
}
