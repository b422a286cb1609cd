using DotNext.Net.Cluster.Consensus.Raft;
using Microsoft.Extensions.Logging.Abstractions;
using RaftSim.DotNext;
using RaftSim.Runtime;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests every kind of DotNext's requests and responses, and the handshake, over streams with short reads.</summary>
public sealed class SplitMessageTests : IAsyncLifetime, IAsyncDisposable
{
    private const long Term = 5;

    // DotNext ends a frame at the end of each block. The first entry follows a request's header and its own.
    private const int BlockBytes = 32 << 10;
    private const int FirstFrameBytes = BlockBytes - 69 - 21 - 4;

    private readonly EngineHost _follower;
    private readonly EngineHost _leader;
    private ReadLimit _limit = static _ => int.MaxValue;
    private long _listVersion = 1_000_000;

    public SplitMessageTests()
    {
        LoopbackHub hub = new();
        _follower = new(1, hub: hub, splits: offset => _limit(offset));
        _leader = new(2, hub: hub, splits: offset => _limit(offset));
    }

    public async Task InitializeAsync()
    {
        _follower.Open(MembersOf(1, 2), MemberStore.Initial);
        await _follower.StartAsync(StartRole.StandBy);
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await _follower.DisposeAsync();
        await _leader.DisposeAsync();
    }

    // The longest request, which has the entries, is shorter than 200 bytes.
    [Fact]
    public async Task A_message_may_be_split_at_any_byte()
    {
        foreach (int split in Enumerable.Range(1, 200))
        {
            _limit = offset => offset < split ? split - offset : int.MaxValue;
            await ExchangeAsync(3, 0, 1, 0);
        }
    }

    [Fact]
    public async Task A_message_may_arrive_byte_by_byte()
    {
        _limit = static _ => 1;
        await ExchangeAsync(3, 0, BlockBytes, 0);
    }

    // The headers of the later entries and frames fall on each side of the end of a block, and a last frame may be empty.
    [Fact]
    public async Task Entries_of_several_frames_may_be_split_at_random()
    {
        foreach (int bytes in Enumerable.Range(FirstFrameBytes - 30, 35))
        {
            _limit = offset => 1 + (int)(Prng.Hash((ulong)bytes, (ulong)offset) % (offset % BlockBytes < 200 ? 30UL : 9_000));
            await ExchangeAsync(bytes);
            await ExchangeAsync(bytes, 0, 2 * BlockBytes, 1);
        }
    }

    // DotNext moves its buffer, and headers lie across two segments of the connection's.
    [Theory]
    [InlineData(40)]
    [InlineData(50_000)]
    public Task Many_small_entries_may_be_split_at_random(int readBytesMax)
    {
        _limit = offset => 1 + (int)(Prng.Hash(1, (ulong)offset) % (ulong)readBytesMax);
        return ExchangeAsync([.. Enumerable.Range(0, 2_000).Select(static i => i % 4)]);
    }

    // Sends every kind of request on one new connection, with entries of these sizes.
    private async Task ExchangeAsync(params int[] sizes)
    {
        RpcTimeouts timeouts = new(EngineHost.ElectionTimeout.ToTimeSpan());
        using StreamConnections connections = new(_leader.Services.Transport, DiskOf(2), timeouts)
        {
            Routes = new([new(NameOf(1), DiskOf(1), new(NameOf(1)))], default),
        };
        await using RpcClient client = new(new(_leader.Options, connections, NullLoggerFactory.Instance), NameOf(2), NameOf(1));
        IRaftClusterMember member = await client.OpenAsync(CancellationToken.None);

        // The follower reads the entries of the first request, and skips those of the second.
        BufferedEntry[] entries = [.. sizes.Select(EntryWith)];
        long last = _follower.Log.LastEntryIndex;
        Assert.Equal(HeartbeatResult.ReplicatedWithLeaderTerm, await AppendAsync(member, Term, entries));
        Assert.Equal(HeartbeatResult.Rejected, await AppendAsync(member, Term - 1, entries));
        Assert.NotEqual(HeartbeatResult.Rejected, await AppendAsync(member, Term, []));
        LogEntry[] stored = _follower.Disk.Read(new((ulong)last + 1), new((ulong)(last + sizes.Length)));
        Assert.Equal(
            entries.Select(static entry => Convert.ToHexString(entry.Content.Span)),
            stored.Select(static entry => Convert.ToHexString(entry.Payload.Span)));

        Assert.Equal(Term, (await SyncAsync(member.PreVoteAsync(1, 0, 0, CancellationToken.None))).Term);
        Assert.Equal(Term, (await SyncAsync(member.VoteAsync(1, 0, 0, CancellationToken.None))).Term);
        Assert.Empty(await SyncAsync(member.GetMetadataAsync(refresh: true).AsTask()));
        Assert.Null(await SyncAsync(member.SynchronizeAsync(0, CancellationToken.None)));

        _listVersion++;
        Task<Result<HeartbeatResult>> install = member.InstallSnapshotAsync(
            Term, new PlaceholderSnapshot(default), 0, MembersOf(1, 2), _listVersion, CancellationToken.None);
        Assert.Equal(Term, (await SyncAsync(install)).Term);
        Assert.Equal(_listVersion, _follower.Log.Members.Version);
        Assert.False(await SyncAsync(member.ResignAsync(CancellationToken.None)));
    }

    private static BufferedEntry EntryWith(int bytes) =>
        new(Term, Enumerable.Range(0, bytes).Select(static i => (byte)Prng.Hash(1, (ulong)i)).ToArray())
        {
            CommandId = (int)EntryKind.Command,
        };

    private async Task<HeartbeatResult> AppendAsync(IRaftClusterMember member, long term, BufferedEntry[] entries)
    {
        long last = _follower.Log.LastEntryIndex;
        Task<Result<ReplicationStatus>> append = member.AppendEntriesAsync<BufferedEntry, BufferedEntry[]>(
            term, entries, last, last == 0 ? 0 : Term, 0, CancellationToken.None);
        return (await SyncAsync(append)).Value.Result;
    }

    private async Task<T> SyncAsync<T>(Task<T> request)
    {
        TestReport report = TestReport.Current;
        _ = request.ContinueWith(_ => report.Signal(), TaskScheduler.Default);
        await _follower.SyncUntilAsync(() => request.IsCompleted);
        return await request;
    }
}
