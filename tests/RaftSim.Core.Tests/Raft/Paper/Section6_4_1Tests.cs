using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft.Paper;

/// <summary>
/// Dissertation §6.4.1, the leader's side: when its lease lets it answer reads. <see cref="Section6_4_1PromiseTests"/>
/// covers what the other servers promise.
/// </summary>
public sealed class Section6_4_1Tests
{
    private const int DriftPpm = 50_000;

    // Leases are off by default. Each read then asks a majority, even if one has just answered. §6.4.1.
    [Fact]
    public void Without_leases_each_read_asks_a_majority()
    {
        var cluster = new TestCluster(3);
        TestServer leader = cluster.Elect(1);
        cluster.Run(TestCluster.HeartbeatInterval * 3);

        Assert.False(TestCluster.Options(1).ReadLease);
        Assert.Equal(ProposeResult.Accepted, Ask(leader, 1));
        Assert.Empty(leader.Reads);
        Assert.Contains(leader.TakeSent(), m => m.Kind == RaftMessageKind.Heartbeat);
    }

    // Once a majority has answered a round, the leader answers reads immediately and sends nothing. §6.4.1.
    [Fact]
    public void A_round_that_a_majority_answered_gives_a_lease()
    {
        TestServer leader = ReadyLeader(voters: 5);
        ulong round = SendHeartbeats(leader);
        Answer(leader, 2, round);
        AssertNeedsReadRound(leader);
        Answer(leader, 3, round);

        AssertHoldsLease(leader);
        Assert.Equal(leader.Status.Commit, leader.Reads[^1].Index);
    }

    // The lease counts from the time when the round was sent, not from its answers. It is shorter than the
    // election timeout by the possible drift between two clocks. §6.4.1.
    [Theory]
    [InlineData(0, 999_999_000)]
    [InlineData(DriftPpm, 904_760_904)]
    [InlineData(ConsensusOptions.ClockDriftPpmDefault, 818_180_818)]
    [InlineData(ConsensusOptions.ClockDriftPpmLimit, 666_665_666)]
    public void The_lease_starts_when_the_round_is_sent(int driftPpm, long nanos)
    {
        TestServer leader = ReadyLeader(driftPpm: driftPpm);
        ulong round = SendHeartbeats(leader);
        MonoTime left = leader.Now;
        leader.PassTo(left + Duration.Milliseconds(300));
        Answer(leader, 2, round);

        leader.PassTo(left + new Duration(nanos - 1));
        AssertHoldsLease(leader);
        leader.PassTo(left + new Duration(nanos));
        AssertNeedsReadRound(leader);
    }

    // Answers that took longer than the lease renew nothing. §6.4.1.
    [Fact]
    public void Answers_that_come_too_late_give_no_lease()
    {
        TestServer leader = ReadyLeader();
        ulong round = SendHeartbeats(leader);
        leader.PassTo(leader.Now + Duration.Milliseconds(950));
        Answer(leader, 2, round);

        AssertNeedsReadRound(leader);
    }

    // An answer to a later round also counts for the earlier round that is still open. The lease then begins with
    // the earlier one, so it claims only what the leader knows, and the next round extends it. §6.4.1.
    [Fact]
    public void A_later_round_also_confirms_the_previous_one()
    {
        TestServer leader = ReadyLeader();
        SendHeartbeats(leader);
        MonoTime left = leader.Now;
        ulong second = SendHeartbeats(leader);
        Answer(leader, 2, second);

        leader.PassTo(left + new Duration(904_760_903));
        AssertHoldsLease(leader);
        leader.PassTo(left + new Duration(904_760_904));
        AssertNeedsReadRound(leader);
    }

    // Answers of a minority or of non-voters give no lease, and an earlier lease expires. §6.4.1.
    [Fact]
    public void A_minority_keeps_no_lease_alive()
    {
        var cluster = new TestCluster(voters: 5, nonVoters: 2, configure: WithLeases);
        TestServer leader = cluster.Elect(1);
        cluster.Run(TestCluster.HeartbeatInterval);
        AssertHoldsLease(leader);
        cluster.Cut([3, 4, 5], [1, 2, 6, 7]);

        cluster.Run(Duration.Milliseconds(950));

        Assert.Equal(RaftRole.Leader, leader.Status.Role);
        AssertNeedsReadRound(leader);
    }

    // Every heartbeat renews the lease, so reads are always answered immediately. §6.4.1.
    [Fact]
    public void Heartbeats_renew_the_lease()
    {
        var cluster = new TestCluster(3, configure: WithLeases);
        TestServer leader = cluster.Elect(1);
        cluster.Run(TestCluster.HeartbeatInterval);

        for (int i = 0; i < 40; i++)
        {
            AssertHoldsLease(leader);
            cluster.Run(Duration.Milliseconds(77));
        }
    }

