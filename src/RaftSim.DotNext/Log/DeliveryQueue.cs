using System.Buffers;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using RaftSim.Server;
using DotNextEntry = DotNext.Net.Cluster.Consensus.Raft.StateMachine.LogEntry;

namespace RaftSim.DotNext;

// Safety argument (each hazard, and what prevents it):
// 1. Out-of-order delivery. An entry is copied only if it is the next one for the server, whether DotNext pushes it or it is
//    read back from the log.
// 2. A stale read. The server defers a confirmed read until it has received the entries through Last.
// 3. A deadlock. DotNext never blocks on capacity, because it would hold a log lock that the server loop may need. A state
//    machine that is blocked on a skip receives all entries up to the skip entry, regardless of their size.

/// <summary>
/// A bounded queue that delivers committed entries from DotNext's log to the server. It limits the bytes that are copied but
/// not yet applied. Further entries stay in the log, and are read back when there is capacity. Thread-safe.
/// </summary>
/// <param name="wake">Called when there are new entries.</param>
internal sealed class DeliveryQueue(Action wake)
{
    // The memory overhead of an entry, in addition to its payload.
    private const int EntryOverhead = 256;
    private const int SkipBytesMax = 1_024;

    private readonly Lock _gate = new();
    private readonly List<LogEntry> _copied = [];
    private readonly Queue<(long Index, int Bytes)> _unapplied = new();
    private long _bytes;
    private long _lastIndex;

    // The entries through this index are copied, or are in an installed snapshot.
    private long _copiedThrough;
    private long _lastSkip;
    private long _applied;

    /// <summary>No entry is copied while this many bytes are unapplied.</summary>
    public long BytesMax { get; init; } = 16 << 20;

    /// <summary>
    /// The highest index that the server is configured to skip. The byte limit is lifted until it is applied.
    /// </summary>
    public long SkipIndex { get; init; }

    /// <summary>The last committed entry for the server.</summary>
    public LogIndex Last => new((ulong)Volatile.Read(ref _lastIndex));

    /// <summary>The last skip entry that could not be copied and stayed in the log.</summary>
    public LogIndex LastSkip => new((ulong)Volatile.Read(ref _lastSkip));

    /// <summary>The latest read from the log. It must complete before the log is closed.</summary>
    public Task ReadTask { get; private set; } = Task.CompletedTask;

    private bool HasCapacity => _bytes < BytesMax || _copiedThrough < _lastSkip || _applied < SkipIndex;

    /// <summary>Accepts the next committed entry from DotNext.</summary>
    public void Enqueue(in DotNextEntry entry)
    {
        if (!IsForServer(entry, out ReadOnlySequence<byte> payload))
        {
            return;
        }

        lock (_gate)
        {
            if (_copiedThrough >= _lastIndex && HasCapacity)
            {
                Copy(entry, payload);
            }
            else if (IsSkip(entry, payload))
            {
                _lastSkip = entry.Index;
            }

            _lastIndex = entry.Index;
        }

        MappedPages.Release(entry);
        wake();
    }

    /// <summary>Drops the entries that an installed snapshot includes.</summary>
    public void DropThrough(long index)
    {
        lock (_gate)
        {
            _copiedThrough = Math.Max(_copiedThrough, index);
            _copied.RemoveAll(entry => (long)entry.Index.Value <= index);
        }
    }

    /// <summary>Moves the copied entries into a list. Only the server loop may call this.</summary>
    /// <param name="entries">The list.</param>
    /// <param name="applied">The last entry that the server has applied.</param>
    /// <param name="log">The log, from which entries that were not copied are read back.</param>
    /// <param name="stopping">Cancels a read from the log.</param>
    public void DrainTo(List<LogEntry> entries, LogIndex applied, WriteAheadLog log, CancellationToken stopping)
    {
        (long From, long To) missing;
        lock (_gate)
        {
            _applied = (long)applied.Value;
            while (_unapplied.TryPeek(out (long Index, int Bytes) oldest) && oldest.Index <= _applied)
            {
                _bytes -= _unapplied.Dequeue().Bytes;
            }

            missing = (_copiedThrough + 1, HasCapacity ? _lastIndex : 0);
        }

        if (missing.From <= missing.To && ReadTask.IsCompletedSuccessfully)
        {
            ReadTask = ReadAsync(log, missing.From, missing.To, stopping);
        }

        lock (_gate)
        {
            entries.AddRange(_copied);
            _copied.Clear();
        }
    }

    private static bool IsForServer(in DotNextEntry entry, out ReadOnlySequence<byte> payload)
    {
        payload = default;
        return entry is { IsSnapshot: false, IsConfiguration: false, CommandId: not null } && entry.TryGetPayload(out payload);
    }

    private static bool IsSkip(in DotNextEntry entry, in ReadOnlySequence<byte> payload) =>
        payload.Length <= SkipBytesMax && SkipLookahead.IsSkip((EntryKind)entry.CommandId!, payload.ToArray());

    private void Copy(in DotNextEntry entry, in ReadOnlySequence<byte> payload)
    {
        if (entry.Index > _copiedThrough)
        {
            _copied.Add(new(new((ulong)entry.Index), new((ulong)entry.Term), (EntryKind)entry.CommandId!, payload.ToArray()));
            _unapplied.Enqueue((entry.Index, (int)payload.Length + EntryOverhead));
            _copiedThrough = entry.Index;
            _bytes += payload.Length + EntryOverhead;
        }
    }

    private async Task ReadAsync(WriteAheadLog log, long from, long to, CancellationToken stopping)
    {
        using (WriteAheadLog.LogEntryReader entries = await log.ReadAsync(from, to, stopping).ConfigureAwait(false))
        {
            foreach (DotNextEntry entry in entries)
            {
                lock (_gate)
                {
                    if (!HasCapacity)
                    {
                        break;
                    }

                    if (IsForServer(entry, out ReadOnlySequence<byte> payload))
                    {
                        Copy(entry, payload);
                    }
                }

                MappedPages.Release(entry);
            }
        }

        wake();
    }
}
