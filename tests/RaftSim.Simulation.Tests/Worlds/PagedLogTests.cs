using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests servers whose log is much larger than its memory. Every world checks the bound.</summary>
public sealed class PagedLogTests
{
    private const int MemoryBytes = 4 << 10;
    private const int Commands = 200;

    private static readonly byte[] _fatal = [0];
    private static readonly Duration _patience = Duration.Seconds(30);

    [Fact]
    public void A_follower_that_was_down_catches_up_from_the_disk()
    {
        SimWorld world = WorldOf(new SimOptions());
        int leader = world.AwaitLeader();
        int follower = (leader + 1) % 3;
        world.Crash(follower);
        Write(world, leader);
        Assert.True(world.Node(leader).Raft!.UnloadedThrough.Value > Commands / 2);

        world.Restart(follower);

        Assert.True(world.RunUntil(() => CountOf(world, follower) == Commands, _patience));
    }

    // A leader with a hanging disk is replaced although no follower can get ahead of it, because the entries that they
    // need next are only on that disk.
    [Fact]
    public void A_leader_that_cannot_read_its_log_steps_down()
    {
        SimWorld world = WorldOf(new SimOptions());
        int leader = world.AwaitLeader();
        int[] followers = [(leader + 1) % 3, (leader + 2) % 3];
        Array.ForEach(followers, follower => world.StallBulk(leader, follower, isStalled: true));
        for (int i = 0; i < Commands; i++)
        {
            world.Propose(leader, new byte[100]);
        }

        Assert.True(world.RunUntil(() => world.Node(leader).Raft!.UnloadedThrough > world.Committed, _patience));
        world.StallDisk(leader, Duration.Seconds(600));
        world.RunFor(Duration.Milliseconds(500));
        Array.ForEach(followers, follower => world.StallBulk(leader, follower, isStalled: false));

        Assert.True(world.RunUntil(() => world.Leader is int next && next != leader, _patience));
    }

    [Fact]
    public void An_idle_leader_with_a_hanging_disk_is_replaced()
    {
        SimWorld world = WorldOf(new SimOptions(), static options => options with { ReconciliationEnabled = false });
        int leader = world.AwaitLeader();
        int follower = (leader + 1) % 3;
        world.Crash(follower);
        Write(world, leader);
        world.RunFor(Duration.Seconds(3));
        world.StallDisk(leader, Duration.Seconds(600));

        world.Restart(follower);

        Assert.True(world.RunUntil(() => CountOf(world, follower) == Commands, _patience));
    }

    // A program can read every entry of a simulated server, as it could when the whole log was in memory.
    [Fact]
    public void Entries_on_the_disk_can_be_read()
    {
        SimWorld world = WorldOf(new SimOptions());
        int leader = world.AwaitLeader();
        LogIndex first = Write(world, leader)[0];

        Assert.True(first < world.Node(leader).Raft!.UnloadedThrough);
        LogEntry entry = world.Node(leader).Raft!.EntryAt(first);
        Assert.Equal((first, EntryKind.Command), (entry.Index, entry.Kind));
    }

    [Fact]
    public void A_read_after_a_restart_waits_until_the_log_is_applied()
    {
        SimWorld world = WorldOf(new SimOptions { ApplyMean = Duration.Milliseconds(5) });
        Write(world, world.AwaitLeader());
        LogIndex written = world.Committed;
        RestartAll(world);
        Assert.True(world.RunUntil(() => world.Leader is int next && world.Node(next).Raft!.HasCommittedThisTerm, _patience));
        int leader = world.Leader!.Value;
        Assert.True(world.Node(leader).Raft!.Status.HandedOut < written);

        SimRequest read = world.Request(leader, new QueryRequest(default));

        Assert.True(world.RunUntil(() => read.IsOver, _patience));
        Assert.True(Assert.IsType<QueryReply>(read.Reply).Index >= written);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(2 * MemoryBytes)]
    public void A_burst_of_commands_is_held_back_in_order(int bytes)
    {
        SimWorld world = WorldOf(new SimOptions());

        LogIndex[] indexes = Write(world, world.AwaitLeader(), bytes);

        Assert.Equal(indexes.Order(), indexes);
    }

    [Theory]
    [InlineData(200, true)]
    [InlineData(1_000, false)]
    public void A_command_is_held_back_until_the_request_timeout(int timeoutMilliseconds, bool isRefused)
    {
        SimWorld world = WorldOf(new SimOptions(), options => options with
        {
            RpcHoldTimeout = Duration.Milliseconds(100),
            RequestTimeout = Duration.Milliseconds(timeoutMilliseconds),
        });
        int leader = world.AwaitLeader();
        world.RunFor(Duration.Seconds(1));
        world.StallDisk(leader, Duration.Milliseconds(400));
        world.Propose(leader, new byte[MemoryBytes]);
        SimRequest second = world.Propose(leader, new byte[1]);

        world.RunFor(Duration.Seconds(2));

        Assert.Equal(isRefused ? ServerErrorKind.Busy : null, (second.Reply as ErrorReply)?.Kind);
        Assert.Equal(isRefused ? 1UL : 2UL, CountOf(world, leader));
    }

