using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Tests.Scripts;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests servers that join on request, without a restart of the others, and servers that leave permanently.</summary>
public sealed class JoiningTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_newcomer_joins_through_any_member(ulong seed)
    {
        RaisedEvents events = new();
        SimWorld world = World(seed, events);
        world.AwaitLeader();
        world.Admit();
        world.Await(() => world.SuffrageOf(3) == Suffrage.Voter, "a vote for the newcomer");
        world.Commit(3, "through the newcomer");
        Assert.Equal(4, events.Count(EventAction.Start, EventPhase.Done));
        Assert.Equal("s3.global", Find(world, 3).JoinedAs);
        Assert.Equal("", Find(world, 0).JoinedAs);
    }

    [Fact]
    public void A_server_that_is_removed_right_after_its_admission_stays_out()
    {
        // It loses its leader before its next announcement.
        SimWorld world = World(1, new(), static (options, _) =>
            options with { AnnounceInterval = Duration.Seconds(8), FailureTimeout = Duration.Seconds(40) });
        int leader = world.AwaitLeader();
        world.Admit();
        world.Await(
            () => world.SuffrageOf(3) is not null && world.Status(3).Commit >= world.Status(leader).ConfigurationIndex,
            "admission");

        world.Ask<DoneReply>(leader, new RemoveServerRequest(world.Node(3).Id.Value, null));
        world.RunFor(Duration.Seconds(20));

        Assert.Null(world.SuffrageOf(3));
    }

    [Fact]
    public void A_member_invites_a_server_that_waits()
    {
        SimWorld world = World(5, new(), (options, _) => options with { Join = [], WaitToJoin = true });
        int leader = world.AwaitLeader();
        world.Admit();
        world.RunFor(Duration.Seconds(10));
        Assert.Null(world.SuffrageOf(3));
        Assert.True(world.Node(3).Cluster.IsNone);

        JoinRequest join = new([new("s3:4647")]);
        Assert.Equal(new JoinReply(1, "", ""), world.Ask<JoinReply>(world.Next(leader) % 3, join));
        Assert.Equal(Suffrage.NonVoter, world.SuffrageOf(3));
        Assert.Equal(new JoinReply(1, "", ""), world.Ask<JoinReply>(leader, join));
    }

    [Fact]
    public void A_server_that_cannot_join_is_reported()
    {
        SimWorld world = World(6, new());
        int leader = world.AwaitLeader();
        JoinReply reply = world.Ask<JoinReply>(leader, new JoinRequest([new("s3:4647"), new($"s{leader}:4647")]));
        Assert.Equal((0, ""), (reply.Joined, reply.Warning));
        Assert.Contains("s3:4647 did not respond", reply.Error, StringComparison.Ordinal);
        Assert.Contains($"s{leader}:4647 is s{leader} itself", reply.Error, StringComparison.Ordinal);
        Assert.Equal(3, world.Members());
    }

    [Fact]
    public void A_server_of_another_region_is_rejected_on_both_sides()
    {
        RaisedEvents events = new();
        SimWorld world = World(7, events, (options, _) => options with { Region = "eu" });
        world.AwaitLeader();
        world.Admit();
        world.RunFor(Duration.Seconds(20));
        Assert.Null(world.SuffrageOf(3));
        Assert.Contains(events.All, seen => seen.Server == 3
            && seen.Event.Code == new EventCode(EventAction.JoinCluster, EventPhase.Refused, ReasonCode.OtherRegion));
        Assert.Contains(events.All, seen => seen.Server != 3
            && seen.Event.Code == new EventCode(EventAction.AddServer, EventPhase.Refused, ReasonCode.OtherRegion));
    }

    [Fact]
    public void A_server_that_has_left_returns_only_by_request()
    {
        SimWorld world = World(8, new());
        world.AwaitLeader();
        world.Admit();
        world.Await(() => world.SuffrageOf(3) == Suffrage.Voter, "a vote for the newcomer");
        ServerId id = world.Node(3).Id;
        world.Ask<DoneReply>(3, new LeaveRequest());
        world.Await(() => !world.IsUp(3), "the process ends");
        int leader = world.AwaitLeader();
        Assert.False(world.Status(leader).Configuration.Contains(id));

        world.Parts.Membership.ClearJoin(3);
        world.Restart(3);
        world.RunFor(Duration.Seconds(20));
        Assert.Null(world.SuffrageOf(3));
        JoinReply reply = world.Ask<JoinReply>(3, new JoinRequest([world.AddressOf(world.Next(leader) % 3)]));
        Assert.Equal(1, reply.Joined);
        world.Await(() => world.SuffrageOf(3) == Suffrage.Voter, "a vote again");
        Assert.Equal(id, world.Node(3).Id);
    }

    [Fact]
    public void A_server_that_does_not_know_that_it_has_left_says_so_and_can_join_again()
    {
        SimWorld world = new(seed: 9);
        int leader = world.AwaitLeader();
        world.RunFor(Duration.Seconds(5));
        int leaving = world.Next(leader);
        SimRequest leave = world.Request(leaving, new LeaveRequest());
        world.Await(() => world.Members() == 2, "its removal");
        world.Block(leader, leaving);
        world.Await(() => leave.IsOver, "an answer");
        Assert.Equal(ServerErrorKind.OutcomeUnknown, Assert.IsType<ErrorReply>(leave.Reply).Kind);

        world.Heal();
        world.Await(() => world.Node(leaving).OutsideError?.Reason == ReasonCode.Removed, "the news of its removal");
        world.Rejoin(leaving);
        world.Await(() => world.SuffrageOf(leaving) == Suffrage.Voter, "its vote");
        world.Ask<DoneReply>(leaving, new LeaveRequest());
        world.Await(() => !world.IsUp(leaving), "the process ends");
    }

    [Theory]
    [Seeds]
    public void No_late_announcement_or_invitation_readmits_a_removed_server(ulong seed)
    {
        SimWorld world = World(seed, new());
        List<(int To, Envelope Envelope)> sent = [];
        world.Network.Rule = (from, to, envelope) =>
        {
            if ((from == 3 || to == 3) && envelope.Message.Body is Announcement)
            {
                sent.Add((to, envelope));
            }

            return Verdict.Keep;
        };
        int leader = world.AwaitLeader();
        world.Admit();
        Remove();
        world.Rejoin(3);
        Remove();
        Assert.Equal(1, world.Ask<JoinReply>(world.Next(leader) % 3, new JoinRequest([world.AddressOf(3)])).Joined);
        Remove();

        (int To, Envelope Envelope)[] late = [.. sent];
        Assert.Contains(late, static one => one.Envelope.Message.Body is Announcement { ConfirmedIndex.Value: > 0 });
        Assert.Contains(late, static one => one.Envelope.Message.Body is Announcement { Intent: JoinIntent.Invites });
        foreach ((int to, Envelope envelope) in late)
        {
            world.Parts.Loop.Submit(world.At(to), ServerInput.Received(envelope));
            world.RunFor(Duration.Milliseconds(200));
            Assert.Null(world.SuffrageOf(3));
        }

        void Remove()
        {
            world.Await(() => world.SuffrageOf(3) == Suffrage.Voter, "its vote");
            world.Ask<DoneReply>(leader, new RemoveServerRequest(world.Node(3).Id.Value, null));
            world.Await(() => world.Node(3).OutsideError?.Reason == ReasonCode.Removed, "the news of its removal");
        }
    }

    [Theory]
    [Seeds]
    public void One_request_brings_back_several_removed_servers(ulong seed)
    {
        SimWorld world = new(seed, servers: 5);
        int leader = world.AwaitLeader();
        world.RunFor(Duration.Seconds(5));
        int[] removed = [.. Enumerable.Range(0, 5).Where(server => server != leader).Take(3)];
        Array.ForEach(removed, one => world.Ask<DoneReply>(leader, new RemoveServerRequest(world.Node(one).Id.Value, null)));
        world.RunFor(Duration.Seconds(5));

        int follower = Enumerable.Range(0, 5).Except([leader, .. removed]).Single();
        JoinReply reply = world.Ask<JoinReply>(follower, new JoinRequest([.. removed.Select(world.AddressOf)]));

        Assert.Equal(new JoinReply(3, "", ""), reply);
    }

    // The newcomer has the id of server 2, which was removed. It leads or follows.
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void A_join_that_a_successor_prevents_fails_and_does_not_undo_a_later_removal(int leader)
    {
        SimWorld world = World(15, new());
        world.AwaitLeader();
        world.RunFor(Duration.Seconds(5));
        ServerId id = world.Node(2).Id;
        world.Kill(2);
        world.Await(() => world.Members() == 2, "its pruning");
        world.Ask<DoneReply>(0, new RemoveServerRequest(id.Value, null));
        world.At(3).Options = world.At(3).Options with { Id = id };
        world.Admit();
        world.Ask<JoinReply>(0, new JoinRequest([world.AddressOf(3)]));
        world.Await(() => Votes(world, 3), "a vote for the successor");
        world.Ask<TransferLeadershipReply>(0, new TransferLeadershipRequest(world.Node(leader).Id.Value, null));
        world.Await(() => world.Leader == leader, "the transfer");
        world.Restart(2);
        world.RunFor(Duration.Seconds(15));

        Assert.Contains(Reasons(leader), static reason => reason.Message.EndsWith("stays out", StringComparison.Ordinal));
        Assert.Contains(Reasons(2), static one => one.Kind is MembershipReasonKind.Removed or MembershipReasonKind.Refused);
        Assert.Equal(0, world.Ask<JoinReply>(1, new JoinRequest([world.AddressOf(2)])).Joined);
        world.Ask<DoneReply>(3, new LeaveRequest());
        world.RunFor(Duration.Seconds(30));
        Assert.Equal(2, world.Members());

        IReadOnlyList<MembershipReason> Reasons(int server) => world.Ask<AgentReply>(server, new GetAgentRequest()).Reasons;
    }

    // An announcement readmits it before the reply arrives. The late reply would otherwise stop a voter, and with it the cluster
    // of two.
    [Theory]
    [Seeds]
    public void A_server_that_is_readmitted_while_it_leaves_is_removed_again(ulong seed)
    {
        SimWorld world = new(seed, servers: 2, new SimOptions
        {
            Configure = static (_, options) => options with
            {
                AutopilotReconcileInterval = Duration.Seconds(1),
                InitialAutopilot = options.InitialAutopilot with { ServerStabilizationTime = Duration.Seconds(1) },
            },
        });
        Envelope[] whileEmpty = new Envelope[world.ServerCount];
        world.Network.Rule = (from, _, sent) =>
        {
            if (sent.Message.Body is Announcement { IsEmpty: true })
            {
                whileEmpty[from] = sent;
            }

            return Verdict.Keep;
        };
        int leader = world.AwaitLeader();
        int leaving = world.Next(leader);
        world.RunFor(Duration.Seconds(5));
        world.Network.Rule = static (_, _, sent) => sent.Message.Body is ForwardedReply ? Verdict.Drop : Verdict.Keep;

        SimRequest leave = world.Request(leaving, new LeaveRequest());
        world.Await(() => world.Members() == 1, "its removal");
        world.RunFor(Duration.Milliseconds(200));
        Envelope late = whileEmpty[leaving];
        Announcement confirmed =
            (Announcement)late.Message.Body! with { ConfirmedIndex = world.Node(leader).Raft!.ConfigurationIndex };
        world.Parts.Loop.Submit(world.At(leader), ServerInput.Received(late with { Message = ServerMessage.Of(confirmed) }));
        world.Await(() => world.SuffrageOf(leaving) == Suffrage.Voter, "its vote");
        world.Network.Rule = static (_, _, _) => Verdict.Keep;

        world.Await(() => !world.IsUp(leaving), "the process ends");
        Assert.IsType<DoneReply>(leave.Reply);
        Assert.Equal(1, world.Members());
        world.Commit(leader, "still here");
    }

    // It cannot tell that admission from a later one, and knows no leader when the reply arrives.
    [Theory]
    [Seeds]
    public void A_server_that_learns_of_its_admission_while_it_leaves_is_removed(ulong seed)
    {
        SimWorld world = new(seed);
        int leader = world.AwaitLeader();
        int leaving = world.Next(leader);
        world.RunFor(Duration.Seconds(5));
        world.Crash(leaving);
        world.Await(() => world.Members() == 2, "its pruning");
        world.Network.Rule = (_, to, sent) =>
            to == leaving && sent.Message.Kind == ServerMessageKind.Raft ? Verdict.Drop : Verdict.Keep;
        world.Restart(leaving);
        world.Await(() => world.Members() == 3, "its admission");

        SimRequest leave = world.Request(leaving, new LeaveRequest());
        world.Network.Rule = static (_, _, sent) => sent.Message.Body is ForwardedReply ? Verdict.Drop : Verdict.Keep;
        world.Await(() => world.Members() == 2, "its removal");
        world.Await(() => world.Status(leaving).Leader.IsNone, "its election timeout");
        world.Network.Rule = static (_, _, _) => Verdict.Keep;

        world.Await(() => !world.IsUp(leaving), "the process ends");
        Assert.IsType<DoneReply>(leave.Reply);
        Assert.Equal(2, world.Members());
    }

    [Fact]
    public void A_server_that_could_not_leave_stays()
    {
        SimWorld world = new(seed: 10);
        int leader = world.AwaitLeader();
        world.RunFor(Duration.Seconds(5));
        int leaving = world.Next(leader);
        world.Block(leaving, leader);
        SimRequest leave = world.Request(leaving, new LeaveRequest());
        world.Await(() => leave.IsOver, "an answer");
        Assert.IsType<ErrorReply>(leave.Reply);

        world.Heal();
        world.Await(() => world.SuffrageOf(leaving) == Suffrage.Voter, "its vote");
        world.RunFor(Duration.Seconds(20));
        Assert.Equal(3, world.Members());
    }

    [Fact]
    public void A_server_with_an_empty_directory_needs_no_contact_that_answers()
    {
        SimWorld world = new(seed: 13, servers: 6, new SimOptions { Newcomers = 1, NewcomersJoin = true });
        world.AwaitLeader();
        world.Admit();
        world.Await(() => world.SuffrageOf(5) == Suffrage.Voter, "a vote for the newcomer");
        world.Network.Rule = (from, _, envelope) =>
            from == 5 && envelope.ToAddress == world.Servers[5].Options.Join[0] ? Verdict.Drop : Verdict.Keep;
        DiskId old = world.DiskOf(5);
        world.Wipe(5);
        world.Restart(5);
        Assert.NotEqual(world.AddressOf(world.Leader!.Value), world.Servers[5].Options.Join[0]);
        world.Await(() => world.DiskOf(5) != old && Votes(world, 5), "a vote for the new folder");
    }

    [Fact]
    public void A_server_that_knows_only_followers_finds_the_leader()
    {
        SimWorld world = new(seed: 14, servers: 6, new SimOptions { Newcomers = 3, NewcomersJoin = true });
        world.AwaitLeader();
        world.Await(() => !world.DiskOf(0).IsNone, "a log");
        world.Kill(0);
        world.AwaitLeader();
        world.Admit();
        world.Await(() => Enumerable.Range(3, 3).All(i => world.SuffrageOf(i) == Suffrage.Voter), "votes for the newcomers");
        world.Ask<TransferLeadershipReply>(world.AwaitLeader(), new TransferLeadershipRequest(world.Node(3).Id.Value, null));
        world.Await(() => world.Leader == 3, "a leader that the server does not know");
        world.Readdress(0);
        world.Await(() => Votes(world, 0), "a vote at the new address");
    }

    [Fact]
    public void The_last_voter_stays()
    {
        SimWorld world = new(seed: 9, servers: 1);
        world.AwaitLeader();
        Assert.Equal(
            "need at least one voter in configuration", world.Ask<ErrorReply>(0, new LeaveRequest()).Text);
        world.Commit(0, "still here");
    }

    [Fact]
    public void A_live_server_is_not_forced_to_leave()
    {
        SimWorld world = new(seed: 10, servers: 5);
        int leader = world.AwaitLeader();
        int other = world.Next(leader);
        RemoveServerRequest force = new(world.Status(other).Self.Value, null) { OnlyFailed = true };
        Assert.Contains("is alive", world.Ask<ErrorReply>(leader, force).Text, StringComparison.Ordinal);
        world.Crash(other);
        world.Ask<DoneReply>(world.Next(other), force);
        Assert.Equal(4, world.Members());
    }

    // A server that was just admitted has time to answer, so autopilot does not plan its removal.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_newcomer_is_not_treated_as_dead(ulong seed)
    {
        RaisedEvents events = new();
        SimWorld world = World(seed, events);
        world.RunFor(Duration.Seconds(10));

        // Its first answer comes after the entry that admits it is committed.
        Enumerable.Range(0, 3).ToList().ForEach(member => world.SlowLink(3, member, 20));
        world.Admit();
        world.Await(() => world.SuffrageOf(3) == Suffrage.Voter, "a vote for the newcomer");
        Assert.DoesNotContain(events.All, seen => seen.Event.Code.Action == EventAction.RemoveFailed);
    }

    [Fact]
    public void A_name_is_given_to_one_running_server()
    {
        RaisedEvents events = new();
        SimWorld world = World(11, events, (options, _) => options with { Name = "s1" });
        int leader = world.AwaitLeader();
        world.Admit();
        world.RunFor(Duration.Seconds(30));
        Assert.Null(world.SuffrageOf(3));
        const string Taken = "s1 at s3:4647 is not admitted: the name s1 belongs to the running server at s1:4647";
        Assert.Contains(events.RefusalsOf(leader), text => text.Contains(Taken, StringComparison.Ordinal));
        Assert.Contains(events.RefusalsOf(3), text => text.Contains(Taken, StringComparison.Ordinal));

        world.Crash(1);
        world.Await(() => world.SuffrageOf(3) is not null, "the newcomer is admitted");
        Assert.Null(world.SuffrageOf(1));
        world.Restart(1);
        world.RunFor(Duration.Seconds(30));
        Assert.Null(world.SuffrageOf(1));
        Assert.Contains(events.RefusalsOf(1), text => text.Contains("belongs to the running server", StringComparison.Ordinal));
    }

    [Fact]
    public void A_refused_server_with_a_duplicate_name_disappears_when_it_stops()
    {
        SimWorld world = World(13, new(), (options, _) => options with { Name = "s1" });
        world.AwaitLeader();
        world.Admit();
        world.RunFor(Duration.Seconds(10));
        world.Crash(3);
        world.RunFor(Duration.Seconds(10));
        AssertEach([0, 1, 2], server => Assert.Equal(3, world.Ask<AgentReply>(server, new GetAgentRequest()).Members.Count));
    }

    [Fact]
    public void Two_members_with_one_name_are_reported()
    {
        RaisedEvents events = new();
        SimWorld world = World(14, events);
        world.RunFor(Duration.Seconds(10));
        world.Crash(2);
        world.Servers[2].Options = world.Servers[2].Options with { Name = "s1" };
        world.Restart(2);
        world.RunFor(Duration.Seconds(10));
        Assert.Contains(
            "the members at s1:4647 and s2:4647 are both called s1: give each a unique name",
            events.RefusalsOf(0),
            StringComparer.Ordinal);
    }

    [Fact]
    public void A_failed_join_reports_why()
    {
        RaisedEvents events = new();
        SimWorld world = World(12, events);
        world.AwaitLeader();
        world.Isolate(3);
        world.Admit();
        world.RunFor(Duration.Seconds(30));
        Assert.Matches(
            "^s3 has not joined a cluster yet: s[0-2]:4647 did not respond, "
                + "or cannot reach this server at its advertised address s3:4647$",
            Assert.Single(events.RefusalsOf(3)));
    }

    private static SimWorld World(
        ulong seed, RaisedEvents events, Func<ServerOptions, int, ServerOptions>? newcomer = null) => new(seed, 4, new SimOptions
        {
            Newcomers = 1,
            NewcomersJoin = true,
            Checkers = [events],
            Configure = (number, options) => number == 3 && newcomer is not null ? newcomer(options, number) : options,
        });

    // Whether the leader has a server as a voter, with its current directory and at its current address.
    private static bool Votes(SimWorld world, int server) => world.Leader is int leader
        && world.Status(leader).Configuration.Servers.ToArray().Any(member => member.Disk == world.DiskOf(server)
            && member.Address == world.AddressOf(server) && member.Suffrage == Suffrage.Voter);

    private static ConfiguredServer Find(SimWorld world, int server)
    {
        Assert.True(world.Status(world.Leader!.Value).Configuration.TryFind(world.Node(server).Id, out ConfiguredServer found));
        return found;
    }
}
