using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests worlds with a planted defect. It is found and named, and the result shows how to reproduce it.</summary>
public sealed class BrokenWorldTests
{
    private static readonly Duration Span = Duration.Seconds(20);

    [Fact]
    public void A_state_machine_that_is_not_deterministic_ends_the_run()
    {
        int made = 0;
        SimOptions options = new() { StateMachine = () => new ForgetfulMachine(made++ == 0) };
        SimWorld world = new(seed: 601, servers: 3, options);
        SimulationResult result = world.Run(Span);
        Violation violation = Assert.IsType<Violation>(result.Violation);
        Assert.Equal("state-machine-safety", violation.Checker);
        Assert.Contains("a different result", violation.Explanation, StringComparison.Ordinal);
        Assert.Equal(result.Elapsed, violation.Time);
        Assert.True(result.Elapsed < Span);
        Assert.Contains("601", result.ReplayCommand, StringComparison.Ordinal);
        string text = result.ToString();
        string[] verdict = text.Split("FAILED after ")[1].Split(": ");
        Assert.Equal("state-machine-safety", verdict[1]);
        Assert.InRange(Duration.Parse(verdict[0]).Nanos, violation.Time.Nanos * 99 / 100, violation.Time.Nanos * 101 / 100);
        Assert.Contains($"replay: {result.ReplayCommand}", text, StringComparison.Ordinal);

        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(result.RequireSuccess);
        Assert.StartsWith("seed 601: ", failure.Message, StringComparison.Ordinal);
        Assert.Same(result, failure.Result);
    }

    [Fact]
    public void A_state_machine_that_throws_ends_the_run()
    {
        SimWorld world = new(seed: 602, servers: 3, new SimOptions { StateMachine = Throwing });
        Violation violation = Assert.IsType<Violation>(world.Run(Span).Violation);
        Assert.Equal("no-exceptions", violation.Checker);
        Assert.Contains("out of ink", violation.Explanation, StringComparison.Ordinal);
    }

    [Fact]
    public void A_checker_of_the_user_ends_the_run_and_is_reported()
    {
        SimWorld world = new(seed: 603, servers: 3, new SimOptions { Checkers = [new FailsAfterReplies(10)] });
        SimulationResult result = world.Run(Span);
        Assert.Equal("impatience", result.Violation!.Checker);
        Assert.Equal("10 answers are enough", result.Violation.Explanation);
        Assert.Equal(10, result.Answered);
    }

    // If a checker itself throws an exception, the result names the checker and blames no server. This holds
    // wherever it was called: during a step of a server or its state machine, or between steps.
    [Theory]
    [InlineData("answer")]
    [InlineData("message")]
    [InlineData("command")]
    [InlineData("observation")]
    public void A_checker_that_throws_is_named_and_no_server(string at)
    {
        SimWorld world = new(seed: 609, servers: 3, new SimOptions { Checkers = [new ThrowingChecker(at)] });
        Violation violation = Assert.IsType<Violation>(world.Run(Span).Violation);
        Assert.Equal("clumsiness", violation.Checker);
        Assert.Contains($"divided by zero at an {at}", violation.Explanation, StringComparison.Ordinal);
    }

    // Random disk failures end together with all other faults. Here the disks fail often and stall. Each world
    // recovers at the end of its run, which it could not do if the failures continued.
    [Fact]
    public void Random_failures_end_with_all_other_faults()
    {
        SimDiskOptions bad = new() { FailuresPerMillion = 50_000, SyncFailuresPerMillion = 50_000, StallsPerMillion = 50_000 };
        for (ulong seed = 610; seed < 615; seed++)
        {
            SimWorld world = new(seed, servers: 3, new SimOptions { Disk = bad });
            SimulationResult result = world.Run(Span).RequireSuccess();
            Assert.True(result.Faults[FaultKind.FailedSync] > 0 && result.Faults[FaultKind.FailedIo] > 0);
        }
    }

