using FsCheck;
using FsCheck.Fluent;
using RaftSim.Server;
using RaftSim.Simulation.Faults;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>
/// Tests fault schedules with the steps that only the simulator has. Its checkers see every step, and in the end every server
/// must vote again.
/// </summary>
public sealed class ScheduleTests
{
    // No sequence of actions violates an invariant, and the cluster always recovers (dissertation §3.2, §3.6).
    [Fact]
    public void No_schedule_causes_a_violation() => Assert.Equal(4, Explore(4).Count);

    [Fact]
    [Extended]
    public void No_schedule_causes_a_violation_although_every_kind_of_step_is_frequent()
    {
        int count = Repeats.Of(quick: 20, full: 300);

        List<SimulationResult> results = Explore(count);

        Assert.Equal(count, results.Count);
        Assert.True(results.Sum(result => result.Elections) > 2 * count, "hardly an election was held");
        AssertEach(
            [FaultKind.Crash, FaultKind.OneWay, FaultKind.Pause, FaultKind.Wipe, FaultKind.Remove],
            kind => Assert.InRange(results.Sum(result => result.Faults[kind]), (count / 5) + 1, long.MaxValue));
    }

    [Fact]
    public async Task A_server_that_has_left_is_a_member_again_after_a_join()
    {
        int voters = 0;
        FaultTest test = new() { AfterHealing = cluster => voters = cluster.Leader!.Voters.Count };

        await test.RunAsync(new(3, seed: 1, [FaultStep.Leave(1), FaultStep.Wait(500), FaultStep.Join()]));

        Assert.Equal(3, voters);
    }

    [Fact]
    public void A_defect_is_found_and_shrunk_to_its_cause()
    {
        // Every second machine counts the third command wrong.
        int made = 0;
        FaultTest<ForgetfulMachine> test =
            new(() => new(made++ % 2 == 0)) { Schedules = { Commands = Gen.Constant("x"u8.ToArray()) } };

        Exception failure = Assert.ThrowsAny<Exception>(() => test.ToProperty().Check(Property.Config));

        Assert.Matches("replied to command \"x\" at index \\d+ with .+, but server \\d with ", failure.Message);
        Assert.DoesNotContain("SimWorld", failure.ToString().Split("\n   at ")[0], StringComparison.Ordinal);
        Assert.Matches(
            @"await test\.RunAsync\(new FaultSchedule\(servers: 3, seed: \d+,\n"
                + """\[\n(    FaultStep\.Command\("x"\),\n){3}\]\)\);""",
            failure.Message);
    }

    // The leader sends the entry that adds s3 to s3 alone, and is deposed. So s3 must not take that entry for its admission.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public Task A_joining_server_asks_again_when_its_admission_is_lost(ulong seed) => new FaultTest
    {
        AfterHealing = static cluster => Assert.Equal([0, 1, 2, 3], cluster.Leader!.Voters),
    }.RunAsync(new(3, seed,
    [
        FaultStep.TransferLeadership(0), FaultStep.Wait(200), FaultStep.Partition(1, 2), FaultStep.Join(), FaultStep.Wait(1_500),
    ]));

    // s2 is pruned before it learns of s3, which is the only member in the end. So s2 cannot return.
    [Fact]
    public Task A_pruned_server_that_knows_no_member_is_not_awaited() => new FaultTest
    {
        AfterHealing = static cluster => Assert.Equal([3], cluster.Leader!.Voters),
    }.RunAsync(new FaultSchedule(servers: 3, seed: 495951,
    [
        FaultStep.Crash(2), FaultStep.Join(), FaultStep.Leave(FaultStep.Leader), FaultStep.Wait(1500), FaultStep.Leave(1),
    ]));

    // If it started again, even briefly, it could rejoin.
    [Fact]
    public async Task A_server_that_leaves_after_a_pause_stays_down()
    {
        SimulatedCluster? cluster = null;
        FaultTest test = new() { Target = new("the simulator", setup => cluster = new(setup)) };

        await test.RunAsync(new(3, seed: 1, [FaultStep.Pause(0, 100), FaultStep.Wait(200), FaultStep.Leave(0)]));

        Assert.False(cluster!.IsRunning(0));
        Assert.Equal(1, cluster.World.At(0).Incarnation);
    }

