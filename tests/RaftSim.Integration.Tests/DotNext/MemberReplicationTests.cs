using System.Collections.Concurrent;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests what heartbeat rounds send to members that are slow or fail, and when the leader steps down.</summary>
public sealed class MemberReplicationTests
{
    // DotNext alone queues 16 rounds for a member, and counts further ones as failures.
    private const int ManyRounds = 40;

    [Fact]
    public async Task A_slow_member_gets_all_that_it_has_missed_in_one_request()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        await cluster.BlockRequestsAsync(2);
        await CommitOneByOneAsync(cluster);
        NodeLog log = cluster[2].Node.Log;
        long last = cluster.Leader.Node.Log.LastEntryIndex;
        ConcurrentQueue<long> lastIndexes = [];
        cluster[2].Node.OnLeaderContact += () => lastIndexes.Enqueue(log.LastEntryIndex);

        cluster.OpenGates();
        await cluster.SettleAsync();

        Assert.Equal([last - ManyRounds], lastIndexes.Where(index => index < last));
    }

    [Fact]
    public async Task A_slow_member_takes_over_the_quorum()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        await cluster.BlockRequestsAsync(2);
        await CommitOneByOneAsync(cluster);
        await cluster.StopLastAsync();
        cluster.Advance(EngineHost.ElectionTimeout);
        cluster.Step();
        cluster.Advance(EngineHost.ElectionTimeout);

        ProposeOutcome outcome = cluster.Propose();
        cluster.OpenGates();

        await cluster.CommitAsync(outcome);
    }

    [Fact]
    public async Task The_commands_of_one_step_are_written_together_and_before_a_later_change()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        long last = cluster.Leader.Node.Log.LastEntryIndex;

        LogIndex[] commands = [cluster.Propose(commands: 2).First, cluster.Propose().First];
        cluster.Leader.Host.Write();
        cluster.Leader.Host.CompleteWrites();
        Assert.Equal(last + 3, cluster.Leader.Node.Log.DurableIndex);
        ProposeOutcome change = cluster.ProposeNonVoter();
        await cluster.CommitAsync(change);

        Assert.Equal([last + 1, last + 3, last + 4], commands.Append(change.First).Select(static index => (long)index.Value));
        Assert.Equal(
            [EntryKind.Command, EntryKind.Command, EntryKind.Command, EntryKind.Configuration],
            cluster.Leader.Delivered.Where(entry => (long)entry.Index.Value > last).Take(4).Select(static entry => entry.Kind));
    }

    [Fact]
    public async Task A_failed_request_is_retried_without_an_election()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        int failures = 3;
        cluster[2].Node.OnLeaderContact += () =>
        {
            if (--failures >= 0)
            {
                throw new IOException("closes the connection");
            }
        };

        await cluster.CommitAsync(cluster.Propose());

        await cluster.AwaitRequestsAsync(2);
        Assert.Equal((RaftRole.Leader, true), (cluster.Leader.Engine.Role, failures < 0));
    }

    [Theory]
    [InlineData(0, 12)]
    [InlineData(1, 11)]
    public async Task A_leader_whose_majority_responds_only_to_probes_steps_down_if_entries_do_not_arrive(int entries, int steps)
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        cluster[2].Node.OnLeaderContact += static () => throw new IOException("closes the connection");
        cluster.Propose(entries);
        await cluster.AwaitRequestsAsync(2);

        // Each probe gets a response, so the member is never silent for an election timeout.
        for (int step = 0; step < 12 && cluster.Leader.Engine.Role == RaftRole.Leader; step++)
        {
            cluster.Advance(EngineHost.ElectionTimeout * 9 / 20);
            int before = cluster[2].Requests.Passed;
            await cluster.UntilAsync(
                () => cluster[2].Requests.Passed > before + 2 || cluster.Leader.Engine.Role != RaftRole.Leader);
            Assert.Equal(step < steps, cluster.Leader.Engine.Role == RaftRole.Leader);
        }
    }

    // DotNext's last round may end while the node stores the higher term, before it steps down.
    [Fact]
    public async Task A_leader_that_has_seen_a_higher_term_still_commits_only_what_a_majority_has()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        await cluster.BlockRequestsAsync(2);
        NodeLog log = cluster.Leader.Node.Log;
        long last = (long)cluster.Propose().First.Value;
        cluster.Step();
        await cluster.DeposeAsync();

        await cluster.Leader.Node.Trail.CommitAsync(last, CancellationToken.None);

        Assert.Equal(last - 1, log.LastCommittedEntryIndex);
    }

    // Server 2 shows that the rounds go on. With it, the leader has two of four votes.
    [Fact]
    public async Task A_leader_without_a_majority_serves_nothing_and_steps_down_after_an_election_timeout()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(4);
        await cluster.StopLastAsync();
        await cluster.StopLastAsync();

        // Silence also counts from the failure of a request. Without server 2, a round ends only when both others have failed.
        await cluster.BlockRequestsAsync(2);
        long round = cluster.Leader.Node.Replicators.LatestRound;
        await cluster.UntilAsync(() => cluster.Leader.Node.Replicators.LatestRound >= round + 2);
        cluster.OpenGates();
        ProposeOutcome write = cluster.Propose();
        cluster.Leader.Engine.RequestRead(7, cluster.Now);
        await cluster.AwaitRequestsAsync(2);

        cluster.Advance(EngineHost.ElectionTimeout * 3 / 4);
        await cluster.AwaitRequestsAsync(2);
        Assert.Equal(RaftRole.Leader, cluster.Leader.Engine.Role);

        cluster.Advance(EngineHost.ElectionTimeout / 4);
        await cluster.WithoutStepsUntilAsync(() => !cluster.Leader.Node.IsLeaderIn(cluster.Leader.Node.Term));
        cluster.Step();
        Assert.Empty(cluster.Leader.Reads);
        Assert.True(cluster.Leader.Node.Log.LastCommittedEntryIndex < (long)write.First.Value);
    }

    [Fact]
    public async Task A_response_to_an_earlier_request_confirms_no_read()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        await cluster.BlockRequestsAsync(2);
        using Gate later = new();
        cluster[2].Node.OnLeaderContact += later.Pass;
        Task reached = later.WhenReachedAsync();

        cluster.Leader.Engine.RequestRead(7, cluster.Now);
        cluster.OpenGates();
        await cluster.UntilAsync(() => reached.IsCompletedSuccessfully);
        cluster.Step();

        Assert.Empty(cluster.Leader.Reads);
        later.Open();
        await cluster.UntilAsync(() => cluster.Leader.Reads.Count > 0);
    }

    [Fact]
    public async Task Heartbeats_continue_while_the_leader_waits_for_its_disk()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        cluster.Leader.Host.DiskHangs = true;
        ProposeOutcome write = cluster.Propose();
        await cluster.UntilAsync(() => cluster.Leader.Host.Disk.HasUnsyncedEntries);

        await cluster.AwaitRequestsAsync(2);

        Assert.True(cluster.Leader.Engine.Commit < write.First);
        cluster.OpenGates();
        await cluster.CommitAsync(write);
    }

    // DotNext's round waits for a majority, and server 2 would begin an election meanwhile.
    [Fact]
    public async Task A_member_that_waits_for_slower_ones_is_probed()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(4);
        await cluster.BlockRequestsAsync(3, 4);
        for (int probe = 0; probe < 4; probe++)
        {
            cluster.Advance(EngineHost.ElectionTimeout / 2);
            MonoTime due = cluster.Now;
            await cluster.UntilAsync(() => cluster.Leader.Node.ProgressOf(cluster[2].Name)!.RespondedAt >= due);
        }

        Assert.Equal(RaftRole.Leader, cluster.Leader.Engine.Role);
    }

    // No request fails, and only the leader's loop runs. In the last case it is paused, which counts, too.
    [Theory]
    [InlineData(19, 1, false)]
    [InlineData(20, 1, true)]
    [InlineData(1, 30, true)]
    public async Task A_leader_resigns_when_its_majority_is_silent_for_two_election_timeouts(int steps, int tenths, bool resigns)
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        await cluster.BlockRequestsAsync(2);

        for (int step = 0; step < steps; step++)
        {
            cluster.Advance(EngineHost.ElectionTimeout * tenths / 10);
            cluster.Leader.Step(cluster.Now);
        }

        // DotNext handles this after the change of state.
        await cluster.Leader.Node.ObserveTermAsync(0).DefaultTimeout();
        Assert.Equal(resigns, !cluster.Leader.Node.IsLeaderIn(1));
    }

    [Fact]
    public async Task A_request_is_cancelled_before_the_queue_of_rounds_behind_it_overflows()
    {
        await using EngineHost host = EngineHost.WithNode();
        (MemberReplicators all, StubMember slow, _) = StubMember.Follow(host, term: 1);
        Task request = slow.SendAsync();
        Assert.False(request.IsCompleted);

        for (int round = 1; round < MemberReplicators.QueuedRoundsMax; round++)
        {
            Assert.True(all.EnterRound(round));
        }

        await request;
    }

    private static async Task CommitOneByOneAsync(SteppedCluster cluster)
    {
        for (int round = 0; round < ManyRounds; round++)
        {
            await cluster.CommitAsync(cluster.Propose());
        }
    }
}
