using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Shrinking;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation.Tests.Shrinking;

/// <summary>Tests that a failing run is reduced to its essential parts, which still fail in the same way.</summary>
[Extended]
public sealed class ShrinkerTests
{
    private const ulong Seed = 43;

    private static readonly FaultPlan Plan = FaultPlan.Of(
        FaultKind.Crash, FaultKind.Remove, FaultKind.Pause, FaultKind.Partition, FaultKind.Drop, FaultKind.Burst);

    [Fact]
    public void A_run_is_reduced_to_exactly_the_decisions_that_cause_the_failure()
    {
        ShrunkRun left = Shrink(() => new FailsAfterRemoval());
        Assert.True(left.Before > 1_000, $"{left.Before} decisions are easily reduced");
        Assert.Equal(
            [FaultKind.Crash, FaultKind.Crash, FaultKind.Remove],
            left.Decisions.Select(entry => entry.Decision.Fault).Order());
        AssertEach(left.Decisions, entry => Assert.Equal(DecisionKind.Strike, entry.Decision.Kind));
        Assert.Equal(FailsAfterRemoval.CheckerName, left.Result.Violation!.Checker);
        Assert.Equal(SwarmTraits.All, left.Scenario.Calm);
        Assert.Equal(left.Result.Violation.Time, left.Scenario.Duration);
    }

    [Fact]
    public void Requests_and_messages_that_matter_are_kept()
    {
        // After the faults have ended, every server gets one more request.
        ShrunkRun asked = Shrink(() => new FailsAfterCommands(commands: 4 + 3, isTwice: false));
        Assert.Equal(4, asked.Decisions.Count);
        AssertEach(asked.Decisions, entry => Assert.Equal(DecisionKind.Request, entry.Decision.Kind));

        SimScenario lossless = Scenario with { Faults = FaultPlan.Of(FaultKind.Duplicate, FaultKind.Pause) };
        ShrunkRun twice = Assert.IsType<ShrunkRun>(
            new Shrinker(lossless, With(() => new FailsAfterCommands(commands: 1 + 3, isTwice: true))).Shrink());
        Assert.Equal(
            [DecisionKind.Message, DecisionKind.Request],
            twice.Decisions.Select(entry => entry.Decision.Kind).Order());
    }