    [Fact]
    public void A_schedule_replays_exactly()
    {
        foreach (FaultSchedule schedule in new FaultScheduleGenerator().ToArbitrary().Generator.Sample(5, new Rnd(1, 7), 10))
        {
            Assert.Equal(TraceOf(schedule), TraceOf(schedule));
        }

        static UInt128 TraceOf(FaultSchedule schedule)
        {
            SimulatedCluster? cluster = null;
            new FaultTest { Target = new("the simulator", setup => cluster = new(setup)) }.RunAsync(schedule).GetAwaiter()
                .GetResult();
            return cluster!.World.Result.TraceHash;
        }
    }

    private static List<SimulationResult> Explore(int count)
    {
        List<SimulationResult> results = [];
        FaultTest test = new()
        {
            Target = new("the simulator", setup => new BudgetedCluster(setup, results.Add)),
            Schedules =
            {
                Servers = Gen.Elements(1, 2, 3, 3, 4, 5, 5),
                StepsMax = 50,
                Commands = Gen.Choose(0, 999).Select(BitConverter.GetBytes),
                Weights = { [FaultStepKind.Command] = 5, [FaultStepKind.Join] = 0, [FaultStepKind.Leave] = 0 },
                CustomSteps =
                {
                    (2, Gen.Choose(0, 4).Select(Wipe)),
                    (2, Gen.Choose(0, 4).Select(Remove)),
                    (1, Gen.Choose(0, 11).Select(Disorder)),
                },
            },
        };

        test.ToProperty().Explore(count);
        return results;
    }

    private static FaultStep Wipe(int number) => WithinBudget(
        $"Wipe({number})", number, static (budget, server) => budget.CanLoseDisk(server),
        static (_, cluster, server) => cluster.World.Wipe(server));

    private static FaultStep Remove(int number) => WithinBudget(
        $"Remove({number})", number, static (budget, _) => budget.CanRemove(), static (run, cluster, server) =>
        {
            RemoveServerRequest request = new(null, cluster.AddressOf(server).Value);
            cluster.Budget.RecordRemoval(cluster.World.Request(cluster.Leader ?? 0, request));
            cluster.World.Faults.Increment(FaultKind.Remove);
            run.Readmissions.Begin(server);
        });

    private static FaultStep Disorder(int variant) => new($"Disorder({variant})", run =>
    {
        SimNetwork network = ((SimulatedCluster)run.Cluster).World.Network;
        network.Options = network.Options with
        {
            DuplicatePerMille = variant % 4 * 50, ReorderPerMille = variant % 3 * 100, SlowPerMille = variant / 4 * 30,
        };
        return Task.CompletedTask;
    });

    // The budget treats a server as possibly dead for 5 s after a fault. So half of these steps first end the faults, and wait.
    private static FaultStep WithinBudget(
        string code, int number, Func<FaultBudget, int, bool> isAllowed, Action<ScheduleRun, BudgetedCluster, int> action) =>
            new(code, async run =>
    {
        BudgetedCluster cluster = (BudgetedCluster)run.Cluster;
        int server = run.Resolve(number);
        if (number % 2 == 0 && cluster.Count > 2)
        {
            await new ConvergenceCheck(run).ConvergeAsync();
            await run.WaitUntilAsync(() => isAllowed(cluster.Budget, server), 5_500);
        }

        if (cluster.Leader is not null && isAllowed(cluster.Budget, server))
        {
            action(run, cluster, server);
        }
    });

    private sealed class BudgetedCluster(ClusterSetup setup, Action<SimulationResult> finished) : SimulatedCluster(setup)
    {
        public FaultBudget Budget => field ??= new(World.Parts, ignoresSuspects: false);

        public override Task CheckConvergedAsync(ScheduleRun run)
        {
            run.Clients.Stop();
            World.Settle();
            World.Runner.NewLiveness().Check();
            World.RequireLogs();
            finished(World.Result);
            return Task.CompletedTask;
        }
    }
}
