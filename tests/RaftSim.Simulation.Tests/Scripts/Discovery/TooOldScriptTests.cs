using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>A server of release 0.13.0 or earlier is refused. The cluster fails a script if it is reported twice.</summary>
public sealed class TooOldScriptTests : FormedClusterTests
{
    private const int Joiner = 3;
    private const string WayOut = "upgrade the cluster to 0.14.0 first, or stop all servers and upgrade them together";

    private static EventCode Refusal => new(EventAction.Contact, EventPhase.Refused, ReasonCode.OlderRelease);

    [Fact]
    public void A_joiner_is_admitted_only_after_its_upgrade()
    {
        Form(1);
        Announce(Joiner);
        StartJoiner();
        Cluster.AwaitReport(Leader, Refusal, WayOut, Soon);
        Cluster.AwaitReport(Joiner, new(EventAction.JoinCluster, EventPhase.Refused, ReasonCode.Rejected), WayOut, Soon);
        Cluster.Forbid(() => Cluster.IsConfigured(Joiner, Leader), Cluster.FailureTimeout * 2, "the server is admitted");

        Upgrade(Joiner);
        Cluster.Await(() => Cluster.IsMember(Joiner, Leader), Cluster.Interval * 3, "the server is not admitted");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void An_initial_peer_takes_part_in_a_bootstrap_only_after_its_upgrade(int old)
    {
        CreateWorld(1);
        Announce(old);
        Array.ForEach(Members, server => Cluster.Start(server, Members));
        Cluster.Forbid(() => !Members.All(Cluster.IsEmpty), Cluster.FailureTimeout * 3, "a cluster forms");
        AssertEach(Members.Except([old]), server => Assert.Equal(1, Cluster.CountReports(server, Refusal, WayOut)));

        Upgrade(old);
        Cluster.Await(() => !Members.Any(Cluster.IsEmpty), Cluster.FailureTimeout, "no cluster forms");
    }

    [Theory]
    [Seeds]
    public void A_member_gets_entries_only_after_its_upgrade(ulong seed)
    {
        Form(seed);
        Announce(Follower);
        Cluster.AwaitReport(Leader, Refusal, WayOut, Cluster.Interval + Soon);
        World.RunFor(Soon);
        LogIndex last = World.Status(Follower).LastIndex;

        Cluster.Ask<WriteRecordsReply>(Leader, new WriteRecordsRequest([new RecordWrite("token", new byte[1])]));
        World.RunFor(Cluster.Interval * 2);
        Assert.Equal(last, World.Status(Follower).LastIndex);

        Upgrade(Follower);
        Cluster.Await(
            () => World.Status(Follower).LastIndex == World.Status(Leader).LastIndex, Cluster.Interval * 3, "no entry arrives");
    }

    [Theory]
    [Seeds]
    public void A_member_does_not_count_towards_a_quorum(ulong seed)
    {
        Form(seed);
        Announce(Follower);
        Cluster.AwaitReport(Leader, Refusal, WayOut, Cluster.Interval + Soon);
        World.Kill(3 - Follower);
        Cluster.Await(() => !HasLeader(), Cluster.FailureTimeout, "the leader stays");
        Cluster.Forbid(HasLeader, Cluster.FailureTimeout, "a leader is elected");

        bool HasLeader() => World.Status(Leader).Role == RaftRole.Leader || World.Status(Follower).Role == RaftRole.Leader;
    }

    // A leader announces itself only in a response, and the first one is lost.
    [Theory]
    [Seeds]
    public void A_restarted_follower_stops_following_a_leader(ulong seed)
    {
        Form(seed);
        Announce(Leader);
        World.At(Follower).Code.IsNewInstalled = false;
        World.Network.Rule = static (from, _, sent) =>
            from == Leader && sent.Message.Kind == ServerMessageKind.Announcement ? Verdict.Drop : Verdict.Keep;
        Cluster.Start(Follower, Members);
        Cluster.Await(() => Cluster.IsMember(Follower, Leader), Cluster.Interval, "the follower finds no leader");
        World.RunFor(Soon);

        World.Network.Rule = (from, to, sent) =>
            to != Follower && from == Leader && sent.Message.Kind == ServerMessageKind.Announcement ? Verdict.Drop : Verdict.Keep;
        Cluster.AwaitReport(Follower, Refusal, WayOut, Cluster.Interval + Soon);
        LogIndex last = World.Status(Follower).LastIndex;
        Cluster.Ask<WriteRecordsReply>(Leader, new WriteRecordsRequest([new RecordWrite("token", new byte[1])]));
        World.RunFor(Cluster.Interval);
        Assert.Equal(last, World.Status(Follower).LastIndex);
    }

    [Fact]
    public void A_request_to_join_an_old_cluster_fails_with_the_way_out()
    {
        CreateWorld(1);
        Announce(Leader);
        Cluster.Start(Leader, [Leader]);
        Cluster.Start(Joiner, [Joiner], static options => options with { WaitToJoin = true });
        World.RunFor(Cluster.FailureTimeout * 2);

        JoinReply reply = Cluster.ReplyTo<JoinReply>(World.Request(Joiner, new JoinRequest([World.AddressOf(Leader)])), Soon);

        Assert.Equal(0, reply.Joined);
        Assert.EndsWith(WayOut, reply.Error, StringComparison.Ordinal);
        Cluster.Forbid(() => !Cluster.IsEmpty(Joiner), Cluster.FailureTimeout, "the server gets a log");
    }

    private void StartJoiner() =>
        Cluster.Start(Joiner, [Joiner], options => options with { Join = [World.AddressOf(Leader)] });

    private void Announce(int server, int level = ClusterCommand.OldestLevel - 1)
    {
        Array.ForEach([ReasonCode.OlderRelease, ReasonCode.Rejected], Cluster.Expect);
        Cluster.AlterAnnouncements((from, _, said) => from != server ? said : said with
        {
            CommandLevel = level,

            // An old leader requests no confirmation.
            WantsAnswer = said.WantsAnswer && (level >= ClusterCommand.OldestLevel || said.IndexToConfirm == LogIndex.Zero),
        });
    }

    private void Upgrade(int server) => Announce(server, ClusterCommand.OldestLevel);
}
