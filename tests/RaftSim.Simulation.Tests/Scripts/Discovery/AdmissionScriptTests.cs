using RaftSim.Server;
using RaftSim.Simulation.Faults;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Lets a server meet a cluster of three that server 0 leads. It must be admitted at once, or never, and then both sides must
/// report why (docs/internals/decisions/0002-forming-a-cluster.md and 0009-joining-by-request.md).
/// </summary>
public sealed class AdmissionScriptTests : FormedClusterTests
{
    private const int Joiner = 3;
    private const int Nobody = 4;

    [Theory]
    [Seeds(40, 400)]
    public void Servers_form_a_cluster(ulong seed) => new Founders(new(seed), Members).Form();

    // No periodic announcement is due then.
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_cluster_forms_as_soon_as_the_last_formation_delay_ends(int last)
    {
        DiscoveryCluster cluster = new(seed: 1);
        Duration delay = Duration.Seconds(3);
        foreach (int server in Members.Where(server => server != last).Append(last))
        {
            cluster.World.RunFor(Soon * 2);
            cluster.Start(server, Members, options => options with { FormationDelay = delay, AnnounceInterval = delay * 2 });
        }

        cluster.Forbid(() => !cluster.IsEmpty(0), delay - Soon, "a cluster forms before the delay has passed");
        cluster.Await(() => !cluster.IsEmpty(0), Soon * 2, "no cluster forms at the end of the delay");
    }

    // A message of the server's former cluster may still be in a socket when the pause ends.
    [Fact]
    public void A_pause_does_not_count_towards_the_formation_delay()
    {
        DiscoveryCluster cluster = new(seed: 1);
        Duration delay = Duration.Seconds(3);
        cluster.Start(0, [0], options => options with { FormationDelay = delay, AnnounceInterval = delay * 2 });
        cluster.World.RunFor(delay / 2);
        cluster.World.Pause(0, delay);

        cluster.Forbid(() => !cluster.IsEmpty(0), delay + (delay / 2) - Soon, "the pause counts");
        cluster.Await(() => !cluster.IsEmpty(0), Soon * 2, "no cluster forms at the end of the delay");
    }

    // The check in ForeignClusterFaults detects that a foreign server was admitted.
    [Fact]
    public void An_admitted_foreign_server_fails_the_world()
    {
        World world = ForeignClusterFaults.WorldOf(1, SimEngine.Builtin, static options => options with { WaitToJoin = true });
        Assert.Throws<SimulationFailedException>(() => ForeignClusterFaults.RequireRejection(world, target: 1));
        Assert.Equal("strangers", world.Result.Violation!.Checker);
    }

    [Theory]
    [Seeds]
    public void A_server_joins(ulong seed)
    {
        Form(seed);
        Join();
    }

    private void Join()
    {
        SimRequest? request = Approach(Asked, static options => options, mayInvite: true);
        Cluster.Await(() => Cluster.IsMember(Joiner, Leader), Soon, "the server is not admitted");
        Assert.True(request is null || Cluster.ReplyTo(request, Cluster.Interval + Soon) == new JoinReply(1, "", ""),
            $"the answer is {request?.Reply}");
        World.RunFor(Cluster.FailureTimeout + Cluster.Interval);
        SelectorAssertions.Require(Cluster, Leader);
    }

    [Theory]
    [Seeds]
    public void A_server_of_another_region_asks_to_join(ulong seed)
    {
        Form(seed);
        Cluster.Expect(ReasonCode.OtherRegion);
        Cluster.Expect(ReasonCode.NotListed);
        SimRequest? request = Approach(Leader, static options => options with { Region = "elsewhere" }, mayInvite: true);
        Cluster.AwaitRefusal(Joiner, EventAction.JoinCluster, ReasonCode.OtherRegion, Soon);
        EventAction action = request?.Server == Leader ? EventAction.JoinCluster : EventAction.AddServer;
        Cluster.AwaitRefusal(Leader, action, ReasonCode.OtherRegion, Soon);
        RequireShutOut(request, Soon);
    }

    [Theory]
    [Seeds]
    public void A_server_with_the_name_of_a_member_asks_to_join(ulong seed)
    {
        Form(seed);
        Cluster.Expect(ReasonCode.SameName);
        Cluster.Expect(ReasonCode.Rejected);
        SimRequest? request = Approach(Asked, options => options with { Name = $"s{Follower}" }, mayInvite: false);
        Cluster.AwaitRefusal(Leader, EventAction.AddServer, ReasonCode.SameName, Soon);
        Cluster.AwaitRefusal(Joiner, EventAction.JoinCluster, ReasonCode.Rejected, Soon);
        RequireShutOut(request, World.At(Joiner).Options.RequestTimeout + Soon);
        Assert.True(Cluster.IsMember(Follower, Leader), "the member has lost its place");
        SelectorAssertions.Require(Cluster, Leader);
    }

