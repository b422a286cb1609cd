using RaftSim.Raft;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests when a leader confirms a read, and with which index (dissertation §6.4).</summary>
public sealed class LeaderReadTests
{
    [Fact]
    public async Task A_read_waits_for_a_majority()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        await cluster.AddNonVoterAsync();
        await cluster.BlockRequestsAsync(2, 3);

        Assert.Equal(ProposeResult.NotLeader, cluster[2].Engine.RequestRead(6, cluster.Now));
        Assert.Equal(ProposeResult.Accepted, cluster.Leader.Engine.RequestRead(7, cluster.Now));
        await cluster.AwaitRequestsAsync(4);
        Assert.Empty(cluster.Leader.Reads);

        cluster.OpenGates();
        await cluster.UntilAsync(() => cluster.Leader.Reads.Count > 0);
        Assert.Equal([new(7, cluster.Leader.Engine.Commit)], cluster.Leader.Reads);
    }

    [Fact]
    public async Task A_deposed_leader_confirms_no_read()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        await cluster.BlockRequestsAsync(2);
        Assert.Equal(ProposeResult.Accepted, cluster.Leader.Engine.RequestRead(6, cluster.Now));

        await cluster.DeposeAsync();
        cluster.OpenGates();
        cluster.Step();

        Assert.Empty(cluster.Leader.Reads);
        Assert.Equal(ProposeResult.NotLeader, cluster.Leader.Engine.RequestRead(7, cluster.Now));
    }

    [Fact]
    public async Task A_later_term_confirms_no_read_of_an_earlier_one()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        cluster.Leader.Engine.RequestRead(6, cluster.Now);

        await cluster.ReelectAsync();
        await cluster.SettleAsync();

        cluster.Leader.Engine.RequestRead(7, cluster.Now);
        await cluster.UntilAsync(() => cluster.Leader.Reads.Count > 0);
        Assert.Equal(7UL, Assert.Single(cluster.Leader.Reads).Context);
    }

    [Fact]
    public async Task A_new_leader_accepts_reads_only_after_it_has_committed_an_entry()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        cluster[2].Host.DiskHangs = true;
        await cluster.ReelectAsync();
        await cluster.UntilAsync(() => cluster[2].Host.Disk.HasUnsyncedEntries);

        Assert.Equal(ProposeResult.NoCommitThisTerm, cluster.Leader.Engine.RequestRead(7, cluster.Now));

        cluster.OpenGates();
        await cluster.SettleAsync();
        Assert.Equal(ProposeResult.Accepted, cluster.Leader.Engine.RequestRead(7, cluster.Now));
    }

    [Fact]
    public async Task The_no_op_of_an_earlier_term_does_not_count_as_a_commit_of_this_one()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        LogIndex earlier = cluster.Leader.Node.Append(EntryKind.Noop, new byte[1], cluster.Leader.Engine.Term);
        await cluster.WithoutStepsUntilAsync(() => cluster.Leader.Node.Log.ServerCommit == earlier);
        cluster[2].Host.DiskHangs = true;

        await cluster.ReelectAsync();
        await cluster.UntilAsync(() => cluster.Leader.Engine.Commit == earlier);

        Assert.Equal((RaftRole.Leader, false), (cluster.Leader.Engine.Role, cluster.Leader.Engine.HasCommittedThisTerm));
    }

    // A follower may have applied these entries, and have returned their result to a client.
    [Fact]
    public async Task The_read_index_includes_committed_entries_that_wait_for_the_state_machine()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2, one => one with { LogMemoryBytes = 1_000 });
        cluster.Leader.Applies = false;
        LogIndex last = cluster.Propose(commands: 10).First + 9;
        await cluster.UntilAsync(() => cluster[2].Engine.Commit == last);

        cluster.Leader.Engine.RequestRead(7, cluster.Now);
        await cluster.UntilAsync(() => cluster.Leader.Reads.Count > 0);

        Assert.True(cluster.Leader.Engine.Commit < last);
        Assert.Equal([new(7, last)], cluster.Leader.Reads);
    }
}