    // A lease serves no reads before the first commit of the term, because the leader does not know the commit
    // index until then. §6.4, step 1.
    [Fact]
    public void No_lease_serves_before_the_first_commit_of_the_term()
    {
        TestServer leader = SingleServer.Leader(terms: [2, 2], term: 2, configure: WithLeases);
        Answer(leader, 2, SendHeartbeats(leader), term: 3);

        Assert.Equal(ProposeResult.NoCommitThisTerm, Ask(leader, 1));
        Assert.Empty(leader.Reads);

        leader.Step(SingleServer.AppendReply(2, 3, 4));
        AssertHoldsLease(leader);
    }

    [Fact]
    public void A_single_voter_needs_no_round_for_its_lease()
    {
        var cluster = new TestCluster(voters: 1, nonVoters: 1, configure: WithLeases);
        TestServer leader = cluster.Elect(1);
        cluster.Run(TestCluster.HeartbeatInterval);

        AssertHoldsLease(leader);
    }

    // The target of a transfer can be elected at any time after it was asked to campaign. From then on the leader
    // has no lease until the end of the term, even if the transfer is abandoned. §3.10, §6.4.1; etcd-io/raft issue 99.
    [Fact]
    public void A_leader_that_has_sent_TimeoutNow_has_no_lease_in_this_term()
    {
        TestServer leader = ReadyLeader();
        Answer(leader, 2, SendHeartbeats(leader));
        leader.Node.TransferLeadership(TestCluster.Id(2), leader.Now);
        leader.Pump();
        Assert.Contains(leader.TakeSent(), m => m.Kind == RaftMessageKind.TimeoutNow);
        AssertNeedsReadRound(leader);

        KeepUp(leader, TestCluster.ElectionTimeout);

        Assert.True(leader.Status.TransferTarget.IsNone);
        Answer(leader, 2, SendHeartbeats(leader));
        AssertNeedsReadRound(leader);
    }

    // The lease is suspended while the target of a transfer catches up. If the transfer is abandoned before the
    // target was asked to campaign, the lease is valid again, because nothing can have broken it. §3.10, §6.4.1.
    [Fact]
    public void A_transfer_that_never_sent_TimeoutNow_only_suspends_the_lease()
    {
        TestServer leader = ReadyLeader();
        leader.Node.TransferLeadership(TestCluster.Id(3), leader.Now);
        leader.Pump();
        Answer(leader, 2, SendHeartbeats(leader));
        AssertNeedsReadRound(leader);

        KeepUp(leader, TestCluster.ElectionTimeout);

        Assert.True(leader.Status.TransferTarget.IsNone);
        Answer(leader, 2, SendHeartbeats(leader));
        AssertHoldsLease(leader);
    }

    // A lease from one configuration is not valid in another, and the next round gives a new one. §4.1, §6.4.1.
    [Fact]
    public void A_change_of_configuration_ends_the_lease()
    {
        TestServer leader = ReadyLeader();
        ulong round = SendHeartbeats(leader);
        Answer(leader, 2, round);
        AssertHoldsLease(leader);

        Assert.True(leader.Change(ConfigurationChangeKind.Demote, TestCluster.Id(3)).IsAccepted);
        Answer(leader, 3, round);
        AssertNeedsReadRound(leader);

        Answer(leader, 2, SendHeartbeats(leader));
        AssertHoldsLease(leader);
    }

    // A round sent before a configuration change gives no lease after it. §4.1, §6.4.1.
    [Fact]
    public void A_round_from_before_a_change_of_configuration_gives_no_lease()
    {
        TestServer leader = ReadyLeader();
        ulong round = SendHeartbeats(leader);
        Assert.True(leader.Change(ConfigurationChangeKind.Demote, TestCluster.Id(3)).IsAccepted);
        Answer(leader, 2, round);

        AssertNeedsReadRound(leader);
    }

    // A leader that is no longer a voter counts only the others, and has no lease once it has stepped down.
    // §4.2.2, §6.4.1.
    [Fact]
    public void A_demoted_leader_counts_only_the_other_voters()
    {
        TestServer leader = ReadyLeader(voters: 4);
        Assert.True(leader.Change(ConfigurationChangeKind.Remove, leader.Id).IsAccepted);
        ulong round = SendHeartbeats(leader);
        Answer(leader, 2, round);
        AssertNeedsReadRound(leader);
        Answer(leader, 2, round = SendHeartbeats(leader));
        Answer(leader, 3, round);
        AssertHoldsLease(leader);

        leader.Flush();
        leader.Step(SingleServer.AppendReply(2, 2, leader.Status.LastIndex.Value));
        leader.Step(SingleServer.AppendReply(3, 2, leader.Status.LastIndex.Value));
        Assert.Equal(ProposeResult.NotLeader, Ask(leader, 1));
    }