    // The server is admitted only after its upgrade. The command that first uses the state machine may not be committed yet.
    [Theory]
    [Seeds]
    public void A_server_without_the_state_machine_asks_to_join(ulong seed)
    {
        Form(seed);
        Cluster.Expect(ReasonCode.OlderRelease);
        Cluster.Expect(ReasonCode.Rejected);
        World.Network.Rule = static (from, _, _) => from is 1 or 2 ? Verdict.Delay(Soon) : Verdict.Keep;
        World.Request(Leader, Note("used"));
        World.RunFor(Cluster.Random.Chance(1, 3) ? Soon * 2 : Duration.Zero);
        World.At(Joiner).Code.IsNewInstalled = false;
        Cluster.Start(Joiner, [Joiner], options => options with { Join = [World.AddressOf(Leader)] });
        Cluster.AwaitRefusal(Leader, EventAction.AddServer, ReasonCode.OlderRelease, Soon);
        Cluster.AwaitRefusal(Joiner, EventAction.JoinCluster, ReasonCode.Rejected, Soon);
        World.Network.Rule = null;
        RequireShutOut(null, default);

        // The last request of the old release must be over, or its rejection makes the new one wait for an interval.
        World.Kill(Joiner);
        World.RunFor(Soon);
        World.At(Joiner).Code.IsNewInstalled = true;
        Join();
    }

    // The leader must not add and remove it again and again. It asks whether the server answers, and admits it then.
    [Theory]
    [Seeds]
    public void A_server_that_hears_only_requests_for_confirmation_asks_to_join(ulong seed)
    {
        Form(seed);
        Cluster.Expect(ReasonCode.Unavailable);
        World.Network.Rule = static (_, to, sent) =>
            to == Joiner && sent.Message.Body is not Announcement { IndexToConfirm.Value: > 0 } ? Verdict.Drop : Verdict.Keep;
        Cluster.Start(Joiner, [Joiner], options => options with { Join = [World.AddressOf(Leader)] });
        Cluster.Await(IsAdded, Soon, "the server is not added");
        Cluster.Ask<DoneReply>(Leader, new RemoveServerRequest(World.Status(Joiner).Self.Value, null));
        Cluster.Forbid(IsAdded, Cluster.Interval * 2, "the server is added again, although it has never answered");
        World.Network.Rule = null;
        Cluster.Await(() => Cluster.IsMember(Joiner, Leader), (Cluster.Interval * 2) + Soon, "the server is not admitted");

        bool IsAdded() => Cluster.IsConfigured(Joiner, Leader);
    }

    // The server forms no cluster. The address is that of the server itself, of no server, or of one that waits for a cluster.
    [Theory]
    [Seeds]
    public void A_server_asks_where_no_cluster_is(ulong seed)
    {
        Form(seed);
        if (Cluster.Random.Chance(1, 2))
        {
            Cluster.Start(Nobody, [Nobody], static options => options with { WaitToJoin = true });
        }

        SimRequest? request = Approach(Cluster.AnyOf([Joiner, Nobody, Nobody]), static options => options, mayInvite: false);
        if (request is null)
        {
            World.RunFor(Cluster.FailureTimeout - Soon);
            Cluster.Expect(ReasonCode.Unavailable);
            Cluster.AwaitRefusal(Joiner, EventAction.JoinCluster, ReasonCode.Unavailable, Cluster.Interval + Soon);
        }

        RequireShutOut(request, World.At(Joiner).Options.RequestTimeout + Soon);
        Assert.True(Cluster.IsEmpty(Joiner), "a server that is meant to join forms a cluster");
    }

    [Theory]
    [Seeds]
    public void Two_clusters_are_asked_to_join(ulong seed)
    {
        Form(seed);
        StartSecondCluster();
        Cluster.Expect(ReasonCode.OtherCluster);
        (int asker, int asked) = Cluster.Random.Chance(1, 2) ? (Asked, Joiner) : (Joiner, Asked);
        SimRequest request = World.Request(asker, new JoinRequest([World.AddressOf(asked)]));
        Cluster.AwaitRefusal(asker, EventAction.JoinCluster, ReasonCode.OtherCluster, Soon);
        Cluster.AwaitRefusal(asked, EventAction.JoinCluster, ReasonCode.OtherCluster, Soon);
        RequireShutOut(request, Soon);
    }

