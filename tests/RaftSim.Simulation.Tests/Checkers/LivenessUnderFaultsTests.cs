using RaftSim.Raft;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests worlds in which commits have stopped, with or without a good reason.</summary>
public sealed class LivenessUnderFaultsTests
{
    // Servers are not removed, so all five must follow the leader.
    private readonly SimWorld _world = new(seed: 711, servers: 5, new SimOptions
    {
        Configure = (_, options) => options with
        {
            InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = false },
        },
    });

    private readonly LivenessUnderFaults _checker;

    /// <summary>Starts with a world that works.</summary>
    public LivenessUnderFaultsTests()
    {
        _world.AwaitLeader();
        _world.RunFor(Duration.Seconds(40));
        _checker = new LivenessUnderFaults(_world.Parts);
    }

    // A majority that could make progress but does not is detected. Here messages arrive too late, which the
    // checker does not know.
    [Fact]
    public void A_majority_that_makes_no_progress_is_detected()
    {
        HoldUp();
        ViolationException violation = Assert.Throws<ViolationException>(() => Watch(Duration.Seconds(60)));
        Assert.Equal("liveness-under-faults", violation.Checker);
        Assert.StartsWith("for 20s nothing was committed", violation.Message, StringComparison.Ordinal);
    }

    // A reachable server that does not follow the leader is detected, even if all others make progress. Here its
    // messages arrive too late, which the checker does not know. If the checker knows the fault, it expects nothing.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_server_that_is_left_behind_is_detected(bool isKnown)
    {
        int leader = _world.Leader!.Value;
        int behind = _world.Next(leader);
        if (isKnown)
        {
            _world.Block(leader, behind);
            Watch(Duration.Seconds(60));
            return;
        }

        _world.Network.SetSlowdown(leader, behind, 1 << 20);
        ViolationException violation = Assert.Throws<ViolationException>(() => Watch(Duration.Seconds(60)));
        Assert.Equal("all-follow", violation.Checker);
        Assert.StartsWith(
            $"for 20s server {leader} led and reached server {behind}, which does not follow it",
            violation.Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leader_that_is_deposed_without_a_cause_is_detected(bool hasCalled)
    {
        Watch(Duration.Seconds(10));
        int leader = _world.Leader!.Value;
        RaftStatus led = _world.Status(leader);
        RaftStatus deposed = led with { Role = RaftRole.Follower, Term = led.Term.Next };
        ServerObservation seen = new(
            leader, 1, _world.DiskOf(leader), led, deposed, RaftChanges.Role | RaftChanges.Term, new(), led.LastIndex.Next);
        if (hasCalled)
        {
            _world.At(leader).TransferTerm = led.Term;
            _checker.Observe(seen);
            return;
        }

        Assert.Equal("leaders-stay", Assert.Throws<ViolationException>(() => _checker.Observe(seen)).Checker);
    }

    // No false alarm if a new leader is deposed by a server that was promised votes before.
    [Fact]
    public void A_leader_that_is_not_known_yet_may_be_deposed()
    {
        Watch(Duration.Seconds(10));
        int leader = _world.Leader!.Value;
        RaftStatus led = _world.Status(leader);
        Change(led with { Role = RaftRole.Candidate }, led);
        Assert.Null(Record.Exception(() => Change(led, led with { Role = RaftRole.Follower, Term = led.Term.Next })));

        void Change(RaftStatus before, RaftStatus now) => _checker.Observe(
            new(leader, 1, _world.DiskOf(leader), before, now, RaftChanges.Role | RaftChanges.Term, new(), led.LastIndex.Next));
    }

    [Theory]
    [InlineData("cut")]
    [InlineData("deaf")]
    [InlineData("down")]
    [InlineData("full")]
    [InlineData("restless")]
    public void Without_a_majority_no_progress_is_required(string reason)
    {
        HoldUp();
        for (int server = 0; server < 3; server++)
        {
            switch (reason)
            {
                case "cut":
                    _world.Partition(0, 1);
                    _world.Block(2, 3);
                    _world.Block(4, 2);
                    break;
                case "deaf":
                    _world.Block(server, 3);
                    _world.Block(server, 4);
                    _world.Block(server, (server + 1) % 3);
                    break;
                case "down":
                    _world.Crash(server);
                    break;
                case "full":
                    _world.FillDisk(server, isFull: true);
                    break;
            }
        }

        for (int second = 0; second < 60; second += 10)
        {
            if (reason is "restless")
            {
                _world.Pause(0, Duration.Milliseconds(1));
                _world.Pause(1, Duration.Milliseconds(1));
                _world.Pause(2, Duration.Milliseconds(1));
            }

            Watch(Duration.Seconds(10));
        }
    }

    // No false alarm if a server is paused while its disk is stalled, because the pause does not end the stall.
    [Fact]
    public void Servers_that_wait_for_their_disks_need_not_make_progress()
    {
        for (int server = 0; server < 3; server++)
        {
            _world.StallDisk(server, Duration.Seconds(300));
        }

        _world.Propose(_world.Leader!.Value, "written nowhere"u8.ToArray());
        Watch(Duration.Seconds(1));
        for (int server = 0; server < 3; server++)
        {
            _world.Pause(server, Duration.Milliseconds(1));
        }

        Watch(Duration.Seconds(60));
    }

    [Fact]
    public void A_world_that_commits_is_alive()
    {
        for (int i = 0; i < 6; i++)
        {
            _world.Commit(_world.Leader!.Value, $"{i}");
            Watch(Duration.Seconds(15));
        }
    }

    // No false alarm if a leader commits nothing because it has no requests, or only a write that may have been
    // lost with the previous leader.
    [Fact]
    public void An_idle_leader_is_live()
    {
        Watch(Duration.Seconds(60));
        _world.Commit(_world.Leader!.Value, "one");
        Watch(Duration.Seconds(60));
    }

    [Fact]
    public void The_time_without_a_leader_starts_when_the_leader_is_lost()
    {
        Watch(Duration.Seconds(60));
        _world.Crash(_world.Leader!.Value);
        Watch(Duration.Seconds(15));
        Assert.NotNull(_world.Leader);
    }

    // No false alarm if requests go to an isolated server, which cannot carry them out.
    [Fact]
    public void Requests_to_an_isolated_server_are_ignored()
    {
        int cut = (_world.Leader!.Value + 1) % _world.ServerCount;
        _world.Isolate(cut);
        for (int i = 0; i < 60; i++)
        {
            _world.Propose(cut, new[] { (byte)i });
            Watch(Duration.Seconds(1));
        }
    }

    // No false alarm while a leader sends its backlog to the follower that it needs, one entry at a time. Two newcomers
    // that are not members yet, and a voter that the leader does not reach, have less of the log.
    [Fact]
    public void A_follower_that_catches_up_slowly_is_progress()
    {
        SimWorld world = new(seed: 712, servers: 5, new SimOptions
        {
            Newcomers = 2,
            NewcomersJoin = true,
            Network = LinkOptions.Calm with { DelayMin = Duration.Milliseconds(25) },
            Configure = (_, options) => options with { AppendEntriesMax = 1, InflightAppendsMax = 1 },
        });
        int leader = world.AwaitLeader();
        int follower = (leader + 1) % 3;
        int other = (leader + 2) % 3;
        world.Await(() => world.Status(leader).Commit == world.Status(other).Commit, "all know the log");
        Cut(world, leader, other);
        for (int i = 0; i < 900; i++)
        {
            world.Propose(leader, new byte[8]);
        }

        world.Await(() => world.Status(leader).DurableIndex.Value > 900, "a backlog on the leader's disk");
        Cut(world, 3, 0, 1, 2);
        Cut(world, 4, 0, 1, 2);
        world.Admit();
        world.Kill(leader);
        world.Restart(leader);
        world.Await(() => world.Leader == leader, "the same leader in a new term");
        LivenessUnderFaults checker = new(world.Parts);
        LogIndex before = world.Committed;
        for (int i = 0; i < 250; i++)
        {
            world.Propose(follower, new byte[8]);
            world.RunFor(Duration.Milliseconds(100));
            checker.Poll(world.Now.Nanos);
        }

        Assert.Equal(before, world.Committed);
    }

    private static void Cut(SimWorld world, int server, params int[] others)
    {
        foreach (int other in others)
        {
            world.Block(server, other);
            world.Block(other, server);
        }
    }

    // Makes all messages arrive too late, which the checker does not know.
    private void HoldUp()
    {
        for (int from = 0; from < _world.ServerCount; from++)
        {
            for (int to = 0; to < _world.ServerCount; to++)
            {
                _world.Network.SetSlowdown(from, to, 1 << 20);
            }
        }
    }

    private void Watch(Duration span)
    {
        Duration end = _world.Now + span;
        while (_world.Now < end)
        {
            _world.RunFor(Duration.Milliseconds(50));
            _checker.Poll(_world.Now.Nanos);
        }
    }
}
