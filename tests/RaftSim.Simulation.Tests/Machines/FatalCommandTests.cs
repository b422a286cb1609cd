using System.Buffers;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests the skipping of a command at which every state machine throws.</summary>
public sealed class FatalCommandTests
{
    private const int WaitingMax = 8;

    private static readonly byte[] _fatal = [0];
    private static readonly Duration _patience = Duration.Seconds(30);

    [Fact]
    public void Failed_commands_are_skipped_under_all_faults()
    {
        bool hasSkipped = false;
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(3, 150)))
        {
            SimWorld world = SimWorld.Swarm(seed, options => options with
            {
                StateMachine = () => new Sum(() => true),
                Workload = Workload.Of(random => [(byte)(1 + random.Below(9))]) with { SessionsPerMille = 600 },
                FatalCommand = _fatal,
            });
            world.Run(Duration.Seconds(20)).RequireSuccess();
            hasSkipped |= world.Checkers.Find<SkipConsistency>()!.HasChecked;
        }

        Assert.True(hasSkipped);
    }

    // Some of these commands throw only in some processes.
    [Fact]
    public void No_completed_command_is_skipped_under_all_faults()
    {
        bool hasChecked = false;
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(4, 300)))
        {
            SimWorld world = SimWorld.Swarm(seed, static options => options with
            {
                StateMachine = static () => new TallyMachine { Services = new(TallyFeatures.Events | TallyFeatures.Wakes) },
                FatalCommand = TallyServices.FailedCommand,
                ThrowsPerMille = 30,
            });
            world.Run(Duration.Seconds(20)).RequireSuccess();
            hasChecked |= world.Checkers.Find<SkipConsistency>()!.HasChecked;
        }

        Assert.True(hasChecked);
    }

    [Fact]
    public void A_failure_of_one_server_skips_nothing()
    {
        int failures = 0;
        SimWorld world = Start(() => failures++ == 1);
        world.Propose(world.Leader!.Value, _fatal);
        Assert.Throws<SimulationFailedException>(() => world.RunFor(_patience));
        Assert.Equal("no-fatal", world.Result.Violation?.Checker);
        Assert.Matches(@"s\d has applied the command, so it stands", world.Result.ToString());
    }

    [Fact]
    public void The_skip_waits_for_every_member()
    {
        SimWorld world = Start(() => true);
        int absent = (world.Leader!.Value + 1) % 3;
        world.Kill(absent);
        world.Propose(world.Leader!.Value, _fatal);
        world.RunFor(Duration.Seconds(6));
        SimRequest next = world.Propose(world.Leader!.Value, new byte[] { 5 });
        world.RunFor(Duration.Seconds(1));
        Assert.Null(next.Reply);

        world.Restart(absent);
        Assert.True(world.RunUntil(() => next.Reply is not null, _patience));
        Assert.Equal([5], Assert.IsType<CommandReply>(next.Reply).Result.ToArray());
    }

    [Fact]
    public void A_full_log_does_not_prevent_the_skip()
    {
        SimWorld world = Start(() => true);
        int leader = world.Leader!.Value;
        world.Propose(leader, _fatal);
        for (int i = 1; i < WaitingMax; i++)
        {
            world.Propose(leader, new byte[] { 1 });
        }

        world.RunFor(_patience);
        SimRequest next = world.Propose(0, new byte[] { 1 });
        world.RunFor(Duration.Seconds(1));
        Assert.IsType<CommandReply>(next.Reply);
    }

    [Fact]
    public void A_skip_outlasts_the_setting()
    {
        bool throws = true;
        SimWorld world = Start(() => throws);
        world.Propose(world.Leader!.Value, _fatal);
        world.RunFor(_patience);
        throws = false;
        for (int server = 0; server < 3; server++)
        {
            world.Kill(server);
            world.Restart(server);
        }

        world.RunFor(Duration.Seconds(10));
        world.Wipe(0);
        world.Restart(0);
        world.RunFor(_patience);
        AssertEach([0, 1, 2], server => Assert.Equal(0, ((Sum)world.At(server).Apply!.Machine).Total));
        SimRequest next = world.Propose(0, new byte[] { 5 });
        world.RunFor(Duration.Seconds(1));
        Assert.Equal([5], Assert.IsType<CommandReply>(next.Reply).Result.ToArray());
    }

    [Fact]
    public void A_skip_on_some_servers_is_found()
    {
        SkipConsistency checker = new();
        checker.Require(0, new(7), isSkipped: true);
        checker.Require(1, new(7), isSkipped: true);
        Assert.Equal("same-skips", Assert.Throws<ViolationException>(() => checker.Require(2, new(7), isSkipped: false)).Checker);
    }

    private static SimWorld Start(Func<bool> throws)
    {
        SimWorld world = new(1, 3, new()
        {
            StateMachine = () => new Sum(throws),
            FatalCommand = _fatal,
            Configure = (_, options) => options with { UncommittedEntriesMax = WaitingMax },
        });
        world.RunFor(Duration.Seconds(10));
        return world;
    }

    // The failed command changes the state before it throws.
    private sealed class Sum(Func<bool> throws) : SimpleStateMachine
    {
        public byte Total { get; private set; }

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            byte number = entry.Payload.Span[0];
            Total = unchecked((byte)(Total + (number == 0 ? 100 : number)));
            result.Write([number == 0 && throws() ? throw new InvalidOperationException("zero") : Total]);
        }

        protected override void Save(IBufferWriter<byte> state) => state.Write([Total]);

        protected override void Load(ReadOnlyMemory<byte> state) => Total = state.Span[0];
    }
}
