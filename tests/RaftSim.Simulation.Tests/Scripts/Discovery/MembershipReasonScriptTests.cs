using RaftSim.Raft;
using RaftSim.Server;
using static RaftSim.Server.MembershipReasonKind;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Tests the reasons that a server gives for being outside its cluster, and the inquiries of a sole voter.</summary>
public sealed class MembershipReasonScriptTests
{
    private const int Replica = 1;
    private const int Outsider = 3;

    private static readonly int[] _pair = [0, Replica];
    private static readonly int[] _members = [0, 1, 2];

    private DiscoveryCluster _cluster = null!;

    private SimWorld World => _cluster.World;

    private Duration Expiry => _cluster.FailureTimeout + (_cluster.Interval * 2);

    [Theory]
    [Seeds]
    public void A_sole_voter_is_refused_for_as_long_as_another_cluster_responds(ulong seed)
    {
        Form(seed, _members);
        _cluster.Expect(ReasonCode.OtherCluster);
        Lead(Outsider);
        int contact = _cluster.AnyOf(_members);
        World.Isolate(Outsider);
        _cluster.Start(Outsider, seed % 2 == 0 ? [Outsider] : [contact, Outsider],
            options => options with { Join = seed % 2 == 0 ? [World.AddressOf(contact)] : [] });
        World.RunFor(Expiry);
        Require(Outsider, Waiting, contact, "did not respond");

        World.Network.Heal();
        World.RunFor(Expiry * 2);
        Require(Outsider, Refused, contact, "has a log of cluster");
        Require(contact, Stranger, Outsider, $"has a log of another cluster, {World.Node(Outsider).Cluster}");

        World.Kill(Outsider);
        World.RunFor(Expiry);
        Assert.Empty(ReasonsOf(contact));
    }

    [Theory]
    [Seeds]
    public void A_sole_voter_is_not_refused_by_a_stranger_or_by_a_join_request(ulong seed)
    {
        Form(seed, [0]);
        _cluster.Expect(ReasonCode.OtherCluster);
        Lead(Outsider);
        _cluster.Ask<JoinReply>(0, new JoinRequest([World.AddressOf(Outsider)]));
        Require(0, Stranger, Outsider, "has a log of cluster");
        Require(Outsider, Stranger, 0, "has a log of cluster");
    }

    [Theory]
    [Seeds]
    public void Copies_of_a_sole_voter_name_each_other_while_both_run(ulong seed)
    {
        Form(seed, [0]);
        _cluster.Expect(ReasonCode.CopiedFolder);
        StartIsolatedCopy(contact: 0);
        World.Network.Heal();
        World.RunFor(Expiry * 2);
        Require(0, Copy, Outsider, $"{World.AddressOf(0)} and {World.AddressOf(Outsider)}");
        Require(Outsider, Copy, 0, $"{World.AddressOf(Outsider)} and {World.AddressOf(0)}");

        World.Kill(Outsider);
        World.RunFor(Expiry);
        Assert.Empty(ReasonsOf(0));
    }

    // An ordinary announcement would make the leader replace the failed original by its copy, whose log differs.
    [Fact]
    public void A_copy_that_keeps_asking_never_replaces_its_original()
    {
        Form(1, [0]);
        Array.ForEach([ReasonCode.OtherCluster, ReasonCode.CopiedFolder], _cluster.Expect);
        StartIsolatedCopy(contact: 1);
        Array.ForEach([1, 2], server => StartJoining(server, contact: 0));
        _cluster.Await(() => World.Status(0).Configuration.VoterCount == 3, Duration.Seconds(60), "the cluster does not grow");
        World.RunFor(_cluster.Interval);
        _cluster.Transfer(0, 1);
        World.Kill(0);
        World.Network.Heal();

        _cluster.Forbid(
            () => _cluster.IsInPlace(Outsider, by: 1) || World.Status(Outsider).Configuration.Servers.Length > 1,
            Expiry * 4, "one cluster admits a server of the other");
        Require(Outsider, Refused, 1, "leads a second cluster with the same id");
    }