    // The second cluster gives out no first token until the first one has been silent for the failure timeout.
    [Theory]
    [Seeds]
    public void A_second_cluster_runs_at_the_address_of_a_member(ulong seed)
    {
        Form(seed);
        StartSecondCluster();
        Cluster.Expect(ReasonCode.OtherCluster);
        World.Kill(Follower);
        World.Kill(Joiner);
        World.Parts.Addresses.Move([Joiner, Follower], [World.AddressOf(Follower), World.Parts.Addresses.NewAddress()]);
        Cluster.Start(Joiner, [Joiner]);
        Cluster.AwaitRefusal(Joiner, EventAction.AcceptMessage, ReasonCode.OtherCluster, Cluster.Interval);
        Cluster.AwaitRefusal(Leader, EventAction.AddServer, ReasonCode.OtherCluster, Soon);
        RequireShutOut(null, default);
        Array.ForEach([0, 1, 2], World.Kill);
        World.RunFor(Cluster.FailureTimeout - Cluster.Interval);
        Assert.True(WriteRecord() is ErrorReply { Reason: ReasonCode.OtherCluster }, "a first record is not refused");
        World.RunFor(Cluster.Interval + Soon);
        Assert.True(WriteRecord() is not ErrorReply, "a first record is refused although the other cluster is gone");

        ServerReply WriteRecord() => Cluster.ReplyTo(
            World.Request(Joiner, new WriteRecordsRequest([new RecordWrite("token", new byte[1])])), Cluster.Interval);
    }

    // The server asks to rejoin its former cluster before it forms one. It knows of that cluster only from messages to its
    // predecessor. The cluster may stop before the server is admitted.
    [Theory]
    [Seeds]
    public void A_member_loses_its_disk_and_its_list(ulong seed)
    {
        Form(seed);
        Cluster.Expect(ReasonCode.FormerSelfAnswers);
        Cluster.Expect(ReasonCode.Rejected);
        World.Wipe(Follower);
        Cluster.Start(Follower, [Follower], options => options with { FormationDelay = Cluster.Interval * 3 });
        Cluster.Await(() => Cluster.HasReported(Follower, EventAction.JoinCluster, EventPhase.Issued, ReasonCode.SameAddress),
            Cluster.Interval, "the server does not ask its former cluster");
        if (Cluster.Random.Chance(1, 2))
        {
            Cluster.Await(
                () => Cluster.IsMember(Follower, Leader), Cluster.FailureTimeout + (Cluster.Interval * 3), "it is not admitted");
            return;
        }

        World.RunFor(Cluster.Interval * 2);
        Array.ForEach([Leader, 3 - Follower], World.Kill);
        Cluster.Forbid(
            () => !Cluster.IsEmpty(Follower), (Cluster.FailureTimeout * 2) - Cluster.Interval, "it forms a cluster too soon");
        Cluster.Await(() => Cluster.IsMember(Follower, Follower), Cluster.Interval * 3, "it forms no cluster of its own");
    }

    // The leader tries another DNS record. A name has several records, and the one in use is that of another server.
    [Theory]
    [Seeds]
    public void The_address_of_a_member_leads_to_another_server(ulong seed)
    {
        Form(seed);
        ServerAddress address = World.AddressOf(Follower);
        Cluster.Start(Joiner, [Joiner], static options => options with { WaitToJoin = true });
        Assert.True(Cluster.Rerouted.Count == 0, "a server gives up a record that works");
        World.Network.Move(Joiner, World.AddressOf(Joiner), address);
        Cluster.Await(() => Cluster.Rerouted.Contains((Leader, address)), Cluster.Interval, "the leader tries no other record");
        RequireShutOut(null, default);
        Assert.True(Cluster.IsEmpty(Joiner), "the other server takes entries");
    }

    // The server tries another DNS record. An announcement names no receiver, so only its address shows that it is meant for
    // another server.
    [Theory]
    [Seeds]
    public void A_listed_address_leads_to_a_member(ulong seed)
    {
        Form(seed);
        ServerAddress address = World.AddressOf(Nobody);
        World.Network.Move(Follower, address, address);
        Cluster.Start(Joiner, [Joiner, Nobody]);
        Cluster.Await(() => Cluster.Rerouted.Contains((Joiner, address)), Soon, "the server tries no other record");
    }

