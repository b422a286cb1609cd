using System.Reflection;
using RaftSim.DotNext;
using RaftSim.Raft;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the steps of a leadership transfer up to the target's campaign (dissertation §3.10).</summary>
public sealed class LeadershipTransferTests
{
    private static readonly Duration _timeout = EngineHost.ElectionTimeout;

    [Fact]
    public async Task Only_another_voter_is_accepted_as_the_target()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(1);
        await cluster.AddNonVoterAsync();

        Assert.Equal(ProposeResult.NoChange, Transfer(cluster, 1).Result);
        Assert.Equal(ProposeResult.TargetNonVoter, Transfer(cluster, 2).Result);
        Assert.Equal(ProposeResult.UnknownServer, Transfer(cluster, 3).Result);
        Assert.Equal(ProposeResult.NoSuccessor, Transfer(cluster, null).Result);
        Assert.Equal(ProposeResult.NotLeader, cluster[2].Engine.TransferLeadership(cluster.Leader.Id, cluster.Now).Result);
        Assert.Equal(ProposeResult.Accepted, cluster.Propose().Result);
    }

    [Fact]
    public async Task A_leader_steps_down_only_when_the_target_has_its_whole_log()
    {
        await using SteppedCluster cluster = await StartWithLaggingServerAsync(2);

        Assert.Equal(ProposeResult.Accepted, Transfer(cluster, 2).Result);
        cluster.Step();

        // As if it had responded to a probe, which does not wait for its disk.
        cluster.Leader.Node.ProgressOf(cluster[2].Name)!.RecordResponse(ackedIndex: 0);
        cluster.Step();
        AssertStillLeads(cluster);

        cluster.OpenGates();
        await cluster.UntilAsync(() => TransferMessages(cluster).Any() && cluster[3].Node.IsStandby && cluster[2].IsStarted);
        Term term = cluster.Leader.Engine.Term;
        Assert.Equal(
            [(RaftMessageKind.TimeoutNow, cluster[2].Id, term), (RaftMessageKind.StandBy, cluster[3].Id, term)],
            TransferMessages(cluster));
        Assert.Equal((true, false), (cluster.Leader.Node.IsStandby, cluster[2].Node.IsStandby));
    }

    [Fact]
    public async Task A_leader_stays_if_the_target_has_its_whole_log_but_no_longer_responds()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        await cluster.BlockRequestsAsync(2);

        // Its last response comes between the leader's last tick and the transfer.
        cluster.Advance(Duration.Milliseconds(1));
        cluster.Leader.Node.ProgressOf(cluster[2].Name)!.RecordResponse(ackedIndex: 0);
        cluster.Advance(Duration.Milliseconds(1));
        Transfer(cluster, 2);
        await cluster.AwaitRequestsAsync(3);
        AssertStillLeads(cluster);

        cluster.Advance(_timeout);
        await cluster.AwaitRequestsAsync(3);
        await cluster.CommitAsync(cluster.Propose());
        AssertStillLeads(cluster);
    }

    [Theory]
    [InlineData(2, 3)]
    [InlineData(3, 2)]
    public async Task Among_equal_logs_a_voter_that_has_missed_heartbeats_is_no_successor(int stopped, int expected)
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        await cluster.BlockRequestsAsync(stopped);
        await cluster.AwaitRequestsAsync(expected);

        Assert.Equal(cluster[expected].Id, Transfer(cluster, null).Server);
    }

    // The heartbeat interval is 25 ms.
    [Theory]
    [InlineData(10, 2)]
    [InlineData(25, 3)]
    public async Task Responses_within_half_a_heartbeat_interval_count_as_equally_recent(int millisLater, int expected)
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        await cluster.BlockRequestsAsync(2, 3);

        cluster.Leader.Node.ProgressOf(cluster[2].Name)!.RecordResponse(ackedIndex: 0);
        cluster.Advance(Duration.Milliseconds(millisLater));
        cluster.Leader.Node.ProgressOf(cluster[3].Name)!.RecordResponse(ackedIndex: 0);

        Assert.Equal(cluster[expected].Id, Transfer(cluster, null).Server);
    }

    [Fact]
    public async Task A_target_that_does_not_win_gets_its_election_timeout_back()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        FieldInfo node = typeof(DotNextNode).GetField("_cluster", BindingFlags.NonPublic | BindingFlags.Instance)!;
        Transfer(cluster, 2);
        await cluster.UntilAsync(() => TransferMessages(cluster).Any() && cluster[2].IsStarted);
        Assert.True(HasShortTimeout());

        cluster.Advance(_timeout);
        await cluster.UntilAsync(() => cluster[2].IsStarted);

        Assert.Equal((false, false), (HasShortTimeout(), cluster[2].Node.IsStandby));

        bool HasShortTimeout() => ((TermAwareCluster)node.GetValue(cluster[2].Node)!).ElectionTimeout < _timeout.ToTimeSpan();
    }

    [Fact]
    public async Task A_leader_whose_disk_hangs_warns_and_transfers_its_leadership_after_an_election_timeout()
    {
        await using SteppedCluster cluster = await StartWithLaggingServerAsync(1);
        cluster.Step();
        cluster.Advance(_timeout * 9 / 10);
        await cluster.AwaitRequestsAsync(2);
        AssertStillLeads(cluster);

        cluster.Advance(_timeout / 10);
        cluster.Step();

        Assert.False(cluster.Leader.Engine.TransferTarget.IsNone);
        await cluster.UntilAsync(() => TransferMessages(cluster).Any());
        Assert.False(cluster.Leader.Node.IsLeaderIn(1));
        Assert.Single(cluster.Logger.Lines, line => line.StartsWith("Warning: The disk of s1 hangs", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_leader_whose_disk_hangs_only_warns_without_a_faster_majority()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        cluster[1].Host.DiskHangs = cluster[3].Host.DiskHangs = true;
        await ReplicateAsync(cluster, to: 2);

        PassTimeouts(cluster, 3);

        AssertStillLeads(cluster);
        Assert.Contains(cluster.Logger.Lines, line => line.StartsWith("Warning: The disk of s1 hangs", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_leader_whose_disk_hangs_steps_down_while_a_voter_waits_for_its_snapshot()
    {
        await using SteppedCluster cluster =
            await SteppedCluster.StartAsync(3, static options => options with { TrailingEntries = 0 });
        await cluster.BlockRequestsAsync(3);
        await cluster.CommitAsync(cluster.Propose());
        cluster.Leader.Engine.SnapshotTaken(cluster.Leader.Engine.DescribeSnapshot(cluster.Leader.Engine.Commit), cluster.Now);
        cluster.OpenGates();
        await cluster.UntilAsync(() => cluster[3].Offer is not null);
        cluster[1].Host.DiskHangs = true;
        await ReplicateAsync(cluster, to: 2);

        // A successor must have responded within the timeout.
        cluster.Advance(_timeout * 9 / 10);
        await cluster.AwaitRequestsAsync(2);
        cluster.Advance(_timeout / 10);

        await cluster.UntilAsync(() => cluster.Leader.Engine.Role != RaftRole.Leader);
    }

    [Fact]
    public async Task A_voter_that_reports_a_stalled_disk_is_no_successor()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        RaftMessage heartbeat = cluster.Leader.Sent[^1] with { Disk = EngineHost.DiskOf(2) };

        cluster.Leader.Engine.Receive(
            PeerHeartbeat.ResponseTo(heartbeat, heartbeat.Term, isDiskStalled: true), cluster.Now);

        Assert.Equal(ProposeResult.NoSuccessor, Transfer(cluster, null).Result);
    }

    [Fact]
    public async Task A_leader_accepts_nothing_until_the_transfer_times_out()
    {
        await using SteppedCluster cluster = await StartWithLaggingServerAsync(2);
        Transfer(cluster, 2);

        cluster.Advance(_timeout - Duration.Seconds(1));
        cluster.Step();
        AssertEach(
            [cluster.Propose(), cluster.Change(ConfigurationChangeKind.Demote, 3), Transfer(cluster, 3)],
            outcome => Assert.Equal((ProposeResult.TransferInProgress, cluster[2].Id), (outcome.Result, outcome.Server)));

        cluster.Advance(Duration.Seconds(1));
        cluster.Step();
        Assert.True(cluster.Leader.Engine.TransferTarget.IsNone);
        cluster.OpenGates();
        await cluster.SettleAsync();
        await cluster.CommitAsync(cluster.Propose());
        AssertStillLeads(cluster);
    }

    [Fact]
    public async Task A_leader_yields_once_and_gives_the_target_two_election_timeouts()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        CommittedConfiguration committed = new(EngineHost.DiskOf(1));
        committed.Adopt(new(9), EngineHost.ConfigurationOf(voters: 2).Payload);
        MonoTime now = cluster.Now;
        LeaderTerm leadership = new(cluster.Leader.Node, committed, cluster.Leader.Engine.Term, cluster[1].Host.StartAt(0), now);
        Assert.False(leadership.TryStepDown(now));

        leadership.BeginTransfer(cluster[2].Id, now);
        await cluster.AwaitRequestsAsync(2);

        Assert.Equal((true, false), (leadership.TryStepDown(now), leadership.TryStepDown(now)));
        Assert.Equal(cluster[2].Id, leadership.TransferTargetAt(now + _timeout + Duration.Seconds(1)));
        Assert.True(leadership.TransferTargetAt(now + (_timeout * 2)).IsNone);
    }

    [Fact]
    public async Task A_follower_forgets_its_leader_in_a_later_term()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        Assert.Equal(cluster.Leader.Id, cluster[2].Engine.Leader);

        await cluster[2].Node.ObserveTermAsync(9).DefaultTimeout();
        cluster[2].Step(cluster.Now);

        Assert.True(cluster[2].Engine.Leader.IsNone);
    }

    [Theory]
    [InlineData(2, 3)]
    [InlineData(3, 2)]
    public async Task The_successor_is_the_voter_with_the_longest_log(int lagging, int expected)
    {
        await using SteppedCluster cluster = await StartWithLaggingServerAsync(lagging);

        Assert.Equal(cluster[expected].Id, Transfer(cluster, null).Server);
    }

    [Fact]
    public async Task A_voter_that_has_stopped_responding_is_no_successor()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        await cluster.BlockRequestsAsync(2);

        cluster.Advance(_timeout);
        cluster.Step();

        Assert.Equal(ProposeResult.NoSuccessor, Transfer(cluster, null).Result);
    }

    [Fact]
    public async Task A_leader_does_not_step_down_between_a_member_list_and_its_configuration()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(4);
        await cluster.Leader.Host.HoldMemberListsAsync();
        LogIndex reserved = cluster.Change(ConfigurationChangeKind.Demote, 4).First;
        await cluster.UntilAsync(() => cluster.Leader.Node.ProgressOf(cluster[2].Name)?.Match == (long)reserved.Previous.Value);

        Assert.Equal(ProposeResult.Accepted, Transfer(cluster, 2).Result);
        await cluster.AwaitRequestsAsync(2);

        AssertStillLeads(cluster);
    }

    [Fact]
    public async Task A_server_stands_by_for_a_request_of_its_term_but_not_of_an_earlier_one()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        Term earlier = cluster.Leader.Engine.Term;
        await cluster.ReelectAsync();
        await cluster.SettleAsync();
        RaftMessage request = new() { Kind = RaftMessageKind.StandBy, From = cluster[2].Id, To = default, Term = earlier };

        cluster.Leader.Engine.Receive(request, cluster.Now);
        AssertStillLeads(cluster);

        cluster[3].Engine.Receive(request with { Term = cluster.Leader.Engine.Term }, cluster.Now);
        await cluster.UntilAsync(() => cluster[3].Node.IsStandby);
    }

    [Theory]
    [InlineData(2, null, true, true)]
    [InlineData(3, null, true, false)]
    [InlineData(0, 5UL, true, true)]
    [InlineData(0, 6UL, true, false)]
    [InlineData(3, 6UL, false, true)]
    public async Task Standby_ends_with_a_later_leader_or_after_three_election_timeouts(
        int timeouts, ulong? leaderTerm, bool mayCampaign, bool expected)
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        await cluster.DeposeAsync();
        DotNextNode node = cluster.Leader.Node;
        StandbyController standby = new(_timeout);
        standby.Begin(node, new(5), isFast: false, cluster.Now);
        await cluster.WithoutStepsUntilAsync(() => node.IsStarted && node.IsStandby);

        standby.Apply(node, leaderTerm is { } term ? new Term(term) : null, mayCampaign, cluster.Now + (_timeout * timeouts));

        // DotNext handles this after the change of state.
        Assert.True(await node.ObserveTermAsync(node.Term).DefaultTimeout());
        Assert.Equal(expected, node.IsStandby);
    }

    private static Task ReplicateAsync(SteppedCluster cluster, int to)
    {
        long index = (long)cluster.Propose().First.Value;
        return cluster.UntilAsync(() => cluster.Leader.Node.ProgressOf(cluster[to].Name)?.Match == index);
    }

    private static void PassTimeouts(SteppedCluster cluster, int timeouts)
    {
        for (int step = 0; step < timeouts * 2; step++)
        {
            cluster.Advance(_timeout / 2);
            cluster.Step();
        }
    }

    private static ProposeOutcome Transfer(SteppedCluster cluster, int? target) =>
        cluster.Leader.Engine.TransferLeadership(target is { } number ? EngineHost.IdOf(number) : null, cluster.Now);

    private static IEnumerable<(RaftMessageKind, ServerId, Term)> TransferMessages(SteppedCluster cluster) =>
        from message in cluster.Leader.Sent
        where message.Kind is RaftMessageKind.StandBy or RaftMessageKind.TimeoutNow
        select (message.Kind, message.To, message.Term);

    private static void AssertStillLeads(SteppedCluster cluster) =>
        Assert.Equal((true, 0), (cluster.Leader.Node.IsLeaderIn(cluster.Leader.Node.Term), TransferMessages(cluster).Count()));

    // One of three voters lacks the last entry.
    private static async Task<SteppedCluster> StartWithLaggingServerAsync(int server)
    {
        SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        cluster[server].Host.DiskHangs = true;
        await cluster.CommitAsync(cluster.Propose());
        return cluster;
    }
}
