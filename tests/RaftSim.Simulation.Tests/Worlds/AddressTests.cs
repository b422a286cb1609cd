using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Faults;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests servers that return at new addresses, and the lists of peers that operators then change.</summary>
public sealed class AddressTests
{
    private static readonly Duration Span = Duration.Seconds(20);

    private static SimOptions KeepingDeadServers => new()
    {
        Configure = (_, options) => options with
        {
            InitialAutopilot = AutopilotConfig.Default with { CleanupDeadServers = false },
        },
    };

    [Fact]
    public void Only_a_server_that_moves_has_the_new_list()
    {
        SimWorld world = new(seed: 51);
        IReadOnlyList<ListedPeer> old = world.Servers[0].Options.Peers;
        world.Readdress(1);
        ListedPeer[] right = [old[0], new(old[1].Name, world.AddressOf(1)), old[2]];
        Assert.NotEqual(old[1], right[1]);
        Assert.Equal(right, world.Servers[1].Options.Peers);
        Assert.Equal(old, world.Servers[2].Options.Peers);
        Assert.True(world.IsUp(1));

        world.UpdatePeers(2);
        Assert.Equal(right, world.Servers[2].Options.Peers);
        Assert.Equal(old, world.Servers[0].Options.Peers);
        Assert.Equal(1, world.Faults[FaultKind.NewAddress]);
    }

    [Fact]
    public void Servers_that_swap_addresses_keep_their_data()
    {
        SimWorld world = new(seed: 52);
        world.AwaitLeader();
        world.Await(() => !world.DiskOf(0).IsNone && !world.DiskOf(1).IsNone, "two data directories");
        (ServerAddress First, ServerAddress Second) before = (world.AddressOf(0), world.AddressOf(1));
        (DiskId First, DiskId Second) disks = (world.DiskOf(0), world.DiskOf(1));
        world.SwapAddresses(0, 1);
        world.RunFor(Duration.Seconds(1));
        Assert.Equal((before.Second, before.First), (world.AddressOf(0), world.AddressOf(1)));
        Assert.Equal(disks, (world.DiskOf(0), world.DiskOf(1)));
        Assert.Throws<ArgumentException>(() => world.SwapAddresses(2, 2));
    }

    // The others recognize a server at a new address by its log. A server that moves without a log has no vote,
    // so the faults must not move it if that costs the majority. Here it would be the second loss among three servers,
    // after a wiped disk.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_server_that_moves_without_a_log_is_lost_to_the_majority(bool hasLog)
    {
        SimWorld world = new(seed: 55);
        world.Network.Rule = (_, to, envelope) =>
            !hasLog && to == 2 && envelope.Message.Raft is { Kind: RaftMessageKind.Append } ? Verdict.Drop : Verdict.Keep;
        world.AwaitLeader();
        world.RunFor(Duration.Seconds(1));
        FaultBudget budget = new(world.Parts, ignoresSuspects: false);
        Assert.True(budget.IsRecoverable(0, 1, 2));

        world.Wipe(1);
        Assert.True(budget.IsRecoverable());
        Assert.Equal(hasLog, budget.IsRecoverable(0, 1, 2));

        world.Readdress(0, 1, 2);
        Assert.Equal(hasLog, budget.IsRecoverable());
        Assert.Equal(hasLog, world.RunUntil(() => world.Leader is not null, Duration.Seconds(60)));
    }

