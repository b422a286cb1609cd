using System.Buffers;
using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests the upgrade of a program that had no state machine to one that has.</summary>
public sealed class AddedMachineAdapterTests
{
    private const string Refusal = "Added cannot be used until every server has this state machine: upgrade s2 first";

    private static readonly SimOptions _options = new()
    {
        StateMachine = () => new NoStateMachine(),
        UpgradedStateMachine = () => new Added(),
        Configure = (_, options) => options with { SnapshotEntries = 8, TrailingEntries = 1 },
        EncodesMessages = true,
    };

    private static readonly ProposeRequest _add = new(new byte[1]);

    // Under all faults, with commands through old and new servers, replicas never differ and none is reported.
    [Fact]
    public void The_upgrade_survives_all_faults()
    {
        List<ServerReply?> replies = [];
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(3, 200)))
        {
            SimWorld world = SimWorld.Swarm(seed, options => options with
            {
                StateMachine = _options.StateMachine,
                UpgradedStateMachine = _options.UpgradedStateMachine,
                Workload = Workload.Of(_ => [1], _ => [0]),
            });
            world.Run(Duration.Seconds(20)).RequireSuccess();
            replies.AddRange(world.Requests.Where(one => one.Request is ProposeRequest).Select(one => one.Reply));
        }

        Assert.Contains(replies, reply => reply is ErrorReply { Reason: ReasonCode.CommandRefused });
        Assert.Contains(replies, reply => reply is CommandReply { Result.IsEmpty: false });
    }

    // The key is looked up in the log, also on the server without the state machine.
    [Fact]
    public void A_refused_key_is_free_after_the_last_upgrade()
    {
        SimWorld world = Start(upgraded: 2, leader: 0);
        ProposeRequest keyed = _add with { Key = new("a") };
        for (int i = 0; i < 10; i++)
        {
            ErrorReply error = world.Ask<ErrorReply>(i % 2, keyed);
            Assert.Equal((Refusal, true), (error.Text, error.AwaitsUpgrade));
        }

        world.UpgradeStateMachine(2);
        world.RunFor(Duration.Seconds(8));

        Assert.Equal(world.Ask<CommandReply>(0, keyed).Index, world.Ask<CommandReply>(2, keyed).Index);
        Assert.Equal(Added.First + 1, Read(world, 2));
    }

    // Whichever server leads, a command is refused with the names of the state machine and the old server, and a query
    // sees the first state. That state wants to be woken, which must wait, too.
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void Commands_wait_for_the_last_server(int leader)
    {
        SimWorld world = Start(upgraded: 2, leader);
        LogIndex before = world.Committed;
        for (int server = 0; server < 2; server++)
        {
            Assert.Equal(Refusal, world.Ask<ErrorReply>(server, _add).Text);
            Assert.Equal(Added.First, Read(world, server));
        }

        world.RunFor(Duration.Seconds(8));
        Assert.Equal(before, world.Committed);
        world.UpgradeStateMachine(2);
        world.RunFor(Duration.Seconds(5));
        world.Ask<CommandReply>(2, _add);
        Assert.Equal(Added.First + 1, Read(world, 0));
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(2, 0)]
    public void Snapshots_pass_between_old_and_new_servers(int leader, int emptied)
    {
        SimWorld world = Start(upgraded: 2, leader: 2);
        using StringWriter trace = new();
        world.Trace = trace;
        for (int i = 0; i < 40; i++)
        {
            Assert.True(world.Ask<CommandReply>(2, _add).Result.IsEmpty);
        }

        Lead(world, leader);
        world.Wipe(emptied);
        world.Restart(emptied);
        world.RunFor(Duration.Seconds(45));
        Assert.NotEqual(LogIndex.Zero, world.At(emptied).Apply!.RestoredIndex);
        Assert.True(world.Node(world.Leader!.Value).AutopilotState!.Healthy);
        Assert.Equal(Added.First, Read(world, 0));
        Assert.Contains("the log has commands that are not for Added", trace.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void An_archive_without_a_state_machine_restores_the_first_state()
    {
        SimWorld world = Start(upgraded: 3, leader: 0);
        SavedPartReply empty = Save(world);
        Assert.Equal("no state machine", empty.StateMachine);
        world.Ask<CommandReply>(0, _add);
        SavedPartReply full = Save(world);
        Assert.Equal("Added", full.StateMachine);

        Assert.IsType<CommandReply>(Restore(world, empty));
        Assert.Equal(Added.First, Read(world, 1));
        Assert.IsType<CommandReply>(Restore(world, full));
        Assert.Equal(Added.First + 1, Read(world, 1));

        foreach (int leader in (int[])[0, 2])
        {
            SimWorld mixed = Start(upgraded: 2, leader);
            Assert.Equal(Refusal, Assert.IsType<ErrorReply>(Restore(mixed, full)).Text);
            Assert.IsType<CommandReply>(Restore(mixed, empty));
        }
    }

    [Fact]
    public void A_server_can_go_back_until_the_first_command()
    {
        SimWorld world = Start(upgraded: 3, leader: 0);
        world.DowngradeStateMachine(2);
        world.RunFor(Duration.Seconds(5));
        Assert.True(world.IsUp(2));
        world.UpgradeStateMachine(2);
        world.RunFor(Duration.Seconds(5));
        world.Ask<CommandReply>(0, _add);
        world.DowngradeStateMachine(2);
        world.RunFor(Duration.Seconds(5));
        Assert.False(world.IsUp(2));
    }

    // A state machine without a version is refused by its cause.
    [Fact]
    public void It_needs_a_version() => Assert.StartsWith(
        "Added has IsAddedLater, so it must have a CodeVersion of at least 1",
        Assert.Throws<ArgumentException>(() => new SessionMachine(new Added(version: 0))).Message,
        StringComparison.Ordinal);

    private static SimWorld Start(int upgraded, int leader)
    {
        SimWorld world = new(1, 3, _options);
        for (int server = 0; server < upgraded; server++)
        {
            world.UpgradeStateMachine(server);
        }

        world.RunFor(Duration.Seconds(8));
        Lead(world, leader);
        return world;
    }

    private static void Lead(SimWorld world, int leader)
    {
        world.Ask<TransferLeadershipReply>(0, new TransferLeadershipRequest(world.Status(leader).Self.Value, null));
        world.RunFor(Duration.Seconds(2));
        Assert.Equal(leader, world.Leader);
    }

    private static long Read(SimWorld world, int server) =>
        BitConverter.ToInt64(world.Ask<QueryReply>(server, new QueryRequest(new byte[1])).Result.Span);

    private static SavedPartReply Save(SimWorld world) =>
        world.Ask<SavedPartReply>(0, new SaveSnapshotRequest(Stale: false));

    // Returns the reply to the last step that was sent.
    private static ServerReply Restore(SimWorld world, SavedPartReply saved)
    {
        ServerReply reply = Step(new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(saved.StateMachine));
        LogIndex name = (reply as CommandReply)?.Index ?? default;
        reply = reply is CommandReply ? Step(new(RestoreVerb.Write, name), saved.Content) : reply;
        reply = reply is CommandReply ? Step(new(RestoreVerb.Verify, name, 1), default) : reply;
        return reply is CommandReply ? Step(new(RestoreVerb.Commit, name, 1), default) : reply;

        ServerReply Step(RestoreStep step, ReadOnlyMemory<byte> part) =>
            world.Ask<ServerReply>(0, new RestoreSnapshotRequest(step, part));
    }

    // A counter that cannot load an empty snapshot, and wants to be woken until it has counted.
    private sealed class Added(int version = 1) : SimpleStateMachine
    {
        public const long First = 100;

        private long _count = First;

        public override int CodeVersion => version;

        public override bool IsAddedLater => true;

        public override TimeSpan? WakeAt => _count == First ? TimeSpan.FromHours(1) : null;

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            _count++;
            Save(result);
        }

        public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => Save(result);

        protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(_count));

        protected override void Load(ReadOnlyMemory<byte> state) => _count = BitConverter.ToInt64(state.Span);
    }
}
