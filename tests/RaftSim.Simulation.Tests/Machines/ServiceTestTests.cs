using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftSim.Server;
using RaftSim.Simulation.Shrinking;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests campaigns with the invariants of a user, on a lock with a lease.</summary>
public sealed class ServiceTestTests
{
    private static readonly TimeSpan _lease = TimeSpan.FromSeconds(2);

    private static readonly Workload _takes =
        Workload.Of(random => Encoding.UTF8.GetBytes($"take {random.Below(3)}")) with { Gap = Duration.Milliseconds(300) };

    /// <summary>What is wrong with the lock.</summary>
    public enum LockBug
    {
        None,
        WallClock,
        CountedFence,
    }

    [Fact]
    public void A_correct_lock_passes()
    {
        int seeds = Repeats.Of(3, 300);
        Assert.Equal((ulong)seeds, TestOf(LockBug.None).Run(seeds, FaultSeeds.First).Worlds);
    }

    [Theory]
    [InlineData(LockBug.WallClock, FaultKind.ClockJump, "lease-lasts", "has a wall clock that jumps")]
    [InlineData(LockBug.CountedFence, FaultKind.Restore, "fence-grows", "an operator restores an archive")]
    public void A_bug_is_found_and_shrunk(LockBug bug, FaultKind fault, string invariant, string cause)
    {
        ServiceTest<Lock> test = TestOf(bug, FaultPlan.Of(fault));

        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() => test.Run(seeds: 20));

        Assert.Equal(invariant, failure.Result!.Violation!.Checker);
        Assert.InRange(failure.Result.Requests, 2, 20);
        Assert.Contains(cause, failure.Message, StringComparison.Ordinal);
        Assert.Contains($"Run(seeds: 1, firstSeed: {failure.Result.Seed})", failure.Message, StringComparison.Ordinal);
        Assert.Matches("\ncommands:\n  \"take \\d\" -> \"\\d+\"", failure.Message);
    }

    [Theory]
    [InlineData(false, "it does not hold")]
    [InlineData(true, "a second grant")]
    public void A_broken_state_is_reduced_to_its_commands(bool throws, string text)
    {
        ServiceTest<Lock> test = FaultFree().Always(
            "once",
            (machine, _) => machine.Grants < 2 || (throws ? throw new InvalidOperationException("a second grant") : false));

        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() => test.Run());

        Assert.StartsWith("seed 1: FAILED", failure.Message, StringComparison.Ordinal);
        Assert.Contains(text, failure.Result!.Violation!.Explanation, StringComparison.Ordinal);
        Assert.Equal("once", failure.Result.Violation.Checker);
        Assert.Contains("faults: none", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Commands_have_the_real_times_of_their_requests()
    {
        List<SimCommand> commands = [];
        FaultFree().InOrder("times", _ => "", Keep).Run(seeds: 1);

        AssertEach(commands, command => Assert.InRange(command.AppliedAt - command.AskedAt, new(1), TimeSpan.FromSeconds(3)));
        Assert.InRange(commands.DistinctBy(command => command.AskedAt).Count(), 10, 100);

        bool Keep(SimCommand earlier, SimCommand later)
        {
            commands.Add(later);
            return later.Entry.Index > earlier.Entry.Index;
        }
    }

    // An invariant that cannot fail, because its key skips every command, does not pass.
    [Fact]
    public void An_invariant_without_work_fails()
    {
        ServiceTest<Lock> test = FaultFree().InOrder("idle", _ => null, (_, _) => false);
        Assert.StartsWith(
            "idle: there was nothing to check",
            Assert.Throws<SimulationFailedException>(() => test.Run(seeds: 1)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_failure_that_does_not_reproduce_is_reported()
    {
        int calls = 0;
        ServiceTest<Lock> test = FaultFree().Always("fickle", (_, _) => calls++ > 0);
        Assert.Matches(
            "(?s)fickle: .*not shrunk: .*commands:\n  \"take",
            Assert.Throws<SimulationFailedException>(() => test.Run()).Message);
    }

    [Fact]
    public void The_shrinker_repeats_a_world_and_shows_its_commands()
    {
        string command = $"take {new string('x', 70)}";
        SimScenario scenario = new() { Seed = 2, IsSwarm = true, Faults = FaultPlan.All, Duration = Duration.Seconds(5) };
        SimulationResult failed = SimWorld.Swarm(2, Adjust).Run(scenario.Duration);

        DecisionLog log = new();
        Assert.Equal(failed.TraceHash, scenario.Record(log, Adjust).TraceHash);
        Assert.Contains(log.Entries, entry => entry.Words.Contains(command, StringComparison.Ordinal));
        Assert.NotNull(new Shrinker(scenario, Adjust) { RunsMax = 3 }.Shrink());

        SimOptions Adjust(SimOptions options) => options with
        {
            StateMachine = FailingAtFourthCommand,
            Workload = Workload.Of(_ => Encoding.UTF8.GetBytes(command)) with { Gap = Duration.Milliseconds(300) },
        };
    }

    private static ServiceTest<Lock> FaultFree() =>
        new(() => new Lock(LockBug.None), _takes) { Faults = FaultPlan.None, Duration = Duration.Seconds(8) };

    private static ServiceTest<Lock> TestOf(LockBug bug, FaultPlan? faults = null) =>
        new ServiceTest<Lock>(() => new Lock(bug), _takes) { Faults = faults ?? FaultPlan.All }
            .Always("sees-its-entry", (machine, entry) => machine.Last == entry.Index)
            .InOrder("fence-grows", Granted, (earlier, later) => FenceOf(later) > FenceOf(earlier))
            .InOrder(
                "lease-lasts",
                Granted,
                (earlier, later) => later.Restores > earlier.Restores || later.AppliedAt >= earlier.AskedAt + _lease);

    private static string? Granted(SimCommand command) => command.Answer.IsEmpty ? null : "the lock";

    private static ulong FenceOf(SimCommand command) => ulong.Parse(command.AnswerText, CultureInfo.InvariantCulture);

    private sealed class Lock(LockBug bug) : SimpleStateMachine
    {
        private long _end;

        public long Grants { get; private set; }

        public LogIndex Last { get; private set; }

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            Last = entry.Index;
            long now = bug == LockBug.WallClock ? entry.Time.ToDateTimeOffset().Ticks : entry.ClusterTime.Ticks;
            if (now >= _end)
            {
                _end = now + _lease.Ticks;
                Grants++;
                result.Write(Encoding.UTF8.GetBytes(bug == LockBug.CountedFence ? $"{Grants}" : $"{entry.Index}"));
            }
        }

        protected override void Save(IBufferWriter<byte> state) =>
            state.Write(JsonSerializer.SerializeToUtf8Bytes<long[]>([_end, Grants]));

        protected override void Load(ReadOnlyMemory<byte> state)
        {
            long[] saved = JsonSerializer.Deserialize<long[]>(state.Span)!;
            _end = saved[0];
            Grants = saved[1];
        }
    }

    private static StubStateMachine FailingAtFourthCommand()
    {
        int count = 0;
        return new() { OnApply = (_, _) => Assert.InRange(++count, 1, 3) };
    }
}
