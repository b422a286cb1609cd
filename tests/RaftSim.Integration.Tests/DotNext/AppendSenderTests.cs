using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;
using RaftSim.Raft;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the requests that bring a follower's log up to the leader's.</summary>
[Deterministic]
public sealed class AppendSenderTests
{
    private const long LeaderTerm = 1_000;

    // After the common entries, one log may continue their term. Later terms are even on one side, and odd on the other.
    [Fact]
    public async Task Any_two_logs_converge_despite_compaction_and_lost_responses()
    {
        for (int seed = 1; seed <= 400; seed++)
        {
            Random random = new(seed);
            long[] common = Extend([], 2);
            long term = common.LastOrDefault(2);
            int side = random.Next(2);
            long[] terms = [.. Extend(common, term + side), LeaderTerm];
            await using Link link = new(entriesMax: 1 << random.Next(7), trailing: random.Next(5));
            link.FollowerCompacts = () => random.Next(3) == 0;
            await link.FillAsync(terms, Extend(common, term + 1 - side));
            Compact(link.Leader.Log, random.Next(terms.Length));
            Compact(link.Follower.Log, random.Next(common.Length + 1));
            link.Follower.Log.CommitAsFollower(random.Next(common.Length + 1));

            Assert.True(await link.ConvergesAsync(requests: 200, isLost: () => random.Next(5) == 0), $"seed {seed}");

            long[] Extend(long[] log, long next) =>
                [.. log, .. Enumerable.Range(0, random.Next(30)).Select(_ => next += random.Next(5) == 0 ? 2 : 0)];
        }
    }

    // Eleven steps back to the only entry that the follower can match, the request that matches, and 16 with the entries.
    [Fact]
    public async Task A_divergent_tail_is_found_in_a_logarithmic_number_of_requests()
    {
        await using Link link = new(entriesMax: 50);
        long[] common = [.. Enumerable.Repeat(1L, 100), 2];
        await link.FillAsync([.. common, .. Enumerable.Repeat(LeaderTerm, 800)], [.. common, .. Enumerable.Repeat(2L, 800)]);
        Compact(link.Follower.Log, common.Length);

        Assert.True(await link.ConvergesAsync(requests: 28, isLost: static () => false));
    }

    // The copy is shorter, or has an uncommitted tail of an earlier leader.
    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public async Task A_follower_with_an_older_copy_of_its_log_has_lost_entries_once(int copied)
    {
        await using Link link = new();
        await link.FillAsync([1, LeaderTerm, LeaderTerm], []);
        Assert.True(await link.ConvergesAsync(requests: 5, isLost: static () => false));
        await link.ReplaceFollowerAsync([.. Enumerable.Repeat(1L, copied)]);

        long next = await link.SendAsync(from: 4);

        Assert.Equal((true, 0), (link.Sender.HasLostEntries, link.Sender.AckedIndex));
        Assert.InRange(next, 1, 3);
        Assert.True(await link.ConvergesAsync(requests: 5, isLost: static () => false));
    }

    [Fact]
    public async Task A_retry_adds_no_entries()
    {
        await using Link link = new();
        await link.FillAsync([1, 1], []);
        await link.SendAsync(from: 1, isLost: true);
        link.Leader.Log.AppendAsLeader(new(LeaderTerm), EntryKind.Command, new Proposal[3]);

        Assert.Equal((3, 6), (await link.SendAsync(from: 1), await link.SendAsync(from: 3)));
    }

    [Theory]
    [InlineData(10, 1_000, 256, 10)]
    [InlineData(10, 1_000, 4, 4)]
    [InlineData(10, 300_000, 256, 3)]
    [InlineData(3, 2_000_000, 256, 1)]
    public async Task A_member_that_lags_gets_the_entries_in_parts(int count, int bytes, int entriesMax, int expected)
    {
        await using Link link = new(entriesMax);
        await link.Leader.ReceiveAsync(1, [.. Enumerable.Repeat(Command(1) with { Content = new byte[bytes] }, count)]);

        Assert.Equal((expected + 1, expected), (await link.SendAsync(from: 1), link.Sender.AckedIndex));
    }

