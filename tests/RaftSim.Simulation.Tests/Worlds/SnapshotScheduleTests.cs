using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests when a server with a large state takes snapshots.</summary>
public sealed class SnapshotScheduleTests
{
    private const int UsualEntries = 8_192;

    private readonly Listener _listener = new();

    // By default the log must be as large as the last snapshot, whose size a server also knows after a restart.
    [Fact]
    public void Small_commands_cause_no_snapshot_of_a_large_state()
    {
        SimWorld world = WorldOf(servers: 1, stateBytes: 2 << 20, options => options);
        Write(world, UsualEntries, bytes: 8);
        Assert.Equal(1, _listener.Taken);

        Write(world, UsualEntries, bytes: 8);
        world.Crash(0);
        world.Restart(0);
        Write(world, 1, bytes: 8);
        Assert.Equal(1, _listener.Taken);

        Write(world, 2, bytes: 1 << 20);
        Assert.Equal(2, _listener.Taken);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_threshold_that_is_set_ignores_the_size_of_the_state(bool countsEntries)
    {
        SimWorld world = WorldOf(servers: 1, stateBytes: 2 << 20, options =>
            countsEntries ? options with { SnapshotEntries = UsualEntries } : options with { SnapshotBytes = 100_000 });
        for (int taken = 1; taken <= 2; taken++)
        {
            Write(world, countsEntries ? UsualEntries : 1, bytes: countsEntries ? 8 : 100_000);
            Assert.Equal(taken, _listener.Taken);
        }
    }

    [Theory]
    [InlineData(8, 40_000)]
    [InlineData(20_000, 4_000_000)]
    public void A_follower_that_fetches_slowly_catches_up_under_writes(int commandBytes, int bytesPerSecond)
    {
        SimWorld world = WorldOf(servers: 3, stateBytes: 200_000, options =>
            options with { SnapshotEntries = 10, SnapshotBytes = 100_000, TrailingEntries = 5, SnapshotChunkBytes = 4_096 });
        int leader = world.AwaitLeader();
        int follower = (leader + 1) % 3;
        world.Crash(follower);
        Write(world, 30, bytes: 8);
        LogIndex missed = world.Committed;
        world.At(leader).Disk.ReportedFreeBytes = 1L << 30;
        world.LimitLink(leader, follower, bytesPerSecond);
        world.SlowLink(leader, follower, times: commandBytes > 8 ? 300 : 1);
        world.Restart(follower);

        for (int i = 0; i < 500; i++)
        {
            world.Propose(leader, new byte[commandBytes]);
            world.RunFor(Duration.Milliseconds(50));
        }

        Assert.InRange(world.Committed - world.Status(follower).LastIndex, 0UL, commandBytes > 8 ? 50UL : 5UL);
        Assert.True(world.Status(leader).LogStart.Index > missed + 400);
    }

    private static void Write(SimWorld world, int commands, int bytes)
    {
        int leader = world.AwaitLeader();
        SimRequest[] requests = [.. Enumerable.Range(0, commands).Select(_ => world.Propose(leader, new byte[bytes]))];
        world.RunFor(Duration.Seconds(3));
        AssertEach(requests, request => Assert.IsType<CommandReply>(request.Reply));
    }

    private SimWorld WorldOf(int servers, int stateBytes, Func<ServerOptions, ServerOptions> configure) =>
        new(seed: 43, servers, new SimOptions
        {
            Checkers = [_listener],
            StateMachine = () => new StubStateMachine { SnapshotBytes = stateBytes },
            Configure = (_, options) => configure(options),
        });

    private sealed class Listener : IChecker
    {
        public string Name => "listener";

        public int Taken { get; private set; }

        public void Raised(int server, in ServerEvent raised) =>
            Taken += raised.Code is { Action: EventAction.TakeSnapshot, Phase: EventPhase.Done } ? 1 : 0;
    }
}