    // A leader that steps down loses its lease, even if it leads again immediately. §6.4.1.
    [Fact]
    public void A_leader_that_steps_down_loses_its_lease()
    {
        TestServer leader = ReadyLeader();
        ulong round = SendHeartbeats(leader);
        Answer(leader, 2, round);
        leader.Step(SingleServer.Heartbeat(2, 3));
        Assert.Equal(ProposeResult.NotLeader, Ask(leader, 1));

        // The new leader asks it to take over, so hardly any time passes.
        leader.Step(SingleServer.Append(from: 2, term: 3, index: 2, logTerm: 2, commit: 2, terms: [3]));
        leader.Step(SingleServer.Heartbeat(2, 3) with { Kind = RaftMessageKind.TimeoutNow });
        leader.Flush();
        leader.Step(SingleServer.VoteReply(2, 4));
        leader.Flush();
        leader.Step(SingleServer.AppendReply(2, 4, 4));
        Assert.True(leader.Status.HasCommittedThisTerm);
        AssertNeedsReadRound(leader);

        Answer(leader, 3, round, term: 4);
        AssertNeedsReadRound(leader);
        Answer(leader, 3, SendHeartbeats(leader), term: 4);
        AssertHoldsLease(leader);
    }

    // A leader that is cut off uses its lease only as long as no other server leads. §6.4.1.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void A_leader_that_is_cut_off_answers_nothing_once_another_leads(ulong seed)
    {
        var cluster = new TestCluster(5, seed: seed, configure: o => WithLeases(o) with { ClockDriftPpmMax = 0 });
        TestServer leader = cluster.Elect(1);
        cluster.Run(TestCluster.HeartbeatInterval);
        cluster.Isolate(1);
        int answered = 0;
        for (ulong read = 1; cluster.Leader is null || cluster.Leader == leader; read++)
        {
            Ask(leader, read);
            answered += leader.Reads.Count;
            leader.Reads.Clear();
            cluster.Run(Duration.Milliseconds(10));
            Assert.InRange(read, 1UL, 1_000UL);
        }

        Ask(leader, 10_000);
        Assert.Empty(leader.Reads);
        Assert.InRange(answered, 50, 100);
    }

    private static RaftOptions WithLeases(RaftOptions options) =>
        options with { ReadLease = true, ClockDriftPpmMax = DriftPpm };

    private static TestServer ReadyLeader(int voters = 3, int driftPpm = DriftPpm) =>
        SingleServer.ReadyLeader(voters, o => WithLeases(o) with { ClockDriftPpmMax = driftPpm });

    // Sends the regular heartbeats and returns the number of their round.
    private static ulong SendHeartbeats(TestServer leader)
    {
        leader.TakeSent();
        leader.Sleep(TestCluster.HeartbeatInterval);
        return leader.TakeSent().First(m => m.Kind == RaftMessageKind.Heartbeat).Round;
    }

    private static void Answer(TestServer leader, int from, ulong round, ulong term = 2) =>
        leader.Step(SingleServer.HeartbeatReply(from, term) with { Round = round });

    // Lets time pass while s2 answers, so that the leader stays.
    private static void KeepUp(TestServer leader, Duration span)
    {
        for (MonoTime end = leader.Now + span; leader.Now < end;)
        {
            Answer(leader, 2, SendHeartbeats(leader));
        }
    }

    private static ProposeResult Ask(TestServer leader, ulong context)
    {
        ProposeResult result = leader.Node.RequestRead(context, leader.Now);
        leader.Pump();
        return result;
    }

    private static void AssertHoldsLease(TestServer leader)
    {
        int before = leader.Reads.Count;
        leader.TakeSent();
        Assert.Equal(ProposeResult.Accepted, Ask(leader, 100));
        Assert.Equal(before + 1, leader.Reads.Count);
        Assert.DoesNotContain(leader.TakeSent(), m => m.Kind == RaftMessageKind.Heartbeat);
    }

    private static void AssertNeedsReadRound(TestServer leader)
    {
        int before = leader.Reads.Count;
        Assert.Equal(ProposeResult.Accepted, Ask(leader, 200));
        Assert.Equal(before, leader.Reads.Count);
    }
}
