using RaftSim.DotNext;
using RaftSim.Raft;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the positions at which snapshots are taken, sent and installed.</summary>
public sealed class SnapshotPositionTests
{
    [Fact]
    public async Task A_snapshot_has_the_configuration_of_its_last_entry()
    {
        await using EngineHost host = WithNode();
        CommittedConfiguration committed = new(DiskOf(1));
        committed.Adopt(CommittedConfiguration.FirstIndex, ConfigurationOf(voters: 2).Payload);
        BufferedEntry change = new(1, ConfigurationOf(voters: 3).Payload) { CommandId = (int)EntryKind.Configuration };
        await host.ReceiveAsync(1, Command(1), Command(1), change, Command(1), Command(1));
        host.Log.CommitAsFollower(5);
        LogCursor cursor = new(committed, host.Options);

        cursor.Advance(host.Log);

        Assert.Equal(
            [(1UL, 2), (3UL, 3), (3UL, 3), (3UL, 3)],
            from index in (ulong[])[2, 3, 4, 5]
            let snapshot = cursor.DescribeSnapshot(new(index))
            select (snapshot.ConfigurationIndex.Value, NamedConfiguration.Decode(snapshot.Configuration).Servers.Count));
    }

    [Fact]
    public async Task A_requested_snapshot_is_acknowledged_only_when_one_that_includes_it_is_installed()
    {
        await using EngineHost host = WithNode();
        Task request = RequestAsync(host, At(20));

        host.Log.SnapshotStored(At(10));
        Assert.Equal((At(20), false), (host.Log.RequestedSnapshot, RequestAsync(host, At(20)).IsCompleted));

        host.Log.SnapshotStored(At(20));
        await request;
        Assert.Null(host.Log.RequestedSnapshot);
        Assert.Equal((At(20), 20, 3), (host.Log.Start, host.Log.LastEntryIndex, host.Log.LastTerm));
    }

    // The snapshot ends at index 2 in term 3. The first crash comes before the log has recorded it.
    [Theory]
    [InlineData(new long[] { 1 }, 2, 3)]
    [InlineData(new long[] { 1, 1, 1, 1 }, 2, 3)]
    [InlineData(new long[] { 1, 4, 4, 4 }, 2, 3)]
    [InlineData(new long[] { 1, 3, 3, 4 }, 4, 4)]
    public async Task The_entries_after_a_snapshot_stay_only_if_the_log_has_its_last_entry(long[] terms, long last, long lastTerm)
    {
        await using EngineHost host = WithNode();
        await host.ReceiveAsync(1, terms);
        Task request = RequestAsync(host, At(2));
        Assert.Equal(last > 2, request.IsCompleted);

        host.Log.SnapshotStored(At(2));
        await request;
        Assert.Equal((2, last, lastTerm), State());

        await host.CrashAsync(At(2));
        Assert.Equal((2, last, lastTerm), State());

        await host.ReceiveAsync(last + 1, 5);
        await host.CrashAsync(At(2));
        Assert.Equal((2, last + 1, 5), State());

        (long, long, long) State() => (host.Log.LastCommittedEntryIndex, host.Log.LastEntryIndex, host.Log.LastTerm);
    }

    [Fact]
    public async Task An_older_snapshot_does_not_conflict_with_a_stored_one()
    {
        await using EngineHost host = WithNode(static options => options with { TrailingEntries = 0 });
        await host.ReceiveAsync(1, 1, 2, 3, 3);
        host.Log.SnapshotStored(At(3));

        await RequestAsync(host, new(new(2), new(2)));

        Assert.Equal((3, 4, null), (host.Log.LastCommittedEntryIndex, host.Log.LastEntryIndex, host.Log.RequestedSnapshot));
    }

    [Fact]
    public async Task A_new_term_ends_the_request_for_a_snapshot()
    {
        await using EngineHost host = WithNode();
        _ = host.Log.InstallAsync(At(2), CancellationToken.None).AsTask();

        host.Log.SetHardState(4, default);
        host.Sync();

        Assert.Null(host.Log.RequestedSnapshot);
    }

    [Fact]
    public async Task The_snapshot_of_a_cancelled_request_is_offered_until_the_server_has_its_entries()
    {
        await using EngineHost host = WithNode();
        using CancellationTokenSource connection = new();
        Task request = RequestAsync(host, At(2), connection.Token);
        await connection.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => request);
        LogCursor cursor = new(new(DiskOf(1)), host.Options);

        Assert.Null(cursor.TakeOffer(host.Log, source: default));
        Assert.Equal(new SnapshotOffer(IdOf(2), At(2)), cursor.TakeOffer(host.Log, IdOf(2)));
        Assert.Null(cursor.TakeOffer(host.Log, IdOf(2)));
        cursor.ShouldReoffer = true;
        Assert.NotNull(cursor.TakeOffer(host.Log, IdOf(2)));

        await host.ReceiveAsync(1, 3, 3);
        host.Log.CommitAsFollower(2);
        cursor.Advance(host.Log);
        cursor.ShouldReoffer = true;
        Assert.Null(cursor.TakeOffer(host.Log, IdOf(2)));
    }

    [Fact]
    public async Task A_snapshot_that_arrives_after_later_entries_is_not_installed()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        SnapshotHandle snapshot = cluster.Leader.Engine.DescribeSnapshot(cluster.Leader.Engine.Commit);
        LogIndex last = cluster.Propose().First;
        await cluster.UntilAsync(() => cluster[2].Engine.Commit == last);

        cluster[2].Engine.SnapshotInstalled(snapshot, cluster.Now);

        Assert.Equal((last, default), (cluster[2].Engine.Commit, cluster[2].Engine.SnapshotEnd));
    }

    // The server keeps only its latest snapshot.
    [Theory]
    [InlineData(15, 20L, 0)]
    [InlineData(16, null, 5)]
    public async Task A_follower_that_needs_compacted_entries_is_sent_the_latest_snapshot(long next, long? snapshot, int entries)
    {
        await using EngineHost host = WithNode(static options => options with { TrailingEntries = 5 });
        await host.ReceiveAsync(1, [.. Enumerable.Repeat(3L, 20)]);
        host.Lead(4);
        host.Log.SnapshotStored(At(10));
        host.Log.SnapshotStored(At(20));

        LogRead read = host.Log.ReadAsLeader(4, next, 20);

        Assert.Equal((snapshot, entries), (read.Snapshot?.Index, read.Entries.Count));
    }

    private static LogPosition At(ulong index) => new(new(index), new(3));

    private static Task RequestAsync(EngineHost host, LogPosition last, CancellationToken token = default) =>
        host.Node.Trail.AppendAsync(new PlaceholderSnapshot(last), (long)last.Index.Value, token).AsTask().DefaultTimeout();
}
