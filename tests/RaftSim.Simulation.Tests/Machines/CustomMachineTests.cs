using System.Text;
using RaftSim.Simulation.Shrinking;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests that bugs in state machines and their workloads end a run with a message that explains them.</summary>
public sealed class CustomMachineTests
{
    private static readonly Duration Span = Duration.Seconds(20);
    private static readonly Workload Work = Workload.Of(
        random => Encoding.UTF8.GetBytes($"set k{random.Below(10)} {random.Below(1_000)}"),
        random => Encoding.UTF8.GetBytes($"k{random.Below(10)}"));

    // A bug in the state machine is found even in a fault-free world, where no server restarts, and the message
    // names its cause.
    [Theory]
    [InlineData(StoreBug.SnapshotLacksKey, "same-answers", "responds to the query \"k7\" with \"\"")]
    [InlineData(StoreBug.SnapshotIsLate, "same-answers", "applied before it is read")]
    [InlineData(StoreBug.Clock, "same-answers", "depends on a clock")]
    [InlineData(StoreBug.OldResults, "same-answers", "earlier queries")]
    [InlineData(StoreBug.OldState, "same-answers", "restored from a snapshot")]
    [InlineData(StoreBug.CountsQueries, "same-answers", "earlier queries")]
    [InlineData(StoreBug.Throws, "no-exceptions", "keys end at k6")]
    [InlineData(StoreBug.NeverResponds, "workload", "ask another one")]
    public void A_bug_is_found_and_its_cause_is_reported(StoreBug bug, string checker, string words)
    {
        Violation violation = Assert.IsType<Violation>(WorldOf(bug).Run(Span).Violation);
        Assert.Equal(checker, violation.Checker);
        Assert.Contains(words, violation.Explanation, StringComparison.Ordinal);
        Assert.Null(WorldOf(StoreBug.None).Run(Span).Violation);
    }

    [Fact]
    public void A_server_that_lost_a_key_is_seen_when_it_is_asked()
    {
        Workload seldom = Workload.Of(
            random => Encoding.UTF8.GetBytes(random.Chance(1, 100) ? "set k7 7" : "set k0 0"),
            _ => "k7"u8.ToArray());
        Assert.Contains(Enumerable.Range(1, 10), seed =>
        {
            SimOptions options = OptionsOf(StoreBug.SnapshotLacksKey) with
            {
                Configure = (_, options) => options with { SnapshotEntries = 20 },
            };
            SimulationResult result = new SimWorld((ulong)seed, servers: 3, options)
                .WithFaults(FaultPlan.Of(FaultKind.Crash))
                .WithWorkload(seldom)
                .Run(Span);
            return result.Elapsed < Span
                && result.Violation!.Explanation.Contains("had restored a snapshot of index", StringComparison.Ordinal);
        });
    }

    [Theory]
    [InlineData("throws", "the workload failed to create a command: System.DivideByZeroException")]
    [InlineData("null", "the workload created a null command")]
    [InlineData("long", "the workload created a command of 1048577 bytes: at most 1048576 are allowed")]
    [InlineData("counts", "a command must depend only on its random source, but")]
    public void Commands_that_break_a_rule_are_reported(string how, string words)
    {
        int made = 0;
        SimWorld world = WorldOf(StoreBug.None).WithWorkload(Workload.Of(_ => how switch
        {
            "throws" => throw new DivideByZeroException(),
            "null" => null!,
            "long" => new byte[(1 << 20) + 1],
            _ => Encoding.UTF8.GetBytes($"{++made}"),
        }));
        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(world.Run(Span).RequireSuccess);
        Assert.StartsWith("seed 31: ", failure.Message, StringComparison.Ordinal);
        Assert.Contains($"workload: {words}", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Commands_may_be_the_same_and_queries_may_be_missing()
    {
        for (ulong seed = 1; seed <= 5; seed++)
        {
            SimulationResult result = SimWorld.Swarm(seed, options => options with
            {
                StateMachine = () => new Counter(keepsCount: true),
                Workload = Workload.Of(_ => "up"u8.ToArray()),
            }).Run(Span).RequireSuccess();
            Assert.True(result.Judged["same-answers"]);
        }
    }

    // Even without queries, a lost state is detected from the answers to later commands.
    [Fact]
    public void A_counter_that_a_snapshot_sets_back_is_found()
    {
        SimOptions options = new()
        {
            StateMachine = () => new Counter(keepsCount: false),
            Workload = Workload.Of(_ => "up"u8.ToArray()),
        };
        Violation violation = Assert.IsType<Violation>(new SimWorld(seed: 32, servers: 3, options).Run(Span).Violation);
        Assert.Equal("same-answers", violation.Checker);
        Assert.Contains("responds to the command \"up\" with \"1\"", violation.Explanation, StringComparison.Ordinal);
    }

    // The seed decides every property of a workload that the test does not set. The replay command does not name
    // a command line, which would repeat a different run.
    [Fact]
    public void A_swarm_draws_what_the_workload_leaves_open()
    {
        // A workload of the test turns these off, so the seed must not draw them.
        string[] builtIn = ["a state machine with", "a job on the leader", "an old release"];
        ulong seed = Enumerable.Range(1, 200).Select(one => (ulong)one)
            .First(one => !builtIn.Any(SimWorld.Swarm(one).Result.Traits.Contains));
        SimulationResult drawn = SimWorld.Swarm(seed).Result;
        SimulationResult own = SimWorld.Swarm(seed, options => options with { Workload = Work }).Result;
        SimulationResult slow = SimWorld.Swarm(seed, options => options with { Workload = Work with { Gap = Span } }).Result;
        Assert.Equal(drawn.Traits, own.Traits);
        Assert.Contains("a request every 20s", slow.Traits, StringComparison.Ordinal);
        Assert.Equal($"the same program again, with SimWorld.Swarm({seed}, ...)", own.ReplayCommand);
    }

    [Fact]
    public void A_failure_is_shrunk_with_the_same_options()
    {
        SimScenario scenario = new() { Seed = 34, IsSwarm = true, Faults = FaultPlan.All, Duration = Duration.Seconds(10) };
        Shrinker shrinker = new(scenario, options => options with
        {
            StateMachine = OptionsOf(StoreBug.SnapshotLacksKey).StateMachine,
            Workload = Work,
        })
        {
            RunsMax = 10,
        };
        ShrunkRun? shrunk = shrinker.Shrink();
        Assert.Equal("same-answers", shrunk?.Result.Violation?.Checker);
        Assert.DoesNotContain(shrunk!.Decisions, entry => entry.Decision.Kind == DecisionKind.Strike);
    }

    private static SimWorld WorldOf(StoreBug bug) => new(seed: 31, servers: 3, OptionsOf(bug));

    private static SimOptions OptionsOf(StoreBug bug)
    {
        TickingClock clock = new();
        return new SimOptions { StateMachine = () => new Store(bug, clock), Workload = Work };
    }

    // Shows a later time at each reading, like the clock of a machine.
    private sealed class TickingClock : TimeProvider
    {
        private long _ticks;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddTicks(++_ticks);
    }
}