    // DotNext alone would assume that the member lacks even more, and send the same snapshot forever.
    [Theory]
    [InlineData(LeaderTerm - 1, 2)]
    [InlineData(LeaderTerm, 2)]
    [InlineData(LeaderTerm + 1, 0)]
    public async Task A_member_rejects_a_snapshot_of_its_leader_only_if_it_already_has_it(long term, long acked)
    {
        await using Link link = new();
        link.Leader.Log.SnapshotStored(new(new(2), new(1)));
        link.Follower.Log.SnapshotStored(new(new(2), new(1)));
        link.Follower.Log.SetHardState(term, default);

        Assert.Equal((acked > 0, acked), (await link.SendAsync(from: 1) == 3, link.Sender.AckedIndex));
    }

    private static void Compact(NodeLog log, long at) => log.SnapshotStored(new(new((ulong)at), new((ulong)log.TermAt(at))));

    // Does what DotNext does on both sides of a request.
    private sealed class Link : ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>>, IAsyncDisposable
    {
        private long[] _terms = [];
        private (long Previous, bool IsLost) _request;
        private long _last;
        private bool _isAccepted;

        public Link(int entriesMax = 256, int trailing = 0)
        {
            Leader = WithNode(options => options with { AppendEntriesMax = entriesMax, TrailingEntries = (ulong)trailing });
            Follower = WithNode(_ => Leader.Options);
            Leader.Lead(LeaderTerm);
            Sender = new(Leader.Log, LeaderTerm, TimeSpan.Zero);
        }

        public EngineHost Leader { get; }

        public EngineHost Follower { get; private set; }

        public AppendSender Sender { get; }

        public Func<bool> FollowerCompacts { get; set; } = static () => false;

        public Task FillAsync(long[] leader, long[] follower) =>
            Task.WhenAll(Leader.ReceiveAsync(1, _terms = leader), Follower.ReceiveAsync(1, follower));

        public async Task ReplaceFollowerAsync(long[] terms)
        {
            await Follower.DisposeAsync();
            Follower = WithNode(_ => Leader.Options);
            await Follower.ReceiveAsync(1, terms);
        }

        public async Task<bool> ConvergesAsync(int requests, Func<bool> isLost)
        {
            for (long next = _terms.Length; requests > 0 && Sender.AckedIndex < _terms.Length; requests--)
            {
                next = await SendAsync(next, isLost());
                Assert.False(Sender.HasLostEntries);
                Range acked = (int)Follower.Log.Start.Index.Value..(int)Sender.AckedIndex;
                Assert.Equal(_terms.Take(acked), Follower.Terms().Take(acked));
            }

            return Sender.AckedIndex == _terms.Length && Follower.Log.LastEntryIndex == _terms.Length;
        }

        // Returns the next index.
        public async Task<long> SendAsync(long from, bool isLost = false)
        {
            _request = (from - 1, isLost);
            try
            {
                ReplicationStatus status = (await Sender.SendAsync(this, from, Leader.Log.LastEntryIndex, default)).Value;
                Assert.True(_isAccepted || Sender.IsSnapshot || Sender.AckedIndex == 0, "rejected entries are acknowledged");
                return status.Result == HeartbeatResult.Rejected ? Math.Min(from - 1, status.LastIndex + 1) : _last + 1;
            }
            catch (TimeoutException) when (isLost)
            {
                return from;
            }
        }

        async ValueTask<Result<ReplicationStatus>> ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>>
            .ReadAsync<TEntry, TList>(TList entries, long? snapshotIndex, CancellationToken token)
        {
            NodeLog log = Follower.Log;
            long previous = _request.Previous;
            _last = snapshotIndex ?? previous + entries.Count;
            HeartbeatResult result = HeartbeatResult.Rejected;
            if (snapshotIndex > log.LastCommittedEntryIndex)
            {
                result = HeartbeatResult.Replicated;
                log.SnapshotStored(new(new((ulong)_last), new((ulong)entries[0].Term)));
            }
            else if (snapshotIndex is null && previous <= log.LastEntryIndex
                && (previous == 0 || log.TermAt(previous) == Leader.Log.TermAt(previous)))
            {
                result = HeartbeatResult.Replicated;
                await Follower.ReceiveAsync(previous + 1, [.. entries.Cast<BufferedEntry>()]);
                if (_last > log.LastCommittedEntryIndex && FollowerCompacts())
                {
                    Compact(log, _last);
                }
            }

            _isAccepted = result == HeartbeatResult.Replicated;
            ReplicationStatus status = new() { Result = result, LastIndex = snapshotIndex ?? log.LastEntryIndex };
            return _request.IsLost ? throw new TimeoutException() : new() { Term = log.Term, Value = status };
        }

        public async ValueTask DisposeAsync()
        {
            await Leader.DisposeAsync();
            await Follower.DisposeAsync();
        }
    }
}