    // A leader that treats live servers as dead is detected, even if nothing else is wrong. Here all servers vote
    // and are up to date, but count as dead after a nanosecond of silence.
    [Fact]
    public void A_leader_that_treats_live_servers_as_dead_is_detected()
    {
        SimWorld world = new(seed: 616, servers: 5, new SimOptions
        {
            Configure = (_, options) => options with
            {
                FailureTimeout = new Duration(1),
                InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = false },
            },
        });
        Violation violation = Assert.IsType<Violation>(world.Run(Span).Violation);
        Assert.Equal("liveness", violation.Checker);
        Assert.Contains("does not consider every server alive", violation.Explanation, StringComparison.Ordinal);
    }

    [Fact]
    public void A_script_ends_with_the_violation_and_goes_no_further()
    {
        SimWorld world = new(seed: 604, servers: 3, new SimOptions { Checkers = [new FailsAfterReplies(1)] });
        int leader = world.AwaitLeader();
        world.Begin(leader, "once");
        SimulationFailedException failure =
            Assert.Throws<SimulationFailedException>(() => world.RunFor(Duration.Seconds(1)));
        Assert.Equal("impatience", failure.Result!.Violation!.Checker);
        Duration stopped = world.Now;
        Assert.Throws<SimulationFailedException>(() => world.RunFor(Duration.Seconds(1)));
        Assert.Throws<SimulationFailedException>(() => world.RunUntil(() => true, Duration.Seconds(1)));
        Assert.Equal(stopped, world.Now);
    }

    [Fact]
    public void A_world_that_does_not_recover_is_reported_with_the_state_of_every_server()
    {
        SimWorld world = SimWorld.Swarm(605, 3, FaultPlan.None);
        world.Network.Options = LinkOptions.Calm with { DropPerMille = 1_000 };
        world.RunFor(Duration.Seconds(5));
        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() => world.Runner.NewLiveness().Check());
        Assert.Equal("liveness", failure.Result!.Violation!.Checker);
        Assert.Contains("no leader", failure.Message, StringComparison.Ordinal);
        Assert.Contains("s2 Follower term 0", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_server_with_another_state_is_detected(bool isSettings)
    {
        SimWorld world = new(seed: 608);
        world.AwaitLeader();
        world.AwaitTally(0);
        world.RunFor(Duration.Seconds(5));
        world.RequireLogs();
        CommandId nobody = default;
        if (isSettings)
        {
            world.Node(1).State.Apply(
                new SetAutopilotCommand(AutopilotConfig.Default, null) { Id = nobody, Time = default }, new LogIndex(9));
        }
        else
        {
            SessionUse use = new(SessionVerb.Keep, default, default, Duration.Seconds(1));
            world.Node(1).State.Apply(new SessionCommand(use, default) { Id = nobody, Time = default });
        }

        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(world.RequireLogs);
        Assert.Equal("same-state", failure.Result!.Violation!.Checker);
    }

    // The result has a replay command only if the command would repeat the run, which must depend on nothing but the seed.
    [Fact]
    public void The_replay_command_is_given_where_it_repeats_the_run()
    {
        SimulationResult swarm = SimWorld.Swarm(606, faults: FaultPlan.Of(FaultKind.Crash)).Run(Duration.Seconds(2));
        string options = $"--seed 606 --servers {swarm.Servers} --duration 2s --faults crash";
        Assert.Equal($"dotnet run --project src/RaftSim.Cli -- simulate {options}", swarm.ReplayCommand);
        Assert.Equal(
            swarm.TraceHash,
            SimWorld.Swarm(606, swarm.Servers, FaultPlan.Of(FaultKind.Crash)).Run(Duration.Seconds(2)).TraceHash);

        const string Own = "the same program again, with new SimWorld(607, 3, ...)";
        Assert.Equal(Own, new SimWorld(seed: 607).Run(Duration.Seconds(2)).ReplayCommand);
        SimWorld script = SimWorld.Swarm(607, 3);
        script.RunFor(Duration.Seconds(2));
        Assert.Equal(Own, script.Result.ReplayCommand);
        Assert.Equal(Own, SimWorld.Swarm(607, 3).WithFaults(FaultPlan.None).Run(Duration.Seconds(2)).ReplayCommand);
    }

    private static StubStateMachine Throwing() =>
        new() { OnApply = static (_, _) => throw new InvalidOperationException("out of ink") };

    private sealed class FailsAfterReplies(int enough) : IChecker
    {
        private int _answers;

        public string Name => "impatience";

        public void Replied(in ReplyObservation observation)
        {
            if (++_answers == enough)
            {
                throw new ViolationException(Name, $"{enough} answers are enough");
            }
        }
    }

    private sealed class ThrowingChecker(string at) : IChecker
    {
        public string Name => "clumsiness";

        public void Observe(in ServerObservation observation) => Throw("observation");

        public void Sent(int server, in Envelope envelope) => Throw("message");

        public void Applied(in AppliedObservation observation) => Throw("command");

        public void Replied(in ReplyObservation observation) => Throw("answer");

        private void Throw(string now)
        {
            if (now == at)
            {
                throw new DivideByZeroException($"divided by zero at an {at}");
            }
        }
    }
}
