using DotNext.IO;
using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the log of DotNext as servers use it.</summary>
public sealed class GatedLogTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly MemberFile _members;

    public GatedLogTests() => _members = new MemberFile(Path.Combine(_directory.Path, "members"));

    public void Dispose()
    {
        _members.Dispose();
        _directory.Dispose();
    }

    // A late copy of a message does not remove entries that were acknowledged since then. DotNext's own log would
    // remove them.
    [Theory]
    [InlineData(nameof(LogGuards.None), 3)]
    [InlineData(nameof(LogGuards.Duplicates), 1)]
    [Vetted]
    public async Task A_late_duplicate_of_a_message_undoes_nothing(string disabled, long end)
    {
        await using GatedLog log = Open(disabled);
        await AppendAsync(log, 1);
        await AppendAsync(log, 1, 2, 3);
        await AppendAsync(log, 1);
        Assert.Equal(end, log.LastEntryIndex);
    }

    [Theory]
    [InlineData(nameof(LogGuards.None), 3)]
    [InlineData(nameof(LogGuards.Durability), 0)]
    [Vetted]
    public async Task An_acknowledged_entry_is_on_disk(string disabled, long durable)
    {
        await using GatedLog log = Open(disabled);
        await AppendAsync(log, 1, 2, 3);
        Assert.Equal(durable, log.DurableIndex);
    }

    // A leader commits only what a majority has. After a snapshot, DotNext alone would require more than a
    // majority in clusters of four or more servers.
    [Theory]
    [InlineData(nameof(LogGuards.None), 0)]
    [InlineData(nameof(LogGuards.Majority), 3)]
    [Vetted]
    public async Task An_entry_that_a_majority_lacks_is_not_committed(string disabled, long committed)
    {
        await using GatedLog log = Open(disabled);
        log.Majority = static () => 2;
        await AppendAsync(log, 1, 2, 3);
        await ((IAuditTrail)log).CommitAsync(3, CancellationToken.None);
        Assert.Equal(committed, log.LastCommittedEntryIndex);
    }

    // A snapshot can move the end of the log far ahead while the log still flushes recently committed entries.
    // Without the guard, DotNext looks for entries in the gap, does not find them, and fails permanently.
    [Theory]
    [InlineData(nameof(LogGuards.None), 20)]
    [InlineData(nameof(LogGuards.Gap), 200_000)]
    public async Task A_snapshot_does_not_disturb_a_flush_in_progress(string disabled, int rounds)
    {
        CommittedEntries? entries = null;
        entries = new CommittedEntries(_members, () =>
        {
            if (entries?.RequestedSnapshot is { } wanted)
            {
                entries.SnapshotInstalled(wanted);
            }
        });
        await using GatedLog log = Open(disabled, entries);
        Exception? failure = await Record.ExceptionAsync(async () =>
        {
            int end = 0;
            for (; end < rounds * 500; end += 500)
            {
                await AppendAsync(log, end + 1, end + 2);
                await ((IAuditTrail)log).CommitAsync(end + 2, CancellationToken.None);
                await ((IAuditTrail<IRaftLogEntry>)log).AppendAsync(new Snapshot(1), end + 500, CancellationToken.None);
            }

            await AppendAsync(log, end + 1);
            Assert.Equal(end + 1, log.DurableIndex);
        });
        Assert.Equal(log.DisabledGuards == LogGuards.Gap, failure is WriteAheadLog.InternalException);
        Assert.Equal(log.DisabledGuards == LogGuards.None, failure is null);
    }

    // If the reply of a member to a snapshot is lost, the member rejects the next one, because it already has the
    // snapshot. DotNext alone would assume that the member lacks even more, and send the same snapshot forever.
    [Theory]
    [InlineData(4, HeartbeatResult.Replicated, 2)]
    [InlineData(5, HeartbeatResult.Replicated, 2)]
    [InlineData(6, HeartbeatResult.Rejected, 0)]
    public async Task A_member_rejects_a_snapshot_of_its_leader_only_if_it_already_has_it(
        long answeredTerm, HeartbeatResult expected, long confirmed)
    {
        Result<ReplicationStatus> rejected = Answer(answeredTerm, HeartbeatResult.Rejected, lastIndex: 2);
        AppendRpc sent = new(new Member(rejected), term: 5, new(Entries: 1, Bytes: 1));
        Result<ReplicationStatus> reply = await sent.ReadAsync<BinaryLogEntry, BinaryLogEntry[]>(
            [default], snapshotIndex: 2, CancellationToken.None);
        Assert.Equal(Answer(answeredTerm, expected, lastIndex: 2), reply);
        Assert.Equal(confirmed, sent.AckedIndex);

        // Rejected log entries, in contrast, are really missing.
        AppendRpc entries = new(new Member(rejected), term: 5, new(Entries: 1, Bytes: 1));
        Assert.Equal(
            rejected,
            await entries.ReadAsync<BinaryLogEntry, BinaryLogEntry[]>([default], snapshotIndex: null, CancellationToken.None));
        Assert.Equal(0, entries.AckedIndex);
    }

    // A member that lacks many entries gets them in parts, so that each part arrives in time.
    [Theory]
    [InlineData(10, 1_000, 256, 10)]
    [InlineData(10, 1_000, 4, 4)]
    [InlineData(10, 300_000, 256, 3)]
    [InlineData(3, 2_000_000, 256, 1)]
    public async Task A_member_that_lags_gets_the_entries_in_parts(int count, int bytes, int entriesMax, int expected)
    {
        await using GatedLog log = Open(nameof(LogGuards.None));
        BinaryLogEntry[] entries = [.. Enumerable.Repeat(new BinaryLogEntry { Term = 1, Content = new byte[bytes] }, count)];
        await using LogEntryProducer<BinaryLogEntry> producer = new(entries);
        await ((IAuditTrail<IRaftLogEntry>)log).AppendAsync(producer, 1, skipCommitted: true, CancellationToken.None);
        Member member = new(Answer(1, HeartbeatResult.Replicated, lastIndex: 1));
        AppendRpc sent = new(member, term: 1, new(entriesMax, 1 << 20));

        await log.SendAsync(sent, 1, count, CancellationToken.None);

        Assert.Equal((expected, expected < count), (member.Received, sent.IsPartial));
    }

    [Fact]
    public async Task Entries_that_an_interrupted_message_replaced_are_gone_from_the_disk()
    {
        await using (GatedLog log = Open(nameof(LogGuards.None)))
        {
            await AppendAsync(log, 1, 2, 3, 4);
            BinaryLogEntry[] newer =
                [.. Enumerable.Range(12, 3).Select(number => new BinaryLogEntry { Term = 2, Content = new[] { (byte)number } })];
            await Assert.ThrowsAsync<IOException>(() => SendAsync(log, 2, new TruncatedMessage<BinaryLogEntry>(newer[..1])));
            await using LogEntryProducer<BinaryLogEntry> whole = new(newer);
            await SendAsync(log, 2, whole);
            Assert.Equal(4, log.DurableIndex);

            // What is on the disk now is what a crash would leave.
            _directory.Copy("log", "copy");
        }

        await using GatedLog left = new(
            new LogDirectory(Path.Combine(_directory.Path, "copy")), new CommittedEntries(_members, static () => { }));
        long[] terms = await left.ReadAsync(TermReader.Instance, 1, 4, CancellationToken.None);
        Assert.Equal([1, 2, 2, 2], terms);
    }

    [Fact]
    public void Snapshots_after_few_entries_shorten_the_log()
    {
        CommittedEntries entries = new(_members, static () => { });
        entries.SnapshotStored(new(new(1_000), new(1)), commit: new(1_000), trailing: 4_096);
        Assert.Null(entries.Snapshot);
        entries.SnapshotStored(new(new(2_000), new(1)), commit: new(2_000), trailing: 4_096);
        Assert.Equal(1_000, entries.Snapshot!.Index);
    }

    private static async Task SendAsync(GatedLog log, long index, ILogEntryProducer<BinaryLogEntry> entries) =>
        await ((IAuditTrail<IRaftLogEntry>)log).AppendAsync(entries, index, skipCommitted: true, CancellationToken.None);

    private static Result<ReplicationStatus> Answer(long term, HeartbeatResult result, long lastIndex) =>
        new() { Term = term, Value = new() { Result = result, LastIndex = lastIndex } };

    private GatedLog Open(string disabled, CommittedEntries? entries = null) =>
        new(
            new LogDirectory(Path.Combine(_directory.Path, "log")),
            entries ?? new CommittedEntries(_members, static () => { }))
        {
            DisabledGuards = Enum.Parse<LogGuards>(disabled),
        };

    private static async Task AppendAsync(GatedLog log, params int[] numbers)
    {
        BinaryLogEntry[] entries =
            [.. numbers.Select(number => new BinaryLogEntry { Term = 1, Content = new[] { (byte)number } })];
        await using LogEntryProducer<BinaryLogEntry> producer = new(entries);
        await ((IAuditTrail<IRaftLogEntry>)log).AppendAsync(producer, numbers[0], skipCommitted: true, CancellationToken.None);
    }

    // Always gives the same reply.
    private sealed class Member(Result<ReplicationStatus> reply) : ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>>
    {
        public ValueTask<Result<ReplicationStatus>> ReadAsync<TEntry, TList>(
            TList entries, long? snapshotIndex, CancellationToken token)
            where TEntry : IRaftLogEntry
            where TList : IReadOnlyList<TEntry>
        {
            Received = entries.Count;
            return ValueTask.FromResult(reply);
        }

        public int Received { get; private set; }
    }

    private sealed class Snapshot(long term) : IRaftLogEntry
    {
        public bool IsSnapshot => true;

        public long Term => term;

        public bool IsReusable => true;

        public long? Length => 0;

        public ValueTask WriteToAsync<TWriter>(TWriter writer, CancellationToken token)
            where TWriter : IAsyncBinaryWriter => ValueTask.CompletedTask;
    }
}