    [Fact]
    public void A_follower_drops_entries_for_which_it_has_no_room()
    {
        SimWorld world = new(seed: 43, servers: 3, new SimOptions
        {
            Configure = (server, options) => server == 2 ? options with { LogMemoryBytes = MemoryBytes } : options with
            {
                AppendEntriesMax = 2,
                InflightAppendsMax = Commands,
            },
        });
        int leader = world.AwaitLeader();
        world.RunFor(_patience);
        Assert.NotEqual(2, leader);
        world.StallDisk(2, Duration.Seconds(2));

        Write(world, leader);

        Assert.True(world.RunUntil(() => CountOf(world, 2) == Commands, _patience));
    }

    [Fact]
    public void A_skip_is_found_beyond_the_entries_that_are_handed_out()
    {
        SimWorld world = WorldOf(new SimOptions { StateMachine = ThrowingMachine, FatalCommand = _fatal });
        int leader = world.AwaitLeader();
        world.RunFor(Duration.Seconds(1));
        world.Propose(leader, _fatal);
        world.Propose(leader, new byte[MemoryBytes]);
        Assert.True(world.RunUntil(() => world.Checkers.Find<SkipConsistency>()!.HasChecked, _patience));

        world.RunFor(Duration.Seconds(10));
        RestartAll(world);
        int[] starts = [.. Enumerable.Range(0, 3).Select(server => world.At(server).Incarnation)];
        Write(world, world.AwaitLeader());

        Assert.Equal(starts, Enumerable.Range(0, 3).Select(server => world.At(server).Incarnation));
    }

    [Fact]
    public void A_leader_that_is_behind_obeys_the_operator()
    {
        SimWorld world = WorldOf(new SimOptions { ApplyMean = Duration.Seconds(5) });
        int leader = world.AwaitLeader();
        world.RunFor(_patience);
        for (int i = 0; i < 20; i++)
        {
            world.Propose(leader, new byte[MemoryBytes]);
        }

        AutopilotConfig strict = world.Node(leader).State.Autopilot! with { LastContactThreshold = new Duration(1) };
        world.Request(leader, new SetAutopilotConfigRequest(strict, null));
        world.RunFor(Duration.Seconds(5));
        SimRequest removal = world.Request(leader, new RemoveServerRequest(world.Node((leader + 1) % 3).Id.Value, null));
        world.RunFor(Duration.Seconds(1));

        Assert.NotEqual(strict, world.Node(leader).State.Autopilot);
        Assert.IsType<DoneReply>(removal.Reply);
        Assert.True(world.RunUntil(() => world.Node(leader).State.Autopilot == strict, _patience * 10));
    }

    [Fact]
    public void The_smallest_bound_holds_under_all_faults()
    {
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(2, 300)))
        {
            SimWorld.Swarm(seed, options => options with
            {
                Configure = (server, drawn) => options.Configure(server, drawn) with { LogMemoryBytes = MemoryBytes },
                CheckersOf = BoundOf,
            }).Run(Duration.Seconds(20)).RequireSuccess();
        }
    }

    [Fact]
    public void A_server_beyond_its_bound_is_found()
    {
        SimWorld world = new(seed: 43, servers: 3, new SimOptions { CheckersOf = BoundOf });

        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() => Write(world, world.AwaitLeader()));

        Assert.Equal("log-memory", failure.Result!.Violation!.Checker);
    }

    private static SimWorld WorldOf(SimOptions options, Func<ServerOptions, ServerOptions>? configure = null) =>
        new(seed: 43, servers: 3, options with
        {
            Configure = (_, usual) => (configure?.Invoke(usual) ?? usual) with { LogMemoryBytes = MemoryBytes },
            CheckersOf = BoundOf,
        });

    private static IChecker[] BoundOf(SimWorld world) =>
        [new LogMemoryChecker(_ => MemoryBytes, server => world.Node(server).Raft!)];

    private static ulong CountOf(SimWorld world, int server) => ((TallyMachine)world.StateMachine(server)).Count;

    private static LogIndex[] Write(SimWorld world, int server, int bytes = 100)
    {
        SimRequest[] requests = [.. Enumerable.Range(0, Commands).Select(_ => world.Propose(server, new byte[bytes]))];
        Assert.True(world.RunUntil(() => NonEmpty(requests).All(request => request.IsOver), _patience));
        return Array.ConvertAll(requests, request => Assert.IsType<CommandReply>(request.Reply).Index);
    }

    private static void RestartAll(SimWorld world)
    {
        int[] all = [0, 1, 2];
        Array.ForEach(all, server => world.Crash(server));
        Array.ForEach(all, world.Restart);
    }

    private static StubStateMachine ThrowingMachine() => new()
    {
        OnApply = static (entry, _) =>
            ArgumentOutOfRangeException.ThrowIfEqual(entry.Payload.Length, _fatal.Length, nameof(entry)),
    };
}
