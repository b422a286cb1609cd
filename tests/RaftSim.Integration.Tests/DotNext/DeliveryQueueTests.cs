using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests that the memory of the engine dotnext does not grow with its log.</summary>
public sealed class DeliveryQueueTests : IDisposable
{
    private const int Count = 12;
    private const int EntryBytes = 900_000;

    private readonly TempDirectory _directory = new();
    private readonly MemberFile _members;

    public DeliveryQueueTests() => _members = new MemberFile(Path.Combine(_directory.Path, "members"));

    public void Dispose()
    {
        _members.Dispose();
        _directory.Dispose();
    }

    // A server gets every entry once, in order and intact, but no more at a time than the bound allows. A server that is
    // to skip an entry has no bound until then.
    [Theory]
    [InlineData(0, 2)]
    [InlineData(1, Count)]
    public async Task Entries_wait_in_the_log_until_earlier_ones_are_applied(long skip, int atOnce)
    {
        DeliveryQueue handOver = new(static () => { }) { BytesMax = EntryBytes + 1_000, SkipIndex = skip };
        await using GatedLog log = await CommitAsync(handOver);
        List<LogEntry> taken = [];
        while (taken.Count < Count)
        {
            LogIndex applied = new((ulong)taken.Count);
            await TakeAsync(handOver, log, taken, applied);
            Assert.Equal((int)applied.Value + atOnce, taken.Count);
        }

        Assert.Equal(Enumerable.Range(1, Count), taken.Select(static entry => (int)entry.Index.Value));
        AssertEach(taken, static entry => Assert.True(entry.Payload.Span.SequenceEqual(ContentOf((int)entry.Index.Value))));
    }

    [Fact]
    public async Task A_snapshot_replaces_the_entries_that_wait()
    {
        DeliveryQueue handOver = new(static () => { }) { BytesMax = 1 };
        await using GatedLog log = await CommitAsync(handOver);
        handOver.DropThrough(7);
        List<LogEntry> taken = [];
        await TakeAsync(handOver, log, taken, applied: new(7));
        Assert.Equal(8UL, Assert.Single(taken).Index.Value);
    }

    [FactOn(Systems.Linux)]
    public async Task Committed_entries_leave_the_memory()
    {
        await using GatedLog log = await CommitAsync(new(static () => { }));
        string data = Path.GetFileName(_directory.Path) + "/log/data/";
        string[] lines = await File.ReadAllLinesAsync("/proc/self/smaps");
        string[] resident =
        [
            .. lines.Index().Where(line => line.Item.Contains(data, StringComparison.Ordinal))
                .Select(line => lines.Skip(line.Index)
                    .First(static next => next.StartsWith("Rss:", StringComparison.Ordinal))),
        ];
        Assert.NotEmpty(resident);
        AssertEach(resident, static line => Assert.EndsWith(" 0 kB", line, StringComparison.Ordinal));
    }

    private static byte[] ContentOf(int index) => BlobMachine.Noise(EntryBytes + index);

    private static async Task TakeAsync(DeliveryQueue handOver, GatedLog log, List<LogEntry> taken, LogIndex applied)
    {
        handOver.DrainTo(taken, applied, log, CancellationToken.None);
        await handOver.ReadTask.WaitAsync(TestBed.Timeout);
        handOver.DrainTo(taken, applied, log, CancellationToken.None);
    }

    private async Task<GatedLog> CommitAsync(DeliveryQueue handOver)
    {
        GatedLog log = new(
            new LogDirectory(Path.Combine(_directory.Path, "log")),
            new CommittedEntries(_members, static () => { }) { Queue = handOver });
        BinaryLogEntry[] entries =
        [
            .. Enumerable.Range(1, Count).Select(
                static index => new BinaryLogEntry { Term = 1, CommandId = (int)EntryKind.Command, Content = ContentOf(index) }),
        ];
        await using LogEntryProducer<BinaryLogEntry> message = new(entries);
        await ((IAuditTrail<IRaftLogEntry>)log).AppendAsync(message, 1, skipCommitted: true, CancellationToken.None);
        await ((IAuditTrail)log).CommitAsync(Count, CancellationToken.None);
        await log.WaitForApplyAsync(Count, CancellationToken.None);
        return log;
    }
}