    // The new addresses cannot enter the configuration before the silent member is out of it.
    [Theory]
    [Seeds]
    public void A_member_takes_the_address_of_one_that_stays_away(ulong seed)
    {
        Form(seed);
        int away = 3 - Follower;
        int[] moved = [Leader, Follower];
        Array.ForEach([0, 1, 2], World.Kill);
        World.Parts.Addresses.Move(
            [Leader, Follower, away],
            [World.Parts.Addresses.NewAddress(), World.AddressOf(away), World.Parts.Addresses.NewAddress()]);
        Array.ForEach(moved, server => Cluster.Start(server, [0, 1, 2]));
        Cluster.Await(
            () => Array.Exists(moved, Leads), Cluster.FailureTimeout * 4, "the servers that have moved elect no leader");
        int leader = Array.Find(moved, Leads);
        Cluster.Forbid(() => !Cluster.IsConfigured(away, leader), Cluster.FailureTimeout - Soon, "a member is removed too soon");
        Cluster.Await(() => !Cluster.IsConfigured(away, leader) && Array.TrueForAll(moved, one => Cluster.IsInPlace(one, one)),
            Cluster.Interval, "the configuration does not get the new addresses");

        bool Leads(int server) => Cluster.IsMember(server, server);
    }

    [Theory]
    [Seeds]
    public void A_member_is_silent_for_a_while(ulong seed)
    {
        Form(seed);
        Duration look = World.At(Leader).Options.AutopilotStateInterval;
        World.Kill(Follower);
        Cluster.Forbid(IsReported, Cluster.FailureTimeout - Cluster.Interval, "the member is reported as failed too soon");
        Cluster.Await(IsReported, Cluster.Interval + look, "the member is not reported as failed");
        Assert.True(!Cluster.HasReported(Leader, EventAction.Contact, EventPhase.Done), "a silent member is said to respond");
        World.Restart(Follower);
        Cluster.Await(() => Cluster.HasReported(Leader, EventAction.Contact, EventPhase.Done)
            || Cluster.HasReported(Leader, EventAction.AddServer, EventPhase.Issued), look * 2, "its return is not reported");

        bool IsReported() => Cluster.HasReported(Leader, EventAction.Contact, EventPhase.Failed, ReasonCode.Silent);
    }

    [Theory]
    [Seeds]
    public void A_member_restarts_with_the_name_of_another(ulong seed)
    {
        Form(seed);
        Cluster.Expect(ReasonCode.SameName);
        Cluster.Start(Follower, [0, 1, 2], options => options with { Name = $"s{3 - Follower}" });
        Cluster.AwaitRefusal(Leader, EventAction.Contact, ReasonCode.SameName, Soon);
        Cluster.Forbid(() => !Cluster.IsConfigured(1, Leader) || !Cluster.IsConfigured(2, Leader), Cluster.Interval * 2,
            "a member has lost its place");
        SelectorAssertions.Require(Cluster, Leader);
    }

    // Starts the visitor, and makes it join a server: by its settings, by a request to it, or by a request to that server.
    // Returns the request, if there is one.
    private SimRequest? Approach(int contact, Func<ServerOptions, ServerOptions> change, bool mayInvite)
    {
        ulong way = Cluster.Random.Below(mayInvite ? 3UL : 2UL);
        if (way == 0 && contact != Joiner)
        {
            Cluster.Start(Joiner, [Joiner], options => change(options) with { Join = [World.AddressOf(contact)] });
            return null;
        }

        Cluster.Start(Joiner, [Joiner], options => change(options) with { WaitToJoin = true });
        Cluster.Idle();
        (int asker, int asked) = way == 2 ? (contact, Joiner) : (Joiner, contact);
        return World.Request(asker, new JoinRequest([World.AddressOf(asked)]));
    }

    private void StartSecondCluster()
    {
        Cluster.Start(Joiner, [Joiner]);
        Cluster.Await(() => Cluster.IsMember(Joiner, Joiner), Soon, "a single server forms no cluster");
        Cluster.Idle();
    }

    private void RequireShutOut(SimRequest? request, Duration answerWithin)
    {
        Assert.True(request is null || Cluster.ReplyTo(request, answerWithin) is JoinReply { Joined: 0, Error.Length: > 0 },
            $"the answer is {request?.Reply}");
        Cluster.Forbid(() => Cluster.IsConfigured(Joiner, Leader) || World.Node(Joiner).Cluster == World.Node(Leader).Cluster,
            Cluster.Interval * 2, "the server is admitted");
    }
}
