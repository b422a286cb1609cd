using System.Runtime.CompilerServices;

namespace RaftSim.Raft;

// The engine's output: messages that depend only on durable state, one batch to write, and committed entries.
public sealed partial class RaftNode
{
    // A batch is written as one frame of the log. Half of the frame limit leaves room for the non-payload overhead.
    private const long BatchBytesMax = Limits.LogFrameBytesMax / 2;

    private readonly Inflights _unapplied;
    private ReadOnlyMemory<LogEntry>[] _writeSlices = new ReadOnlyMemory<LogEntry>[4];
    private ReadOnlyMemory<LogEntry>[] _committedSlices = new ReadOnlyMemory<LogEntry>[4];
    private LogIndex _delivered;

    /// <summary>Returns the effects that the host must execute; false if there is nothing to do.</summary>
    public bool TryTakeReady(out Ready ready)
    {
        if (_role == RaftRole.Leader)
        {
            BeginReadRoundIfDue();
            SendAppends();
        }

        bool hasWrite = _durability.HasWork(_log.LastIndex);

        // A commit index or snapshot offer from a leader is valid only together with its term, so both wait until the term is
        // durable. Otherwise a snapshot could survive a crash that loses the term, and this server could then follow a stale
        // leader that does not yet know that it was deposed.
        bool isTermDurable = _durability.HardStateIsDurable;
        bool hasCommitted = isTermDurable && !NextToDeliver().IsEmpty;
        bool hasOffer = isTermDurable && _offer is not null;
        if (!hasWrite && !hasCommitted && _outbox.IsEmpty && _readsReadyCount == 0 && !hasOffer)
        {
            ready = default;
            return false;
        }

        TakeReady(hasWrite, hasCommitted, hasOffer, out ready);
        return true;
    }

    // Not inlined, because its large locals would then be cleared in every call that finds nothing to do.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void TakeReady(bool hasWrite, bool hasCommitted, bool hasOffer, out Ready ready) =>
        ready = new Ready
        {
            Write = hasWrite ? TakeBatch() : null,
            Committed = hasCommitted ? TakeCommitted() : default,
            Messages = _outbox.Take(),
            Reads = TakeReads(),
            Install = hasOffer ? TakeOffer() : null,
        };

    /// <summary>Sends the commit index to a server that waits for it, even without entries.</summary>
    internal void AnnounceCommit(ServerId server)
    {
        if (_role == RaftRole.Leader && FindProgress(server) is { } p)
        {
            p.AwaitsCommit = true;
            MarkDirty(p);
        }
    }

    // A message must not be sent before the term in it is durable. A leader's term was durable before it led, so its messages
    // never wait.
    private void Post(in RaftMessage message) => _outbox.Post(message, _durability.HardStateBarrier, _durability.Durable);

    // Puts everything since the last batch into one batch: this is the group commit.
    private LogBatch TakeBatch()
    {
        HardState? hardState = _durability.HardStateIsDirty ? new HardState(_term, _vote) : null;
        LogIndex? truncateFrom = _durability.TruncateFrom;
        LogPosition? restartAt = _durability.RestartAt;
        LogIndex last = _durability.FirstUnwritten.Previous;
        long bytesLeft = Math.Min(BatchBytesMax, _options.Budget.Page);
        int count = 0;
        Array.Clear(_writeSlices);
        while (last < _log.LastIndex)
        {
            ReadOnlyMemory<LogEntry> slice = _log.Slice(last.Next, _log.LastIndex);
            int fitting = CountWithin(slice.Span, ref bytesLeft, isFirst: count == 0);
            if (fitting == 0)
            {
                break;
            }

            Add(ref _writeSlices, count++, slice[..fitting]);
            last += (ulong)fitting;
        }

        ulong sequence = _durability.Issue(last);
        if (last < _log.LastIndex)
        {
            _outbox.Postpone(sequence, last);
        }

        return new LogBatch(sequence, Cluster: null, hardState, truncateFrom, _writeSlices.AsMemory(0, count))
        {
            RestartAt = restartAt,
        };
    }

    private static int CountWithin(ReadOnlySpan<LogEntry> entries, ref long bytesLeft, bool isFirst)
    {
        for (int i = 0; i < entries.Length; i++)
        {
            long bytes = LogBudget.CostOf(entries[i]);
            if (bytes > bytesLeft && (i > 0 || !isFirst))
            {
                return i;
            }

            bytesLeft -= bytes;
        }

        return entries.Length;
    }

    // §10.2.1: an entry is committed once it is durable on a quorum, whether or not that includes this server.
    private ReadOnlySpan<ReadOnlyMemory<LogEntry>> TakeCommitted()
    {
        int count = 0;
        Array.Clear(_committedSlices);
        while (NextToDeliver() is { IsEmpty: false } slice)
        {
            Add(ref _committedSlices, count++, slice);
            _delivered += (ulong)slice.Length;
            _unapplied.Add(_delivered, LogBudget.CostOf(slice.Span));
        }

        return _committedSlices.AsSpan(0, count);
    }

    // Returns no entries while the apply window is full (backpressure), or while the next ones are being read from disk.
    private ReadOnlyMemory<LogEntry> NextToDeliver()
    {
        LogIndex last = _options.DeliversOnlyDurable ? LogIndex.Min(_commit, _durability.DurableIndex) : _commit;
        if (_delivered >= last || _unapplied.FreeBytes <= 0)
        {
            return default;
        }

        ReadOnlyMemory<LogEntry> slice = _log.Slice(_delivered.Next, last);
        long freeBytes = _unapplied.FreeBytes;
        return freeBytes >= _options.Budget.Page ? slice : slice[..CountWithin(slice.Span, ref freeBytes, isFirst: true)];
    }

    private static void Add(ref ReadOnlyMemory<LogEntry>[] slices, int position, ReadOnlyMemory<LogEntry> slice)
    {
        if (position == slices.Length)
        {
            Array.Resize(ref slices, position * 2);
        }

        slices[position] = slice;
    }
}
