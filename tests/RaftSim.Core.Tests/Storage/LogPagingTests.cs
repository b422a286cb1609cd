using RaftSim.Storage;

namespace RaftSim.Core.Tests.Storage;

/// <summary>Tests reading entries back from the segments.</summary>
public sealed class LogPagingTests
{
    private static readonly LogBudget _budget = new(8 << 10);

    private readonly MemoryDisk _disk = new();
    private readonly List<LogEntry> _model = [];
    private WriteAheadLog _log;
    private LogIndex _start;
    private ulong _sequence;
    private ulong _term = 1;

    public LogPagingTests() => _log = Open();

    private LogIndex Last => _start + (ulong)_model.Count;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Pages_hold_the_entries_that_were_written_last(ulong seed)
    {
        Prng prng = new(seed);
        int unloaded = 0;
        for (int step = 1; step <= 600; step++)
        {
            Change(prng);
            if (step % 20 == 0)
            {
                RequireModel();
                _log = Open();
                RequireModel();
                unloaded += RequireOutline(_log.Recovered) ? 1 : 0;
            }
        }

        Assert.InRange(unloaded, 1, 30);
    }

    // A frame of an earlier release may be much larger than a page, and is then read in several pages.
    [Fact]
    public void A_large_frame_is_read_in_pages()
    {
        Append(new Prng(1), count: 500, truncateFrom: null, restartAt: null);
        RequireModel();
    }

    [Fact]
    public void A_corrupt_frame_fails_the_log()
    {
        _model.Add(new LogEntry(new(1), new(1), EntryKind.Command, new byte[30]));
        _log.Append(new LogBatch(1, null, null, null, new ReadOnlyMemory<LogEntry>[] { _model.ToArray() }));
        _log.Flush();
        Drain(_log);
        for (int at = 0; at < LogFormat.FrameBytes(1 + 12 + 13 + 30); at++)
        {
            _log = Open();
            Flip(LogFormat.SegmentHeaderBytes + at);
            _log.ReadPage(new(1), new(1));

            WriteAheadLogEvent failure = Assert.Single(Drain(_log));
            Assert.Equal(WriteAheadLogEventKind.Failed, failure.Kind);
            Assert.StartsWith("log-0000000000000001.seg, offset 1024: the checksum of the frame", failure.Text,
                StringComparison.Ordinal);
            Assert.Null(_log.TakePage());
            Flip(LogFormat.SegmentHeaderBytes + at);
        }
    }

    private void Change(Prng prng)
    {
        ulong choice = prng.Below(100UL);
        if (choice < 10 && _model.Count > 0)
        {
            int keep = _model.Count - 1 - (int)prng.Below((ulong)Math.Min(_model.Count, 30));
            _model.RemoveRange(keep, _model.Count - keep);
            _term++;
            Append(prng, 1 + (int)prng.Below(3UL), Last.Next, null);
        }
        else if (choice == 10)
        {
            _start = _start + 1 + prng.Below((ulong)_model.Count + 5);
            _model.Clear();
            Append(prng, (int)prng.Below(3UL), null, new LogPosition(_start, new(++_term)));
        }
        else if (choice == 11)
        {
            int released = _model.Count / 2;
            _model.RemoveRange(0, released);
            _log.Release(_start += (ulong)released);
            Drain(_log);
        }
        else
        {
            Append(prng, (int)prng.Below(5UL), null, null);
        }
    }

    private void Append(Prng prng, int count, LogIndex? truncateFrom, LogPosition? restartAt)
    {
        for (int i = 0; i < count; i++)
        {
            byte[] payload = [.. Enumerable.Range(0, (int)prng.Below(1UL << (int)prng.Below(12UL))).Select(n => (byte)(n + i))];
            _model.Add(new LogEntry(Last.Next, new(_term), (EntryKind)prng.Below(3UL), payload));
        }

        HardState? hard = count == 0 || prng.Below(4UL) == 0 ? new HardState(new(_term), new("voted")) : null;
        ClusterId? cluster = prng.Below(4UL) == 0 ? new ClusterId(7, 7) : null;
        ReadOnlyMemory<LogEntry>[] entries = [_model.TakeLast(count).ToArray()];
        _log.Append(new LogBatch(++_sequence, cluster, hard, truncateFrom, entries) { RestartAt = restartAt });
        _log.Flush();
        Drain(_log);
    }

    private void RequireModel()
    {
        List<LogEntry> read = [];
        while (read.Count < _model.Count)
        {
            _log.ReadPage(_model[read.Count].Index, Last);
            Assert.Empty(Drain(_log));
            LogEntry[] page = _log.TakePage()!;
            Assert.True(page.Length == 1 || LogBudget.CostOf(page) <= _budget.Page);
            read.AddRange(page);
        }

        Assert.Equal(_model.Select(Describe), read.Select(Describe));
    }

    // Returns whether the log was too large to be loaded.
    private bool RequireOutline(RecoveredState recovered)
    {
        Assert.Equal(Last, recovered.LastIndex);
        Assert.InRange(LogBudget.CostOf([.. recovered.Entries]), 0, _budget.Tail);
        if (recovered.Unloaded is not { } log)
        {
            return false;
        }

        LogMetadata outline = new();
        outline.Append(log.Runs);
        AssertEach(_model, entry => Assert.Equal(entry.Term, outline.TermAt(entry.Index)));
        Assert.Equal(
            _model.Where(entry => entry.Kind == EntryKind.Configuration).Select(Describe),
            log.AlwaysLoaded.Where(entry => entry.Index > _start).Select(Describe));
        return true;
    }

    private static string Describe(LogEntry entry) =>
        $"{entry.Index} {entry.Term} {entry.Kind} {Convert.ToHexString(entry.Payload.Span)}";

    private WriteAheadLog Open()
    {
        WriteAheadLog log = new(_disk, StoredLogs.Options with
        {
            SegmentBytes = 4 << 10,
            Paging = new LogPaging(_budget, static (kind, _) => kind == EntryKind.Configuration),
        });
        log.Open();
        Assert.Equal(WriteAheadLogEventKind.Opened, Assert.Single(Drain(log)).Kind);
        return log;
    }

    private List<WriteAheadLogEvent> Drain(WriteAheadLog log) => StoredLogs.Drain(_disk, log);

    private void Flip(int offset) => StoredLogs.Flip(_disk, LogFormat.NameOf(1).Name, offset, bit: 2);
}