    // The leader admits an initial peer on any announcement of its own. This one has none to make.
    [Theory]
    [Seeds]
    public void The_response_to_an_inquiry_admits_nobody(ulong seed)
    {
        Form(seed, [0]);
        _cluster.Start(0, [0, Outsider]);
        World.RunFor(Expiry);
        _cluster.Start(Outsider, [Outsider], static options => options with { WaitToJoin = true });
        _cluster.Forbid(() => _cluster.IsConfigured(Outsider, by: 0), Expiry, "a server that was only asked is admitted");
        Assert.Empty(ReasonsOf(0));
    }

    // Any refusal fails the script.
    [Theory]
    [Seeds]
    public void A_sole_voter_with_a_replica_and_former_peers_has_no_reason(ulong seed)
    {
        Form(seed, _members);
        StartReplica(_members);
        World.RunFor(_cluster.Interval * 2);
        World.Kill(2);
        _cluster.Ask<DoneReply>(0, new RemoveServerRequest(null, World.AddressOf(2).Value));
        _cluster.Await(() => World.Status(0).Configuration.VoterCount == 1, Duration.Seconds(60), "the replica keeps its vote");
        World.RunFor(Expiry);
        Assert.Empty(ReasonsOf(0));
        Assert.Empty(ReasonsOf(Replica));
    }

    [Theory]
    [Seeds]
    public void Another_cluster_at_the_address_of_a_pruned_peer_refuses_a_sole_voter(ulong seed)
    {
        FormWithReplica(seed);
        PruneReplica();
        _cluster.Expect(ReasonCode.OtherCluster);
        World.Wipe(Replica);
        Lead(Replica);
        World.RunFor(Expiry * 2);
        Require(0, Refused, Replica, "has a log of cluster");
    }

    [Theory]
    [Seeds]
    public void A_pruned_peer_that_follows_the_original_refuses_a_copy(ulong seed)
    {
        FormWithReplica(seed);
        Array.ForEach([ReasonCode.OtherCluster, ReasonCode.CopiedFolder], _cluster.Expect);
        StartIsolatedCopy(contact: Replica);
        AwaitPruning(by: Outsider);
        World.Network.Heal();
        World.RunFor(Expiry * 2);
        Require(Outsider, Refused, Replica, "leads a second cluster with the same id");
    }

    // Any refusal fails the script. At each return, the peer first names its former leader, as it does after a pause.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_former_peer_that_is_asked_before_it_is_heard_causes_no_refusal(bool isPruned)
    {
        FormWithReplica(1);
        _cluster.AlterAnnouncements((_, _, said) => said with
        {
            LeaderAt = said.AskedAt.IsNone ? said.LeaderAt : World.AddressOf(Outsider),
        });
        World.RunFor(_cluster.Interval * 2);
        ServerId replica = World.Status(Replica).Self;
        World.Kill(Replica);
        if (isPruned)
        {
            AwaitPruning(by: 0);
        }
        else
        {
            _cluster.Ask<DoneReply>(0, new RemoveServerRequest(replica.Value, null));
        }

        World.Network.Rule = static (from, _, sent) =>
            from == Replica && sent.Message.Body is Announcement { AskedAt.IsNone: true } ? Verdict.Drop : Verdict.Keep;
        for (int returns = 0; returns < 2; returns++)
        {
            World.RunFor(Expiry);
            World.Restart(Replica);
            World.RunFor(_cluster.Interval * 3);
            Assert.Empty(ReasonsOf(0));
            World.Kill(Replica);
        }

        World.Network.Rule = null;
        World.Restart(Replica);
        if (!isPruned)
        {
            _cluster.Expect(ReasonCode.Removed);
            World.Request(Replica, new JoinRequest([World.AddressOf(0)]));
        }

        _cluster.Await(() => _cluster.IsMember(Replica, 0), Expiry, "the peer is not admitted again");
    }

    // The other cluster does not get the join request at startup.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_sole_voter_with_a_replica_keeps_asking_its_join_address(bool isReplicaDown)
    {
        FormWithReplica(1);
        _cluster.Configure(Autopilot.AutopilotConfig.Default with { CleanupDeadServers = false });
        _cluster.Expect(ReasonCode.OtherCluster);
        Lead(Outsider);
        World.Isolate(Outsider);
        if (isReplicaDown)
        {
            World.Kill(Replica);
        }

        _cluster.Start(0, _pair, options => options with { Join = [World.AddressOf(Outsider)] });
        World.RunFor(Expiry);
        World.Network.Heal();
        World.RunFor(Expiry);
        Require(0, Refused, Outsider, "has a log of cluster");
    }

