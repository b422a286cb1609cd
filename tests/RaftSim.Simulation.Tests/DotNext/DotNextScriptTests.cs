using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.DotNext;

/// <summary>The rare cases of DotNext's adapter that seeds have found.</summary>
public sealed class DotNextScriptTests
{
    // The clone has no leader, so it sends heartbeats of its own, under the id of the leader.
    [Fact]
    public void A_clone_of_the_leader_gets_no_forwarded_request_and_no_request_for_a_vote()
    {
        SimWorld world = Settled(seed: 1);
        int leader = world.Leader!.Value;
        int clone = world.CopyDisk(leader);
        List<Envelope> toClone = [];
        world.Network.Rule = (from, to, message) =>
        {
            toClone.AddRange(to == clone ? [message] : []);
            return from == leader && message.Message.Raft.Kind == RaftMessageKind.Heartbeat ? Verdict.Drop : Verdict.Keep;
        };
        world.RunFor(Duration.Milliseconds(500));

        SimRequest forwarded = world.Propose((leader + 1) % 3, "x"u8.ToArray());
        world.RunFor(Duration.Milliseconds(100));
        world.Crash(leader);
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(10)));

        Assert.IsType<CommandReply>(forwarded.Reply);
        Assert.Contains(toClone, static message => message.Message.Raft.Kind == RaftMessageKind.HeartbeatReply);
        Assert.DoesNotContain(toClone, static message => message.Message
            is { Body: ForwardedRequest } or { Raft.Kind: RaftMessageKind.PreVote or RaftMessageKind.Vote });
    }

    // The copy runs at the address that the configuration has, so only the others' peer lists show that the server has moved.
    [Fact]
    public void An_old_copy_at_the_former_address_of_a_moved_server_gets_no_vote()
    {
        const int Copy = 2;
        SimWorld world = Settled(seed: 1);
        int moved = world.CopyDisk(Copy);
        Array.ForEach([0, 1, Copy, moved], world.Kill);
        world.Parts.Addresses.Move([0, 1], [world.Parts.Addresses.NewAddress(), world.Parts.Addresses.NewAddress()]);
        List<RaftMessage> requests = [], responses = [];
        world.Network.Rule = (from, _, sent) =>
        {
            RaftMessage message = sent.Message.Raft;
            bool asks = message.Kind is RaftMessageKind.PreVote or RaftMessageKind.Vote;
            requests.AddRange(asks && from == Copy ? [message] : []);
            responses.AddRange(message.Kind is RaftMessageKind.PreVoteReply or RaftMessageKind.VoteReply ? [message] : []);
            return asks && from != Copy ? Verdict.Drop : Verdict.Keep;
        };
        Array.ForEach([0, 1, moved], server => Start(server, third: moved));
        world.RunFor(Duration.Seconds(3));

        Start(Copy, third: Copy);
        world.RunFor(Duration.Seconds(10));

        Assert.NotEmpty(requests);
        Assert.Empty(responses);

        void Start(int server, int third)
        {
            ListedPeer[] peers = [.. world.Parts.Addresses.Peers[..2], new("s2", world.At(third).Options.Address)];
            world.At(server).Options = world.At(server).Options with { Peers = peers };
            world.Restart(server);
        }
    }

    [Fact]
    public void A_leader_reconnects_to_the_new_addresses_before_their_entry_is_committed()
    {
        SimWorld world = Settled(seed: 1);
        world.Network.Rule = static (_, _, sent) => HasConfiguration(sent) ? Verdict.Drop : Verdict.Keep;
        world.Readdress(0, 1, 2);
        Assert.True(world.RunUntil(() => world.Leader is int one && IsConfiguredAtItsAddress(world, one), Duration.Seconds(30)));
        int leader = world.Leader!.Value;
        Term term = world.Status(leader).Term;
        world.RunFor(Duration.Milliseconds(100));

        world.Network.Rule = null;
        Array.ForEach([1, 2], offset => world.ResetLink(leader, (leader + offset) % 3));
        world.RunFor(Duration.Seconds(5));

        Assert.Equal((leader, term), (world.Leader, world.Status(leader).Term));
        AssertEach([0, 1, 2], server => Assert.True(IsConfiguredAtItsAddress(world, server)));
    }

    // Only the leader knows that the entry with the second addresses is committed.
    [Fact]
    public void Two_servers_elect_a_leader_after_they_have_moved_back()
    {
        SimWorld world = DotNextWorld.WithLeader(servers: 2);
        world.RunFor(Duration.Seconds(1));
        ServerAddress[] first = [world.AddressOf(0), world.AddressOf(1)];
        LogIndex before = world.Status(0).ConfigurationIndex;
        world.Readdress(0, 1);
        Assert.True(world.RunUntil(
            () => world.Leader is int one && world.Node(one).Consensus!.SettledConfiguration.Servers[0].AddedAt > before,
            Duration.Seconds(30)));
        int leader = world.Leader!.Value;
        world.Kill(1 - leader);
        world.RunFor(Duration.Milliseconds(300));
        world.Kill(leader);

        world.Parts.Addresses.Move([0, 1], first);
        Array.ForEach([0, 1], world.Restart);

        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(60)));
    }

    // The member is no longer in the leader's proposed configuration, but DotNext still counts it.
    [Fact]
    public void A_clone_does_not_acknowledge_the_removal_of_its_original()
    {
        SimWorld world = Settled(seed: 1);
        int leader = world.Leader!.Value;
        (int original, int other) = ((leader + 1) % 3, (leader + 2) % 3);
        world.CutLink(leader, original);
        world.CopyDisk(original);
        ServerId id = world.Status(original).Self;
        Assert.True(world.RunUntil(() => !world.Status(leader).Configuration.Contains(id), Duration.Seconds(30)));

        world.CutLink(leader, other);
        LogIndex committed = world.Node(leader).Consensus!.CommitPosition!.Value.Index;
        world.RunFor(Duration.Milliseconds(700));

        Assert.Equal(committed, world.Node(leader).Consensus!.CommitPosition!.Value.Index);
    }

    // A transfer has no entry, so only the old leader's reply could tell its outcome.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_write_in_doubt_ends_one_election_timeout_after_the_next_leader_is_known(ulong seed)
    {
        SimWorld world = Settled(seed);
        int leader = world.Leader!.Value;
        (int follower, int target) = ((leader + 1) % 3, (leader + 2) % 3);
        ServerId successor = world.Status(target).Self;
        world.Network.Rule = static (_, _, message) => message.Message.Body is ForwardedReply ? Verdict.Drop : Verdict.Keep;

        SimRequest transfer = world.Request(follower, new TransferLeadershipRequest(successor.Value, null));
        Assert.True(world.RunUntil(() => world.Status(follower).Leader == successor, Duration.Seconds(3)));
        Duration knownAt = world.Now;
        Assert.True(world.RunUntil(() => transfer.IsOver, Duration.Seconds(10)));

        Assert.Equal(ServerErrorKind.OutcomeUnknown, Assert.IsType<ErrorReply>(transfer.Reply).Kind);
        Assert.Equal(world.At(follower).Options.ElectionTimeout, transfer.AnsweredAt - knownAt);
    }

    // The leader shows a promotion only once it is committed, when autopilot may already have begun its next step.
    [Fact]
    public void Autopilots_checkers_judge_a_promotion()
    {
        SimOptions options = DotNextWorld.Options with
        {
            Newcomers = 2, NewcomersJoin = true, Configure = static (_, server) => Processes.WithShortTimeouts(server),
        };
        SimWorld world = DotNextWorld.WithLeader(servers: 3, options);

        world.Admit();

        Assert.True(world.RunUntil(() => world.Status(0).Configuration.VoterCount == 3, Duration.Seconds(30)));
        Assert.True(world.Result.Judged["voters-replaced"]);
    }

    // The response reaches only DotNext, whereas a server counts as alive by its responses to the peer heartbeats.
    [Fact]
    public void A_killed_server_can_be_forced_to_leave_while_its_last_acknowledgement_is_in_flight()
    {
        SimWorld world = Settled(seed: 1);
        int leader = world.Leader!.Value;
        int killed = (leader + 1) % 3;
        RemoveServerRequest forceLeave = new(world.Status(killed).Self.Value, null) { OnlyFailed = true };
        bool hasAcknowledged = false;
        world.Network.Rule = (from, _, message) =>
        {
            hasAcknowledged |= from == killed && message.Message.Raft.Kind == RaftMessageKind.AppendReply;
            return from == killed && message.Message.Raft.Kind == RaftMessageKind.HeartbeatReply ? Verdict.Drop : Verdict.Keep;
        };
        world.RunFor(Duration.Milliseconds(20));
        hasAcknowledged = false;
        Assert.True(world.RunUntil(() => hasAcknowledged, Duration.Seconds(1)));

        world.Kill(killed);
        SimRequest removal = world.Request(leader, forceLeave);

        Assert.True(world.RunUntil(() => removal.IsOver, Duration.Seconds(10)));
        Assert.IsType<DoneReply>(removal.Reply);
    }

    [Fact]
    public void A_read_may_be_served_after_the_leader_that_confirmed_it_was_wiped()
    {
        SimWorld world = Settled(seed: 1);
        int leader = world.Leader!.Value;
        bool hasReplied = false;
        world.Network.Rule = (_, _, sent) =>
        {
            hasReplied |= sent.Message.Body is ForwardedReply;
            return sent.Message.Body is ForwardedReply ? Verdict.Delay(Duration.Milliseconds(50)) : Verdict.Keep;
        };
        SimRequest read = world.Request((leader + 1) % 3, new QueryRequest(default));
        Assert.True(world.RunUntil(() => hasReplied, Duration.Seconds(1)));

        world.Wipe(leader);
        world.RunFor(Duration.Milliseconds(100));

        Assert.IsType<QueryReply>(read.Reply);
    }

    [Fact]
    public void A_new_idle_cluster_has_applied_its_whole_log()
    {
        SimWorld world = Settled(seed: 1);

        AssertEach([0, 1, 2], server => Assert.Equal(world.Status(server).LastIndex, world.Status(server).Applied));
    }

    // The first leader has committed its own entries on no other server, so the next one appends the first member list.
    [Fact]
    public void An_idle_cluster_has_applied_its_whole_log_after_its_first_leader_has_failed()
    {
        SimWorld world = new(seed: 1, servers: 3, DotNextWorld.Options);
        world.Network.Rule = static (from, _, sent) =>
            from == 0 && sent.Message.Raft.Entries.ToArray().Any(static entry => EntryKinds.IsMemberList(entry))
                ? Verdict.Drop
                : Verdict.Keep;
        Assert.True(world.RunUntil(() => world.Leader == 0, Duration.Seconds(10)));
        world.RunFor(Duration.Milliseconds(100));

        world.Kill(0);
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(10)));
        world.RunFor(Duration.Seconds(1));

        AssertEach([1, 2], server => Assert.Equal(world.Status(server).LastIndex, world.Status(server).Applied));
    }

    private static bool HasConfiguration(Envelope sent) => sent.Message.Raft.Kind == RaftMessageKind.Append
        && sent.Message.Raft.Entries.ToArray().Any(static entry => entry.Kind == EntryKind.Configuration);

    private static bool IsConfiguredAtItsAddress(SimWorld world, int server) =>
        world.Status(server).Configuration.TryFind(world.Status(server).Self, out ConfiguredServer entry)
        && entry.Address == world.AddressOf(server);

    private static SimWorld Settled(ulong seed)
    {
        SimWorld world = DotNextWorld.WithLeader(servers: 3, seed: seed);
        world.RunFor(Duration.Seconds(1));
        return world;
    }
}
