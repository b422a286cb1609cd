namespace RaftSim.Raft;

// A batch has at most 32 MiB, but always at least one entry. The rest waits for the next batch, and so do its acknowledgements
// (Outbox.Postpone).

/// <summary>
/// Tracks which part of this server's state is durable, which part is being written, and which part still has to be issued for
/// writing. Batches are numbered from 1 and become durable in order.
/// </summary>
internal sealed class DurabilityTracker(LogIndex recoveredLast)
{
    // A batch is written as one frame of the log. Half of the frame limit leaves room for the non-payload overhead.
    private const long BatchBytesMax = Limits.LogFrameBytesMax / 2;

    private ReadOnlyMemory<LogEntry>[] _slices = new ReadOnlyMemory<LogEntry>[4];
    private Batch[] _inFlight = new Batch[8];
    private int _start;
    private int _count;
    private bool _hardStateIsDirty;
    private ulong _hardStateSequence;

    /// <summary>The last index that is durable and still in the log.</summary>
    public LogIndex DurableIndex { get; private set; } = recoveredLast;

    /// <summary>The first index that is not in a batch yet.</summary>
    public LogIndex FirstUnwritten { get; private set; } = recoveredLast.Next;

    /// <summary>
    /// The index from which the written log must be truncated before the next batch is appended; null for no truncation.
    /// </summary>
    public LogIndex? TruncateFrom { get; private set; }

    /// <summary>
    /// The position after which the written log must start again before the next batch is appended; null to keep the log.
    /// </summary>
    public LogPosition? RestartAt { get; private set; }

    /// <summary>The sequence number of the last batch that was issued.</summary>
    public ulong Issued { get; private set; }

    /// <summary>The sequence number of the last batch that is durable.</summary>
    public ulong Durable { get; private set; }

    /// <summary>The batch that must be durable before a message with the current term and vote may be sent.</summary>
    public ulong HardStateBarrier => _hardStateIsDirty ? Issued + 1 : _hardStateSequence;

    /// <summary>Whether the current term and vote are durable.</summary>
    public bool HardStateIsDurable => HardStateBarrier <= Durable;

    /// <summary>Whether there is anything to write, given the last index of the log.</summary>
    public bool HasWork(LogIndex last) => _hardStateIsDirty || TruncateFrom is not null || RestartAt is not null
        || FirstUnwritten <= last;

    /// <summary>
    /// Returns the batch that must be durable before the entries up to <paramref name="match"/> may be acknowledged.
    /// </summary>
    public ulong EntriesBarrier(LogIndex match)
    {
        if (match <= DurableIndex)
        {
            return HardStateBarrier;
        }

        return match < FirstUnwritten ? Math.Max(Issued, HardStateBarrier) : Issued + 1;
    }

    /// <summary>Records that the term or the vote changed.</summary>
    public void HardStateChanged() => _hardStateIsDirty = true;

    /// <summary>
    /// Records that the entries from <paramref name="from"/> on were dropped. From now on, the in-flight batches count only for
    /// the entries before that index: their completion must never be mistaken for that of the replacement entries.
    /// </summary>
    public void Truncated(LogIndex from)
    {
        if (from >= FirstUnwritten)
        {
            return;
        }

        FirstUnwritten = from;
        TruncateFrom = from;
        DurableIndex = LogIndex.Min(DurableIndex, from.Previous);
        for (int i = 0; i < _count; i++)
        {
            ref Batch batch = ref _inFlight[(_start + i) % _inFlight.Length];
            batch.Last = LogIndex.Min(batch.Last, from.Previous);
        }
    }

    /// <summary>
    /// Records that a durable snapshot which ends at <paramref name="start"/> replaced the log. The part that it covers needs no
    /// further write, because the snapshot alone restores it after a crash. The in-flight batches no longer advance the durable
    /// index beyond it.
    /// </summary>
    public void Restarted(in LogPosition start)
    {
        RestartAt = start;
        TruncateFrom = null;
        FirstUnwritten = start.Index.Next;
        DurableIndex = start.Index;
        for (int i = 0; i < _count; i++)
        {
            _inFlight[(_start + i) % _inFlight.Length].Last = start.Index;
        }
    }

    /// <summary>
    /// Issues a batch with everything since the last one, as far as it fits: this is the group commit. Its entries are valid
    /// until the next call.
    /// </summary>
    public LogBatch TakeBatch(RaftLog log, in HardState current, LogBudget budget)
    {
        HardState? hardState = _hardStateIsDirty ? current : null;
        LogIndex? truncateFrom = TruncateFrom;
        LogPosition? restartAt = RestartAt;
        LogIndex last = FirstUnwritten.Previous;
        long bytesLeft = Math.Min(BatchBytesMax, budget.Page);
        int count = 0;
        Array.Clear(_slices);
        while (last < log.LastIndex)
        {
            ReadOnlyMemory<LogEntry> slice = log.Slice(last.Next, log.LastIndex);
            int fitting = LogBudget.CountWithin(slice.Span, ref bytesLeft, isFirst: count == 0);
            if (fitting == 0)
            {
                break;
            }

            if (count == _slices.Length)
            {
                Array.Resize(ref _slices, count * 2);
            }

            _slices[count++] = slice[..fitting];
            last += (ulong)fitting;
        }

        return new LogBatch(Issue(last), Cluster: null, hardState, truncateFrom, _slices.AsMemory(0, count))
        {
            RestartAt = restartAt,
        };
    }

    /// <summary>
    /// Records that a batch with everything up to <paramref name="last"/> is issued; returns its sequence number.
    /// </summary>
    public ulong Issue(LogIndex last)
    {
        if (_count == _inFlight.Length)
        {
            Grow();
        }

        Issued++;
        _inFlight[(_start + _count++) % _inFlight.Length] = new Batch { Sequence = Issued, Last = last };
        FirstUnwritten = last.Next;
        TruncateFrom = null;
        RestartAt = null;
        if (_hardStateIsDirty)
        {
            _hardStateIsDirty = false;
            _hardStateSequence = Issued;
        }

        return Issued;
    }

    /// <summary>
    /// Records that every batch up to <paramref name="sequence"/> is durable; returns false if that was already known.
    /// </summary>
    public bool Complete(ulong sequence)
    {
        Invariant.Require(sequence <= Issued, "only a batch that was issued can become durable");
        if (sequence <= Durable)
        {
            return false;
        }

        while (_count > 0 && _inFlight[_start].Sequence <= sequence)
        {
            LogIndex last = _inFlight[_start].Last;
            Invariant.Require(last >= DurableIndex, "the durable index must not decrease");
            DurableIndex = last;
            _start = (_start + 1) % _inFlight.Length;
            _count--;
        }

        Durable = sequence;
        return true;
    }

    private void Grow()
    {
        var larger = new Batch[_inFlight.Length * 2];
        for (int i = 0; i < _count; i++)
        {
            larger[i] = _inFlight[(_start + i) % _inFlight.Length];
        }

        _inFlight = larger;
        _start = 0;
    }

    private struct Batch
    {
        public ulong Sequence;
        public LogIndex Last;
    }
}