    [Fact]
    public void A_server_that_stays_away_does_not_keep_the_others_from_their_new_addresses()
    {
        SimWorld world = new(seed: 54, servers: 5, KeepingDeadServers);
        world.AwaitLeader();
        int[] all = [0, 1, 2, 3, 4];
        ServerId absent = world.Status(4).Self;
        Array.ForEach(all, world.Kill);
        world.Parts.Addresses.Move(
            all, [world.AddressOf(4), .. all[..3].Select(world.AddressOf), world.Parts.Addresses.NewAddress()]);
        Array.ForEach(all[..4], world.Restart);
        int leader = world.AwaitLeader();
        SortedSet<ServerId> failed = [];
        world.Await(
            () =>
            {
                failed.UnionWith((world.Node(leader).AutopilotState?.Servers ?? [])
                    .Where(one => one.Server.NodeStatus == NodeStatus.Failed).Select(one => one.Server.Id));
                return all[..4].All(server => IsAtAddress(world, leader, server));
            },
            "a configuration with the new addresses");
        Assert.DoesNotContain(failed, server => server != absent);

        world.Restart(4);
        world.Await(() => world.SuffrageOf(4) == Suffrage.Voter, "the last server with a vote at its new address");
    }

    [Fact]
    public void Servers_that_move_again_before_all_know_their_last_addresses_elect_a_leader()
    {
        SimWorld world = new(seed: 55, servers: 4);
        world.AwaitLeader();
        world.Readdress(0, 1, 2, 3);
        int leader = world.AwaitLeader();
        int[] unaware = [world.Next(leader), world.Next(world.Next(leader))];
        int aware = world.Next(unaware[1]);
        world.Network.Rule = (from, to, envelope) => from == leader && unaware.Contains(to)
            && envelope.Message.Kind == ServerMessageKind.Raft && envelope.Message.Raft.Kind == RaftMessageKind.Append
                ? Verdict.Drop
                : Verdict.Keep;
        world.Await(
            () => KnowsOwnAddress(aware) && world.Status(aware).DurableIndex == world.Status(aware).LastIndex,
            "a follower with the new addresses");
        Assert.DoesNotContain(unaware, KnowsOwnAddress);

        world.Network.Rule = null;
        world.Readdress(0, 1, 2, 3);
        world.AwaitLeader();
        world.Await(() => Enumerable.Range(0, 4).All(KnowsOwnAddress), "a configuration with the new addresses");

        bool KnowsOwnAddress(int server) => IsAtAddress(world, server, server);
    }

    // A leader is elected if all servers move while only the former leader has stored its own removal. It refuses its vote
    // to the shorter log, so the other server must accept it as a candidate at its new address.
    [Fact]
    public void Servers_that_move_while_the_leader_removes_itself_elect_a_leader()
    {
        SimWorld world = new(seed: 56, servers: 2);
        int leader = world.AwaitLeader();
        int next = world.Next(leader);
        ServerId leaving = world.Status(leader).Self;
        world.RunFor(Duration.Seconds(1));
        world.StoreOwnRemovalAlone(leader);

        world.Readdress(leader, next);
        world.RunFor(Duration.Seconds(1));
        world.Network.Rule = null;
        Assert.False(world.Status(leader).Configuration.TryFind(leaving, out _));
        Assert.True(world.Status(next).Configuration.TryFind(leaving, out _));
        world.Await(() => world.Leader == next && IsAtAddress(world, next, next), "the other server as the leader");
    }

    [Fact]
    public void A_server_that_missed_a_move_votes_for_the_leader_that_removes_itself()
    {
        SimWorld world = new(seed: 57, servers: 4, KeepingDeadServers);
        world.AwaitLeader();
        world.RunFor(Duration.Seconds(1));
        world.Kill(3);
        world.Readdress(0, 1, 2);
        int leader = world.AwaitLeader();
        world.Await(() => Enumerable.Range(0, 3).All(server => IsAtAddress(world, server, server)), "the new addresses");
        world.RunFor(Duration.Seconds(1));
        world.StoreOwnRemovalAlone(leader);

        world.Kill((leader + 1) % 3);
        world.Kill(leader);
        world.Network.Rule = null;
        world.Restart(leader);
        world.Restart(3);
        world.AwaitLeaderOtherThan(leader);
    }