    [Theory]
    [Seeds]
    public void Initial_peers_name_the_one_that_is_missing_or_differs(ulong seed)
    {
        _cluster = new(seed);
        Array.ForEach([ReasonCode.OtherRegion, ReasonCode.OtherPeers], _cluster.Expect);
        Array.ForEach([0, 1], server => _cluster.Start(server, _members));
        World.RunFor(Expiry);
        Require(1, Waiting, 2, "did not respond");

        _cluster.Start(2, _members, static options => options with { Region = "elsewhere" });
        World.RunFor(Expiry);
        Require(1, Refused, 2, "is in region elsewhere");

        _cluster.Start(2, [1, 2]);
        World.RunFor(Expiry);
        Require(1, Refused, 2, "has a different list of peers");

        _cluster.Start(2, _members);
        _cluster.Await(() => _cluster.IsMember(1, 0), _cluster.Interval * 2, "no cluster forms");
        Assert.Empty(ReasonsOf(1));
    }

    [Theory]
    [Seeds]
    public void A_removed_server_and_its_leader_say_so_until_it_returns(ulong seed)
    {
        Form(seed, _members);
        _cluster.Expect(ReasonCode.Removed);
        StartJoining(Outsider, contact: 0);
        World.RunFor(_cluster.Interval * 3);
        _cluster.Ask<DoneReply>(0, new RemoveServerRequest(World.Status(Outsider).Self.Value, null));
        World.RunFor(Expiry * 2);
        StartJoining(Outsider, contact: 0);
        World.RunFor(Expiry * 2);
        Require(Outsider, Removed, 0, "stays out");
        Require(0, Stranger, Outsider, "stays out");

        World.Request(Outsider, new JoinRequest([World.AddressOf(0)]));
        World.RunFor(_cluster.Interval * 3);
        Assert.Empty(ReasonsOf(Outsider));
        Assert.Empty(ReasonsOf(0));
    }

    [Theory]
    [Seeds]
    public void A_newcomer_without_a_response_names_its_advertised_address(ulong seed)
    {
        Form(seed, _members);
        _cluster.Expect(ReasonCode.Unavailable);
        World.Network.Block(0, Outsider);
        StartJoining(Outsider, contact: 0);
        World.RunFor(_cluster.Interval * 2);
        Require(Outsider, Waiting, 0, $"its advertised address {World.AddressOf(Outsider)}");
    }

    [Fact]
    public void A_rejected_newcomer_gets_the_remedy_for_the_leaders_reason()
    {
        Form(1, _members);
        Array.ForEach([ReasonCode.SameName, ReasonCode.Rejected, ReasonCode.Unavailable], _cluster.Expect);
        string taken = World.At(1).Options.Name;
        _cluster.Start(Outsider, [Outsider], options => options with
        {
            Name = taken, Peers = [new(taken, options.Address)], Join = [World.AddressOf(0)],
        });
        World.RunFor(Expiry);
        Assert.Contains("Restart one of the two servers with a Name", ReasonsOf(Outsider)[0].Remedy, StringComparison.Ordinal);
    }

    [Theory]
    [Seeds]
    public void A_clone_does_not_replace_its_running_original_in_any_member_list(ulong seed)
    {
        (int leader, _) = FormWithClone(seed);

        for (Duration end = World.Now + (Expiry * 2); World.Now < end; World.RunFor(_cluster.Interval / 20))
        {
            AssertEach(_members, RequireMembersAtTheirAddresses);
        }

        Require(leader, Stranger, Outsider, $"the one at {World.AddressOf(Outsider)} is rejected");
    }

    // Otherwise status would tell the operator to start the clone.
    [Theory]
    [Seeds]
    public void A_stopped_clone_does_not_replace_its_stopped_original(ulong seed)
    {
        (int leader, int original) = FormWithClone(seed);
        World.RunFor(Expiry);

        Array.ForEach([leader, original], World.Kill);
        World.RunFor(_cluster.Interval * 2);
        World.Kill(Outsider);
        World.RunFor(Expiry * 2);

        RequireMembersAtTheirAddresses(_members.Single(World.IsUp));
    }

