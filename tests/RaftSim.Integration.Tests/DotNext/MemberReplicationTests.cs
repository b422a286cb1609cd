using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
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
        await using SteppedCluster cluster = new();
        await cluster.StartAsync(3);
        await cluster.BlockRequestsAsync(2);
        await CommitOneByOneAsync(cluster);
        GatedLog log = cluster[2].Node.Log;
        long last = cluster.Leader.Node.Log.LastEntryIndex;
        ConcurrentQueue<long> lastIndexes = [];
        log.OnLeaderContact += () => lastIndexes.Enqueue(log.LastEntryIndex);

        cluster.OpenGates();
        await cluster.SettleAsync();

        Assert.Equal([last - ManyRounds], lastIndexes.Where(index => index < last));
    }

    [Fact]
    public async Task A_slow_member_takes_over_the_quorum()
    {
        await using SteppedCluster cluster = new();
        await cluster.StartAsync(3);
        await cluster.BlockRequestsAsync(2);
        await CommitOneByOneAsync(cluster);
        await cluster.StopLastAsync();
        cluster.Advance(EngineHost.ElectionTimeout * 2);

        ProposeOutcome outcome = cluster.Propose();
        cluster.OpenGates();

        await cluster.CommitAsync(outcome);
    }

    [Fact]
    public async Task The_commands_of_one_step_are_appended_together_and_before_a_later_change()
    {
        await using SteppedCluster cluster = new();
        await cluster.StartAsync(2);
        long last = cluster.Leader.Node.Log.LastEntryIndex;

        LogIndex[] commands = [cluster.Propose(commands: 2).First, cluster.Propose().First];
        Assert.Equal(last, cluster.Leader.Node.Log.LastEntryIndex);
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
        await using SteppedCluster cluster = new();
        await cluster.StartAsync(2);
        int failures = 3;
        cluster[2].Node.Log.OnLeaderContact += () =>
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

    [Fact]
    public async Task A_leader_whose_majority_responds_only_to_probes_steps_down()
    {
        await using SteppedCluster cluster = new();
        await cluster.StartAsync(2);
        cluster[2].Node.Log.OnLeaderContact += static () => throw new IOException("closes the connection");
        await cluster.AwaitRequestsAsync(2);

        // Each probe gets a response, so the member is never silent for an election timeout.
        for (int step = 0; step < 12 && cluster.Leader.Engine.Role == RaftRole.Leader; step++)
        {
            cluster.Advance(EngineHost.ElectionTimeout * 9 / 20);
            int before = cluster[2].Requests.Passed;
            await cluster.UntilAsync(
                () => cluster[2].Requests.Passed > before + 2 || cluster.Leader.Engine.Role != RaftRole.Leader);
            Assert.Equal(step < 11, cluster.Leader.Engine.Role == RaftRole.Leader);
        }
    }

    // DotNext's last round may end while the node stores the higher term, before it steps down.
    [Fact]
    public async Task A_leader_that_has_seen_a_higher_term_still_commits_only_what_a_majority_has()
    {
        await using SteppedCluster cluster = new();
        await cluster.StartAsync(2);
        await cluster.BlockRequestsAsync(2);
        GatedLog log = cluster.Leader.Node.Log;
        long last = (long)cluster.Propose().First.Value;
        cluster.Step();
        await cluster.DeposeAsync();

        await ((IAuditTrail)log).CommitAsync(last, CancellationToken.None);

        Assert.Equal(last - 1, log.LastCommittedEntryIndex);
    }

    // Server 2 shows that the rounds go on. With it, the leader has two of four votes.
    [Fact]
    public async Task A_leader_without_a_majority_serves_nothing_and_steps_down_after_an_election_timeout()
    {
        await using SteppedCluster cluster = new();
        await cluster.StartAsync(4);
        await cluster.StopLastAsync();
        await cluster.StopLastAsync();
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
        await using SteppedCluster cluster = new();
        await cluster.StartAsync(2);
        await cluster.BlockRequestsAsync(2);
        HookGate later = new();
        later.Close();
        cluster[2].Node.Log.OnLeaderContact += later.Pass;
        try
        {
            Task<bool> read = cluster.Leader.Node.ConfirmReadAsync(cluster.Leader.Engine.Term);
            cluster.OpenGates();
            await cluster.UntilAsync(() => later.IsBlocking);

            Assert.False(read.IsCompleted);
            later.Open();
            Assert.True(await read.WaitAsync(TestBed.Timeout));
        }
        finally
        {
            later.Open();
        }
    }

    [Fact]
    public async Task Heartbeats_continue_while_the_leader_waits_for_its_disk()
    {
        await using SteppedCluster cluster = new();
        await cluster.StartAsync(2);
        cluster.Leader.Syncs.Close();
        ProposeOutcome write = cluster.Propose();
        await cluster.UntilAsync(() => cluster.Leader.Syncs.IsBlocking);

        await cluster.AwaitRequestsAsync(2);

        Assert.True(cluster.Leader.Engine.Commit < write.First);
        cluster.OpenGates();
        await cluster.CommitAsync(write);
    }

    [Fact]
    public async Task A_commit_that_takes_two_election_timeouts_stops_the_heartbeats()
    {
        await using EngineHost host = new(1);
        MonoTime now = default;
        TaskCompletionSource<long> flush = new();
        TaskCompletionSource<Duration> hang = new();
        BackgroundCommit commits = new(host.Options, () => now, hang.SetResult);
        Assert.Equal(0, await commits.CommitAsync(() => flush.Task));
        now += (EngineHost.ElectionTimeout * 2) - new Duration(1);
        Assert.Equal(0, await commits.CommitAsync(static () => throw new InvalidOperationException("a commit is pending")));

        now += new Duration(1);
        Task<long> round = commits.CommitAsync(() => flush.Task).AsTask();

        Assert.Equal(EngineHost.ElectionTimeout * 2, await hang.Task.WaitAsync(TestBed.Timeout));
        Assert.False(round.IsCompleted);
        flush.SetResult(3);
        Assert.Equal(3, await round.WaitAsync(TestBed.Timeout));
    }

    [Fact]
    public async Task A_request_is_cancelled_before_the_queue_of_rounds_behind_it_overflows()
    {
        await using EngineHost host = new(1);
        await using DotNextNode node = await host.OpenAsync(EngineHost.MembersOf(1, 2, 3), MemberFile.Initial);
        using CancellationTokenSource leading = new();
        MemberReplicators all = new(node.Log, 1, host.Options, static () => default)
        {
            Members = static () => [], RequestReplicationRound = static () => { }, HigherTermSeen = static _ => { },
        };
        MemberReplicator slow = all.Add(DispatchProxy.Create<IRaftClusterMember, SilentMember>());
        Task request = slow.ReplicateAsync(new SilentSender(), 1, leading.Token);

        for (int round = 1; round < MemberReplicators.QueuedRoundsMax; round++)
        {
            Assert.True(all.EnterRound(round));
        }

        await request.WaitAsync(TestBed.Timeout);
        await leading.CancelAsync();
    }

    private static async Task CommitOneByOneAsync(SteppedCluster cluster)
    {
        for (int round = 0; round < ManyRounds; round++)
        {
            await cluster.CommitAsync(cluster.Propose());
        }
    }

    /// <summary>A member that has an address, and never responds.</summary>
    [SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it")]
    internal class SilentMember : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod?.Name is "get_EndPoint"
            ? MemberList.EndPointOf(EngineHost.NameOf(2))
            : new TaskCompletionSource<Result<ReplicationStatus>>().Task;
    }

    private sealed class SilentSender : ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>>
    {
        public ValueTask<Result<ReplicationStatus>> ReadAsync<TEntry, TList>(
            TList entries, long? snapshotIndex, CancellationToken token)
            where TEntry : IRaftLogEntry
            where TList : IReadOnlyList<TEntry> =>
            new(new TaskCompletionSource<Result<ReplicationStatus>>().Task.WaitAsync(token));
    }
}
