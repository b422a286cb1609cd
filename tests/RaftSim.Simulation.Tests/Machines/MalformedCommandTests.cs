using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests that commands which a state machine refuses stay out of the log.</summary>
public sealed class MalformedCommandTests
{
    private static readonly Workload _halfMalformed =
        Workload.Of(random => [(byte)random.Below(2)]) with { SessionsPerMille = 400 };

    [Fact]
    public void Malformed_commands_are_refused_under_all_faults()
    {
        List<SimRequest> refused = [];
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(2, 150)))
        {
            SimWorld world = SimWorld.Swarm(
                seed, options => options with { StateMachine = () => new Divider(() => true), Workload = _halfMalformed });
            world.Run(Duration.Seconds(15)).RequireSuccess();
            refused.AddRange(world.Requests.Where(request => request.Reply is ErrorReply { Reason: ReasonCode.CommandRefused }));
        }

        AssertEach(refused, request => Assert.EndsWith(": zero", ((ErrorReply)request.Reply!).Text, StringComparison.Ordinal));
        Assert.Contains(refused, request => request.Request is ProposeRequest { Session: null });
        Assert.Contains(refused, request => request.Request is ProposeRequest { Session: not null });
    }

    // A follower does not pass a malformed command on to a leader that checks nothing, such as one of an older release.
    [Fact]
    public void A_follower_refuses_what_its_leader_would_accept()
    {
        IStateMachine? careless = null;
        SimWorld world = new(1, 3, new() { StateMachine = Create });
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(10)));
        world.RunFor(Duration.Seconds(2));
        careless = world.StateMachine(world.Leader!.Value);
        SimRequest request = world.Propose((world.Leader.Value + 1) % 3, new byte[] { 0 });
        world.RunFor(Duration.Seconds(1));
        Assert.Equal(ReasonCode.CommandRefused, Assert.IsType<ErrorReply>(request.Reply).Reason);

        Divider Create()
        {
            Divider? machine = null;
            return machine = new Divider(() => machine != careless);
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("x")]
    public void A_refusal_is_one_line(string shift)
    {
        string message = $"a\r\nb\u2028c\ed {shift}{string.Concat(Enumerable.Repeat("😀", 5_000))}{shift}\nend";
        SimWorld world = new(1, 1, new() { StateMachine = () => new RejectingMachine(message) });
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(10)));
        SimRequest[] requests =
        [
            world.Propose(0, new byte[1]), world.Request(0, new QueryRequest(new byte[1])),
            world.Request(0, new SaveSnapshotRequest(Stale: false)),
            world.Request(0, new RestoreSnapshotRequest(new(RestoreVerb.Begin), "Talker"u8.ToArray())),
        ];
        world.RunFor(Duration.Seconds(1));
        AssertEach(requests, request => Assert.Matches(
            "^[ -~]*a b c d x?(😀){200,275}…(😀){200,275}x? end$", Assert.IsType<ErrorReply>(request.Reply).Text));
    }

    [Fact]
    public void A_malformed_command_in_the_log_is_found()
    {
        bool checks = false;
        SimWorld world = new(1, 3, new() { StateMachine = () => new Divider(() => checks) });
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(10)));
        world.Propose(world.Leader!.Value, new byte[] { 0 });
        checks = true;
        Assert.Throws<SimulationFailedException>(() => world.RunFor(Duration.Seconds(1)));
        Assert.Equal("known-commands", world.Result.Violation?.Checker);
    }

    [Fact]
    public void A_workload_of_only_malformed_commands_is_reported() => Assert.Equal(
        "workload",
        new SimWorld(1, 3, new() { StateMachine = () => new Divider(() => true), Workload = Workload.Of(_ => [0]) })
            .Run(Duration.Seconds(1)).Violation?.Checker);

    // The truncated archive of an empty state is refused in the simulator, as it is on a real server.
    [Fact]
    public void An_archive_that_ends_within_its_sessions_is_refused()
    {
        StateMachineRunner runner = SimApplyStage.RunnerOf(new SessionMachine(new Divider(() => true)));
        AppliedEntry begin = new(new(1), new(1), default, default, "Divider"u8.ToArray()) { Restore = new(RestoreVerb.Begin) };
        Assert.Equal(ApplyOutcome.Applied, runner.Apply(begin).Outcome);
        Assert.Equal(ApplyOutcome.RestoreRefused, runner.Apply(begin with { Restore = new(RestoreVerb.Verify) }).Outcome);
    }

    private sealed class RejectingMachine(string message) : IStateMachine
    {
        public void ValidateCommand(ReadOnlyMemory<byte> command) => throw new FormatException(message);

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) { }

        public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => throw new FormatException(message);

        public ISnapshotSource Capture() => throw new FormatException(message);

        public ISnapshotSink BeginRestore() => throw new FormatException(message);
    }

    private sealed class Divider(Func<bool> checks) : SimpleStateMachine
    {
        public override void ValidateCommand(ReadOnlyMemory<byte> command)
        {
            if (checks() && command.Span[0] == 0)
            {
                throw new FormatException("zero");
            }
        }

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) =>
            result.Write([(byte)(100 / entry.Payload.Span[0])]);

        protected override void Save(IBufferWriter<byte> state) { }

        protected override void Load(ReadOnlyMemory<byte> state) { }
    }
}
