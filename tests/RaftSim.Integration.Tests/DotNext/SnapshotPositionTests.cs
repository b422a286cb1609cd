using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the positions at which snapshots are taken, sent and installed.</summary>
public sealed class SnapshotPositionTests
{
    [Fact]
    public async Task A_snapshot_has_the_configuration_of_its_last_entry()
    {
        await using EngineHost host = new(1);
        await using DotNextNode node = await host.OpenAsync(MembersOf(1, 2), MemberFile.Initial);
        CommittedConfiguration committed = new(DiskOf(1));
        committed.Adopt(CommittedConfiguration.FirstIndex, default, ConfigurationOf(voters: 2).Payload);
        BufferedEntry change = new(1, ConfigurationOf(voters: 3).Payload) { CommandId = (int)EntryKind.Configuration };
        await using LogEntryProducer<BufferedEntry> message = new(Command(1), Command(1), change, Command(1), Command(1));
        await ((IAuditTrail<IRaftLogEntry>)node.Log).AppendAsync(message, 1, skipCommitted: true, CancellationToken.None);
        await CommitAsync(node, 5);
        LogCursor cursor = new(committed);

        cursor.Advance(node);

        Assert.Equal(
            [(1UL, 2), (3UL, 3), (3UL, 3), (3UL, 3)],
            from index in (ulong[])[2, 3, 4, 5]
            let snapshot = cursor.DescribeSnapshot(new(index))
            select (snapshot.ConfigurationIndex.Value, NamedConfiguration.Decode(snapshot.Configuration).Servers.Count));
    }

    [Fact]
    public async Task A_requested_snapshot_is_acknowledged_only_when_one_that_includes_it_is_installed()
    {
        await using EngineHost host = new(1);
        await using DotNextNode node = await host.OpenAsync(MembersOf(1, 2), MemberFile.Initial);
        Task request = await RequestAsync(host, node, At(20), CancellationToken.None);

        node.Entries.SnapshotInstalled(At(10));
        Assert.Equal(At(20), node.Entries.RequestedSnapshot);

        node.Entries.SnapshotInstalled(At(20));
        await request.WaitAsync(TestBed.Timeout);
        Assert.Null(node.Entries.RequestedSnapshot);
        Assert.Equal((20, 20, 3), (node.Entries.Snapshot?.Index, node.Log.LastEntryIndex, node.Log.LastTerm));
    }

    // The snapshot ends at index 2 in term 3.
    [Theory]
    [InlineData(new long[] { 1, 1, 1, 1 }, 2, 3)]
    [InlineData(new long[] { 1, 4, 4, 4 }, 2, 3)]
    [InlineData(new long[] { 1, 3, 3, 4 }, 4, 4)]
    public async Task The_entries_after_a_snapshot_stay_only_if_the_log_has_its_last_entry(long[] terms, long last, long lastTerm)
    {
        await using EngineHost host = new(1);
        await using (DotNextNode node = await host.OpenAsync(MembersOf(1, 2), MemberFile.Initial))
        {
            await ReceiveAsync(node.Log, 1, terms);
            Task request = await RequestAsync(host, node, At(2), CancellationToken.None);

            node.Entries.SnapshotInstalled(At(2));
            await request.WaitAsync(TestBed.Timeout);

            Assert.Equal((last, lastTerm), (node.Log.LastEntryIndex, node.Log.LastTerm));
        }

        await using DotNextNode restarted = new(host.Services, host.Options, DiskOf(1), At(2), initial: null);
        Assert.Equal((last, lastTerm), (restarted.Log.LastEntryIndex, restarted.Log.LastTerm));
    }

    // A cancelled request can leave a snapshot published that is ahead of the commit index.
    [Fact]
    public async Task An_older_snapshot_does_not_conflict_with_a_published_one()
    {
        await using EngineHost host = new(1);
        await using DotNextNode node = await host.OpenAsync(MembersOf(1, 2), MemberFile.Initial);
        await ReceiveAsync(node.Log, 1, 1, 2, 3, 3);
        node.Entries.SnapshotInstalled(At(3));
        node.Entries.PublishIfReady(commit: new(3), trailing: 0);

        await ((IAuditTrail<IRaftLogEntry>)node.Log)
            .AppendAsync<IRaftLogEntry>(new PlaceholderSnapshot(new(new(2), new(2))), 2, CancellationToken.None)
            .AsTask().WaitAsync(TestBed.Timeout);

        Assert.Equal((3, 4), (node.Log.LastCommittedEntryIndex, node.Log.LastEntryIndex));
    }

    [Fact]
    public async Task A_snapshot_is_offered_until_the_server_has_its_entries()
    {
        await using EngineHost host = new(1);
        await using DotNextNode node = await host.OpenAsync(MembersOf(1, 2), MemberFile.Initial);
        using CancellationTokenSource connection = new();
        Task request = await RequestAsync(host, node, At(2), connection.Token);
        await connection.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => request.WaitAsync(TestBed.Timeout));
        LogCursor cursor = new(new(DiskOf(1)));

        Assert.Null(cursor.TakeOffer(node, source: default));
        Assert.Equal(new SnapshotOffer(IdOf(2), At(2)), cursor.TakeOffer(node, IdOf(2)));
        Assert.Null(cursor.TakeOffer(node, IdOf(2)));
        cursor.ShouldReoffer = true;
        Assert.NotNull(cursor.TakeOffer(node, IdOf(2)));

        await ReceiveAsync(node.Log, 1, 3, 3);
        await CommitAsync(node, 2);
        cursor.Advance(node);
        cursor.ShouldReoffer = true;
        Assert.Null(cursor.TakeOffer(node, IdOf(2)));
    }

    [Fact]
    public async Task A_snapshot_that_arrives_after_later_entries_is_not_installed()
    {
        await using SteppedCluster cluster = new();
        await cluster.StartAsync(2);
        SnapshotHandle snapshot = cluster.Leader.Engine.DescribeSnapshot(cluster.Leader.Engine.Commit);
        LogIndex last = cluster.Propose().First;
        await cluster.UntilAsync(() => cluster[2].Engine.Commit == last);

        cluster[2].Engine.SnapshotInstalled(snapshot, cluster.Now);

        Assert.Equal((last, default), (cluster[2].Engine.Commit, cluster[2].Engine.SnapshotEnd));
    }

    // The server keeps only its latest snapshot.
    [Theory]
    [InlineData(10, 20)]
    [InlineData(11, 10)]
    public async Task A_follower_that_needs_compacted_entries_is_sent_the_latest_snapshot(long next, long expected)
    {
        await using EngineHost host = new(1);
        await using DotNextNode node = await host.OpenAsync(MembersOf(1, 2), MemberFile.Initial);
        CommittedEntries entries = new(node.Members, static () => { });
        entries.StartFrom(At(10));
        entries.SnapshotStored(At(20), commit: new(20), trailing: 5);

        entries.PrepareToSend(next);

        Assert.Equal(expected, entries.Snapshot?.Index);
    }

    private static LogPosition At(ulong index) => new(new(index), new(3));

    // Returns the leader's request once it waits for the server.
    private static async Task<Task> RequestAsync(EngineHost host, DotNextNode node, LogPosition last, CancellationToken token)
    {
        Task request = ((IAuditTrail<IRaftLogEntry>)node.Log)
            .AppendAsync<IRaftLogEntry>(new PlaceholderSnapshot(last), (long)last.Index.Value, token).AsTask();
        await host.WokenUntilAsync(() => node.Entries.RequestedSnapshot == last);
        return request;
    }
}