    [Fact]
    public void A_shrunk_run_can_be_written_and_read_again()
    {
        ShrunkRun left = Shrink(() => new FailsAfterRemoval());
        SimScenario read = SimScenario.Parse(left.ToScenario());
        Assert.Equal(left.Scenario.ToString(), read.ToString());
        SimulationResult again = read.Run(adjust: With(() => new FailsAfterRemoval()));
        Assert.Equal(left.Result.TraceHash, again.TraceHash);
        Assert.Equal(left.Result.Violation, again.Violation);

        using StringWriter trace = new();
        left.WriteTrace(trace);
        Assert.Contains($" FAILED {FailsAfterRemoval.CheckerName}: ", trace.ToString(), StringComparison.Ordinal);
        Assert.Contains("3 of ", left.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_failure_after_the_faults_end_is_reduced_to_a_short_fault_period()
    {
        ShrunkRun left = Shrink(() => new FailsAtEnd());
        DecisionEntry only = Assert.Single(left.Decisions);
        Assert.Equal(FaultKind.Crash, only.Decision.Fault);
        Assert.True(left.Scenario.Duration < only.At + Duration.Seconds(2), $"{left.Scenario.Duration} after {only.At}");
        Assert.True(left.Result.Violation!.Time > left.Scenario.Duration);
    }

    // New servers join when the seed decides, however short the run becomes. A failure that depends on them ends
    // the run at that moment, and the written scenario gives the same run.
    [Theory]
    [InlineData(2)]
    [InlineData(20)]
    public void A_failure_that_needs_new_servers_keeps_their_join_times(int runsMax)
    {
        SimScenario scenario = new() { Seed = 2, Zones = 3, IsSwarm = true, Faults = FaultPlan.Of(FaultKind.Crash) };
        int founders = scenario.ServerCount - SimWorld.Swarm(2, faults: scenario.Faults, zones: 3).Options.Newcomers;
        ShrunkRun left = Assert.IsType<ShrunkRun>(
            new Shrinker(scenario, With(() => new FailsOnLateJoin(founders))) { RunsMax = runsMax }.Shrink());
        Assert.Equal("latecomer", left.Result.Violation!.Checker);
        Assert.Equal(left.Result.Violation.Time, left.Scenario.Duration);
        SimScenario read = SimScenario.Parse(left.ToScenario());
        Assert.Equal(left.Scenario.ToString(), read.ToString());
        Assert.Equal(left.Result.TraceHash, read.Run(adjust: With(() => new FailsOnLateJoin(founders))).TraceHash);
    }

    [Fact]
    public void A_failure_that_is_not_reproduced_is_reported_as_first_observed()
    {
        int runs = 0;
        ShrunkRun left = Assert.IsType<ShrunkRun>(
            new Shrinker(Scenario, options => runs++ == 0 ? With(() => new FailsAfterRemoval())(options) : options).Shrink());
        Assert.Equal(FailsAfterRemoval.CheckerName, left.Result.Violation!.Checker);
        Assert.Null(left.Scenario.Only);
    }

    [Fact]
    public void Steps_after_the_failure_are_dropped()
    {
        SimScenario script = SimScenario.Parse("for 20s\nat 2s expect voters 5\nat 9s heal\n");
        ShrunkRun left = Assert.IsType<ShrunkRun>(new Shrinker(script).Shrink());
        Assert.Equal(left.Scenario.ToString(), SimScenario.Parse(left.ToScenario()).ToString());
        Assert.Equal(Duration.Seconds(2), left.Scenario.Duration);
    }

    [Fact]
    public void Steps_that_the_failure_does_not_need_are_dropped()
    {
        SimScenario script = SimScenario.Parse(
            "for 20s\nat 3s pause s1 1s\nat 5s transfer leader s2\nat 6s slow-disk s0 3\n"
            + "at 8s kill s0 s1\nat 15s expect leader\n");

        ShrunkRun left = Assert.IsType<ShrunkRun>(new Shrinker(script).Shrink());

        Assert.Equal(["kill", "expect"], left.Scenario.Steps.Select(static step => step.Verb));
    }

    [Theory]
    [InlineData("heal")]
    [InlineData("update-peers s2")]
    [InlineData("end-copies")]
    [InlineData("remove s2 s0")]
    public void A_repair_before_a_missed_expectation_is_kept(string repair)
    {
        SimScenario script = SimScenario.Parse($"for 20s\nat 5s kill s0 s1\nat 9s {repair}\nat 15s expect leader\n");

        ShrunkRun left = Assert.IsType<ShrunkRun>(new Shrinker(script).Shrink());

        Assert.Contains(repair, left.Scenario.Steps.Select(static step => step.Text), StringComparer.Ordinal);
    }

    [Fact]
    public void Shrinking_respects_its_run_limit_and_reports_progress()
    {
        List<ShrinkProgress> reports = [];
        Shrinker shrinker = new(Scenario, With(() => new FailsAfterRemoval()))
        {
            RunsMax = 5,
            Progress = reports.Add,
        };
        ShrunkRun left = Assert.IsType<ShrunkRun>(shrinker.Shrink());
        Assert.Equal(FailsAfterRemoval.CheckerName, left.Result.Violation!.Checker);
        Assert.Equal(6, left.Runs);
        Assert.Equal([1, 2, 3, 4, 5, 6], reports.Select(progress => progress.Runs));
    }

    [Fact]
    public void Cancelled_shrinking_returns_the_smallest_run_so_far()
    {
        int runs = 0;
        Shrinker shrinker = new(Scenario, With(() => new FailsAfterRemoval()))
        {
            IsCancelled = () => runs >= 4,
            Progress = progress => runs = progress.Runs,
        };
        ShrunkRun left = Assert.IsType<ShrunkRun>(shrinker.Shrink());
        Assert.Equal(FailsAfterRemoval.CheckerName, left.Result.Violation!.Checker);
        Assert.Equal(5, left.Runs);
        Assert.True(left.IsCut);

        ShrunkRun untried = Assert.IsType<ShrunkRun>(new Shrinker(Scenario, With(() => new FailsAfterRemoval()))
        {
            IsCancelled = () => true,
        }.Shrink());
        Assert.EndsWith("after 2 runs: nothing else was tried", untried.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_run_that_does_not_fail_is_not_shrunk() => Assert.Null(new Shrinker(Scenario).Shrink());

    // A run can fail because something never happened. No decision causes such a failure, so it is reported unchanged.
    [Fact]
    public void A_failure_caused_by_a_missing_fault_is_left_unchanged()
    {
        SimScenario never = Scenario with { Servers = 1, Faults = FaultPlan.Of(FaultKind.Bridge) };
        ShrunkRun left = Assert.IsType<ShrunkRun>(new Shrinker(never).Shrink());
        Assert.Equal("never-struck", left.Result.Violation!.Checker);
        Assert.Null(left.Scenario.Only);
    }

    [Fact]
    public void A_run_that_exceeds_a_time_limit_still_exceeds_it_after_shrinking()
    {
        SimScenario slow = Scenario with
        {
            Faults = FaultPlan.None,
            Duration = Duration.Seconds(10),
            Requirements = [new Requirement(RunMeasure.Commands, 50, Duration.Microseconds(1))],
        };
        ShrunkRun left = Assert.IsType<ShrunkRun>(new Shrinker(slow) { RunsMax = 60 }.Shrink());
        Assert.Equal("required", left.Result.Violation!.Checker);
        Assert.Contains(" is required, but the result was ", left.Result.Violation.Explanation, StringComparison.Ordinal);
        Assert.NotEmpty(left.Decisions);
    }

    private static SimScenario Scenario { get; } = new()
    {
        Seed = Seed,
        Servers = 3,
        IsSwarm = true,
        Faults = Plan,
        Duration = Duration.Seconds(40),
    };

    private static ShrunkRun Shrink(Func<IChecker> checker) =>
        Assert.IsType<ShrunkRun>(new Shrinker(Scenario, With(checker)).Shrink());

    private static Func<SimOptions, SimOptions> With(Func<IChecker> checker) =>
        options => options with { Checkers = [checker()] };

    // Fails once servers have stopped twice and the removal of a server has been requested. The final requests of a run do both
    // without any decision, so they do not count.
    private sealed class FailsAfterRemoval : IChecker
    {
        public const string CheckerName = "grudge";

        private int _stopped;
        private bool _isRemoved;
        private bool _hasEnded;

        public string Name => CheckerName;

        public void Stopped(int server)
        {
            _stopped++;
            Judge();
        }

        public void Requested(int server, ServerRequest request)
        {
            _isRemoved |= request is RemoveServerRequest { Id: not "unknown", Address: not "nowhere:4647" };
            Judge();
        }

        public void Ended(int server, in RaftSim.Raft.RaftStatus status, ReplicaLog log) => _hasEnded = true;

        private void Judge()
        {
            if (_stopped >= 2 && _isRemoved && !_hasEnded)
            {
                throw new ViolationException(Name, "enough");
            }
        }
    }

    // Fails after the given number of commands and, if required, after a message has arrived twice.
    private sealed class FailsAfterCommands(int commands, bool isTwice) : IChecker
    {
        private int _commands;
        private int _sent;
        private int _received;
        private bool _wasTwice = !isTwice;
        private bool _hasEnded;

        public string Name => "offended";

        public void Sent(int server, in Envelope envelope) => _sent++;

        public void Received(int server, in Envelope envelope) => _wasTwice |= ++_received > _sent;

        public void Ended(int server, in RaftSim.Raft.RaftStatus status, ReplicaLog log) => _hasEnded = true;

        public void Requested(int server, ServerRequest request)
        {
            // The commands that keep a leader busy during a transfer, or measure how prompt it is, do not count.
            _commands += request is ProposeRequest { Payload.Span: var text }
                && !text.StartsWith("load "u8) && !text.StartsWith("prompt "u8) ? 1 : 0;
            if (_commands >= commands && _wasTwice && !_hasEnded)
            {
                throw new ViolationException(Name, "enough");
            }
        }
    }

    // Fails when a server that joins later is first observed, if many entries are committed by then.
    private sealed class FailsOnLateJoin(int founders) : IChecker
    {
        private bool _hasCome;
        private LogIndex _committed;

        public string Name => "latecomer";

        public void Observe(in ServerObservation observation)
        {
            bool isNew = observation.Server >= founders;
            if (isNew && !_hasCome && _committed.Value >= 20)
            {
                throw new ViolationException(Name, $"s{observation.Server} is late");
            }

            _hasCome |= isNew;
            _committed = observation.Now.Commit > _committed ? observation.Now.Commit : _committed;
        }
    }

    // Fails at the end of a run in which a server has stopped.
    private sealed class FailsAtEnd : IChecker
    {
        private int _stopped;

        public string Name => "resentment";

        public void Stopped(int server) => _stopped++;

        public void Ended(int server, in RaftSim.Raft.RaftStatus status, ReplicaLog log)
        {
            if (_stopped > 0)
            {
                throw new ViolationException(Name, "it was not forgotten");
            }
        }
    }
}
