using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the boundaries of the guards in <see cref="GatedLog"/>.</summary>
public sealed class LogGuardTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly MemberFile _members;

    public LogGuardTests() => _members = new MemberFile(Path.Combine(_directory.Path, "members"));

    private string LogPath => Path.Combine(_directory.Path, "log");

    public void Dispose()
    {
        _members.Dispose();
        _directory.Dispose();
    }

    // The log has the terms 1, 1, 2, 2, and its first entry is committed.
    [Theory]
    [InlineData(1, new long[] { 1, 1, 2 }, new long[] { 1, 1, 2, 2 })]
    [InlineData(4, new long[] { 2 }, new long[] { 1, 1, 2, 2 })]
    [InlineData(3, new long[0], new long[] { 1, 1, 2, 2 })]
    [InlineData(1, new long[] { 1, 3 }, new long[] { 1, 3 })]
    [InlineData(2, new long[] { 1, 1 }, new long[] { 1, 1, 1 })]
    [InlineData(4, new long[] { 3 }, new long[] { 1, 1, 2, 3 })]
    [InlineData(3, new long[] { 2, 2, 3 }, new long[] { 1, 1, 2, 2, 3 })]
    public async Task A_log_is_truncated_exactly_at_the_first_conflict(long index, long[] received, long[] expected)
    {
        await using GatedLog log = new(new(LogPath), Entries());
        await ReceiveAsync(log, 1, 1, 1, 2, 2);
        await ((IAuditTrail)log).CommitAsync(1, CancellationToken.None);

        await ReceiveAsync(log, index, received);

        Assert.Equal(expected, await log.ReadAsync(TermReader.Instance, 1, log.LastEntryIndex, CancellationToken.None));
        Assert.Equal((expected[^1], expected.Length), (log.LastTerm, log.DurableIndex));
    }

    [Theory]
    [InlineData(1, new long[] { 1, 1 })]
    [InlineData(3, new long[0])]
    public async Task The_entries_of_an_interrupted_message_are_flushed_before_a_later_one_acknowledges_them(
        long index, long[] received)
    {
        await using GatedLog log = new(new(LogPath), Entries());
        await using TruncatedMessage<BufferedEntry> interrupted = new([Command(1), Command(1)]);
        await Assert.ThrowsAsync<IOException>(async () =>
            await ((IAuditTrail<IRaftLogEntry>)log).AppendAsync(interrupted, 1, skipCommitted: true, CancellationToken.None));

        await ReceiveAsync(log, index, received);

        Assert.Equal((2, 2), (log.LastEntryIndex, log.DurableIndex));
    }

    // After the overwrite, DotNext would never flush the entries before it.
    [Fact]
    public async Task A_former_leader_flushes_its_entries_before_some_of_them_are_replaced()
    {
        List<long?> markers = [];
        await using GatedLog log =
            new(new(LogPath), Entries()) { BeforeSync = () => markers.Add(ReplacementMarker.Read(LogPath)?.From) };
        await log.SelfElectAsync(default, CancellationToken.None);
        await log.AppendAsLeaderAsync([Command(1), Command(1), Command(1)], CancellationToken.None);

        await ReceiveAsync(log, 3, Command(2));

        Assert.Equal([0, 3], markers);
    }

    [Theory]
    [InlineData(2, 2)]
    [InlineData(3, 3)]
    [InlineData(4, 0)]
    public async Task A_replacement_is_marked_until_its_entries_are_flushed(long index, long marked)
    {
        List<long?> markers = [];
        await using GatedLog log =
            new(new(LogPath), Entries()) { BeforeSync = () => markers.Add(ReplacementMarker.Read(LogPath)?.From) };
        await ReceiveAsync(log, 1, 1, 1, 1);

        await ReceiveAsync(log, index, 2);

        Assert.Equal([0, marked], markers);
        Assert.Equal(0, ReplacementMarker.Read(LogPath)?.From);
    }

    [Fact]
    public async Task A_replacement_waits_for_a_running_flush_which_does_not_count_for_the_new_entries()
    {
        HookGate syncs = new();
        await using GatedLog log = new(new(LogPath), Entries()) { BeforeSync = syncs.Pass };
        syncs.Close();
        Task first = ReceiveAsync(log, 1, 1, 1, 1);
        await TestBed.UntilAsync(() => syncs.IsBlocking);
        Task replacement = ReceiveAsync(log, 2, 2);
        long termDuringFlush = log.LastTerm;

        syncs.Open();
        await Task.WhenAll(first, replacement);

        Assert.Equal((1, 2, 2), (termDuringFlush, syncs.Passed, log.DurableIndex));
    }

    [Theory]
    [InlineData(true, 1, 1, true)]
    [InlineData(true, 1, 2, false)]
    [InlineData(true, 2, 1, false)]
    [InlineData(true, 2, 2, false)]
    [InlineData(false, 1, 1, false)]
    public async Task A_server_appends_only_in_a_current_term_that_it_has_won(
        bool hasWon, long currentTerm, long entryTerm, bool isAppended)
    {
        await using GatedLog log = new(new(LogPath), Entries());
        await (hasWon ? log.SelfElectAsync(default, CancellationToken.None) : Task.CompletedTask);
        await ((IPersistentState)log).UpdateTermAsync(currentTerm, resetLastVote: true, CancellationToken.None);

        long first = await log.AppendAsLeaderAsync([Command(entryTerm), Command(entryTerm)], CancellationToken.None);

        Assert.Equal(isAppended ? (1, 2, 1) : default, (first, log.LastEntryIndex, log.LastTerm));
    }

    [Fact]
    public async Task The_winner_of_an_earlier_term_does_not_lead_the_current_one()
    {
        await using GatedLog log = new(new(LogPath), Entries());
        long won = await ((IPersistentState)log).IncrementTermAsync(default, CancellationToken.None);
        await ((IPersistentState)log).UpdateTermAsync(won + 1, resetLastVote: true, CancellationToken.None);

        await Assert.ThrowsAsync<NotLeaderException>(() => BeginTermAsync(log, won));

        Assert.Equal(0, log.ElectedTerm);
    }

    // The entries that wait may include a member list.
    [Fact]
    public async Task A_winner_that_campaigned_before_it_had_applied_its_committed_entries_does_not_lead()
    {
        HookGate applying = new();
        applying.Close();
        int refusals = 0;
        await using GatedLog log = new(new(LogPath), new(_members, applying.Pass)) { ElectionRefused = () => refusals++ };
        await ReceiveAsync(log, 1, 1);
        await ((IAuditTrail)log).CommitAsync(1, CancellationToken.None);
        long early = await ((IPersistentState)log).IncrementTermAsync(default, CancellationToken.None);
        applying.Open();
        await log.WaitForApplyAsync(1).AsTask().WaitAsync(TestBed.Timeout);

        await Assert.ThrowsAsync<NotLeaderException>(() => BeginTermAsync(log, early));

        long next = await ((IPersistentState)log).IncrementTermAsync(default, CancellationToken.None);
        await BeginTermAsync(log, next);
        Assert.Equal((next, 1), (log.ElectedTerm, refusals));
    }

    [Fact]
    public async Task A_commit_is_recorded_so_that_an_older_checkpoint_is_detected()
    {
        await using GatedLog log = new(new(LogPath), Entries()) { Majority = static () => 2 };
        await ReceiveAsync(log, 1, 1, 1, 1);

        await ((IAuditTrail)log).CommitAsync(2, CancellationToken.None);
        await ((IAuditTrail)log).CommitAsync(3, CancellationToken.None);

        Assert.Equal((2, 2), (log.LastCommittedEntryIndex, ReplacementMarker.Read(LogPath)?.Committed));
    }

    private static async Task BeginTermAsync(GatedLog log, long term) =>
        await ((IAuditTrail<IRaftLogEntry>)log).AppendAsync(new EmptyLogEntry { Term = term }, CancellationToken.None);

    private CommittedEntries Entries() => new(_members, static () => { });
}