    [Fact]
    public void A_server_that_returns_to_an_earlier_address_is_not_a_copy()
    {
        SimWorld world = new(seed: 58);
        int leader = world.AwaitLeader();
        int mover = world.Next(leader);
        ServerAddress first = world.AddressOf(mover);
        world.RunFor(Duration.Seconds(1));
        world.Readdress(mover);
        world.Await(() => IsAtAddress(world, mover, mover), "the server at its new address");
        world.RunFor(Duration.Seconds(1));
        bool isReported = false;
        world.Network.Rule = (_, _, envelope) =>
        {
            isReported |= envelope.Message.Body is Announcement { CloneAddress.IsNone: false };
            return Verdict.Keep;
        };

        world.Kill(mover);
        world.Parts.Addresses.Move([mover], [first]);
        world.Restart(mover);
        world.Await(() => IsAtAddress(world, leader, mover), "the server at its first address");
        Assert.False(isReported);
    }

    [Fact]
    public void A_message_to_an_old_address_reaches_the_server_that_is_there_now()
    {
        SimWorld world = new(seed: 53);
        world.AwaitLeader();
        ServerAddress old = world.AddressOf(1);
        List<int> receivers = [];
        world.Network.Rule = (_, to, envelope) =>
        {
            if (envelope.ToAddress == old)
            {
                receivers.Add(to);
            }

            return Verdict.Keep;
        };
        world.Readdress(1);
        world.RunFor(Duration.Seconds(2));
        Assert.Empty(receivers);

        world.Kill(2);
        world.Parts.Addresses.Move([2], [old]);
        world.Restart(2);
        world.RunFor(Duration.Seconds(2));
        Assert.NotEmpty(receivers);
        AssertEach(receivers, to => Assert.Equal(2, to));
    }

    [Fact]
    public void A_message_in_flight_to_a_server_that_moves_is_lost()
    {
        Timeline timeline = new();
        SimNetwork network = new(timeline, 1, [new("s0:1"), new("s1:1")], new FaultCounts());
        network.Transport(0).TrySend(Message("s0:1", "s1:1"));
        network.Transport(1).TrySend(Message("s1:1", "s0:1"));
        network.Move(1, new("s1:1"), new("new:1"));
        List<int> senders = [];
        while (timeline.TryAdvance(Duration.Seconds(1).Nanos, out SimEvent next))
        {
            if (network.TryReceive(next.Slot, out int from, out _))
            {
                senders.Add(from);
            }
        }

        Assert.Equal([1], senders);
    }

    [Fact]
    [Extended]
    public void The_fault_moves_one_server_or_several_or_all()
    {
        SortedSet<int> counts = [];
        bool isPassedOn = false;
        for (ulong seed = 1; seed <= 12; seed++)
        {
            using StringWriter trace = new();
            SimWorld world = SimWorld.Swarm(seed, 5, FaultPlan.Of(FaultKind.NewAddress), SwarmTraits.All, zones: 0);
            world.Trace = trace;
            world.Run(Span);
            string[] moves =
            [
                .. trace.ToString().Split('\n').Where(line => line.Contains(" moves to ", StringComparison.Ordinal)),
            ];
            counts.UnionWith(moves.GroupBy(line => line.Split(' ')[0], StringComparer.Ordinal).Select(moment => moment.Count()));
            isPassedOn |= moves.Any(line => line.Contains(" moves to s", StringComparison.Ordinal));
        }

        Assert.Contains(1, counts);
        Assert.Contains(5, counts);
        Assert.Contains(counts, count => count is > 1 and < 5);
        Assert.True(isPassedOn);
    }

    // Whether the latest configuration of the first server has the current address of the second one. Both can be the
    // same server.
    private static bool IsAtAddress(SimWorld world, int judge, int server) =>
        world.Status(judge).Configuration.TryFind(world.Status(server).Self, out ConfiguredServer member)
        && member.Address == world.AddressOf(server);

    private static Envelope Message(string from, string to) => new()
    {
        From = new ServerId(from),
        FromDisk = new DiskId(1, 1),
        FromAddress = new ServerAddress(from),
        ToAddress = new ServerAddress(to),
        Lane = Lane.Control,
        Message = ServerMessage.Of(new StatsRequest(1)),
    };
}