    [Theory]
    [Seeds]
    public void A_clone_does_not_hide_the_full_disk_of_its_original(ulong seed)
    {
        (int leader, int original) = FormWithClone(seed);
        _cluster.AlterStats(original, static reply => reply with { IsDiskFull = true });
        World.RunFor(Expiry);

        // The clone is the process that was heard last only until the original's next response.
        for (Duration end = World.Now + (_cluster.Interval * 2); World.Now < end; World.RunFor(Duration.Milliseconds(2)))
        {
            Assert.Contains(
                _cluster.Explain(leader).Servers,
                static server => server.HealthReason.EndsWith("its disk is full", StringComparison.Ordinal));
        }
    }

    private static ServerOptions AsReplica(ServerOptions options) => options with
    {
        Meta = new SortedDictionary<string, string>(StringComparer.Ordinal) { [Autopilot.ServerTraits.NonVoterTag] = "1" },
    };

    private void Form(ulong seed, int[] founders)
    {
        _cluster = new(seed);
        Array.ForEach(founders, server => _cluster.Start(server, founders));
        _cluster.Await(() => founders.All(server => _cluster.IsMember(server, 0)), Expiry, "no cluster forms");
        World.RunFor(_cluster.Interval * 2);
    }

    // The outsider runs on a copy of a follower's data directory.
    private (int Leader, int Original) FormWithClone(ulong seed)
    {
        Form(seed, _members);
        _cluster.Expect(ReasonCode.CopiedFolder);
        _cluster.Expect(ReasonCode.FormerSelfAnswers);
        _cluster.Expect(ReasonCode.Rejected);
        int leader = World.Leader!.Value;
        int original = _members.First(server => server != leader);
        _cluster.CopyDirectory(original, Outsider);
        StartJoining(Outsider, leader);
        return (leader, original);
    }

    private void RequireMembersAtTheirAddresses(int server) => Assert.Equal(
        _members.Select(World.AddressOf),
        _cluster.Ask<AgentReply>(server, new GetAgentRequest()).Members.Select(static one => one.Address).Order());

    // Server 0 is the sole voter.
    private void FormWithReplica(ulong seed)
    {
        Form(seed, _pair);
        StartReplica(_pair);
        _cluster.Await(() => World.Status(0).Configuration.VoterCount == 1, Duration.Seconds(60), "the replica keeps its vote");
        World.RunFor(_cluster.Interval * 2);
    }

    private void StartReplica(int[] peers) => _cluster.Start(Replica, peers, AsReplica);

    private void PruneReplica()
    {
        World.Kill(Replica);
        AwaitPruning(by: 0);
        World.RunFor(Expiry);
    }

    private void AwaitPruning(int by) =>
        _cluster.Await(() => World.Status(by).Configuration.Absent.Count == 1, Duration.Seconds(60), "the replica is not pruned");

    private void Lead(int server)
    {
        _cluster.Start(server, [server]);
        _cluster.Await(() => World.Status(server).Role == RaftRole.Leader, Expiry, "a lone server does not lead");
        World.RunFor(_cluster.Interval);
    }

    private void StartJoining(int server, int contact) =>
        _cluster.Start(server, [server], options => options with { Join = [World.AddressOf(contact)] });

    // The copy of server 0 leads before it can hear from another server.
    private void StartIsolatedCopy(int contact)
    {
        _cluster.CopyDirectory(0, Outsider);
        World.Isolate(Outsider);
        StartJoining(Outsider, contact);
        World.RunFor(Expiry);
        Assert.Equal(RaftRole.Leader, World.Status(Outsider).Role);
    }

    private IReadOnlyList<MembershipReason> ReasonsOf(int server) =>
        _cluster.Ask<AgentReply>(server, new GetAgentRequest()).Reasons;

    private void Require(int server, MembershipReasonKind kind, int other, string words)
    {
        MembershipReason reason = Assert.Single(ReasonsOf(server));
        Assert.Equal((kind, World.AddressOf(other)), (reason.Kind, reason.Address));
        Assert.Contains(words, reason.Message, StringComparison.Ordinal);
    }
}
