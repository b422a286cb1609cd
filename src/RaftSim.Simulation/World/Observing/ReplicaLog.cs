using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// A copy of a server's log for checkers, with a hash of every prefix: two prefixes are equal if and only if their hashes are.
/// </summary>
public sealed class ReplicaLog
{
    private readonly PagedList<Record> _records = new();
    private readonly PrefixHashCache? _cache;

    /// <summary>Creates an empty log.</summary>
    public ReplicaLog()
    {
    }

    /// <summary>Creates an empty log that shares the hashes of other logs.</summary>
    internal ReplicaLog(PrefixHashCache cache) => _cache = cache;

    /// <summary>The last index.</summary>
    public LogIndex LastIndex => new((ulong)_records.Count);

    /// <summary>Returns the term at an index from 0 to the last.</summary>
    public Term TermAt(LogIndex index) => index == LogIndex.Zero ? Term.Zero : At(index).Entry.Term;

    /// <summary>Returns the entry at an index from 1 to the last.</summary>
    public LogEntry EntryAt(LogIndex index) => At(index).Entry;

    /// <summary>Returns the hash of everything up to and including an index from 0 to the last.</summary>
    public ulong HashAt(LogIndex index) => index == LogIndex.Zero ? 0 : At(index).Prefix;

    /// <summary>Appends an entry, which must have the next index.</summary>
    internal void Append(in LogEntry entry)
    {
        Invariant.Require(entry.Index == LastIndex.Next);
        ulong before = HashAt(LastIndex);
        _records.Add(new Record(entry, _cache?.Hash(before, entry) ?? Hash(before, entry)));
    }

    /// <summary>Returns the hash of a prefix from that of the prefix before its last entry.</summary>
    internal static ulong Hash(ulong before, in LogEntry entry) => TraceHash.Of(
        entry.Payload.Span, Prng.Hash(Prng.Hash(before, entry.Term.Value), (ulong)entry.Kind));

    /// <summary>Removes the entry at an index and all later ones.</summary>
    internal void TruncateFrom(LogIndex index)
    {
        _records.Truncate(checked((int)index.Previous.Value));
    }

    /// <summary>
    /// Copies the changes of a server's log; returns the first index that changed. Entries before the start of the log are in a
    /// snapshot. They are assumed to be what was committed there, and the state machine's results show whether that is true. Logs
    /// change at the end, so this looks backwards for the last entry that is still the same; <see cref="Audit"/> does not rely on
    /// that.
    /// </summary>
    internal LogIndex SyncFrom(IObservedLog node, in RaftStatus now, CommitHistory history)
    {
        LogPosition start = now.LogStart;
        LogIndex same = LogIndex.Min(now.LastIndex, LastIndex);
        while (same > start.Index && !IsSameAt(node, same))
        {
            same = same.Previous;
        }

        if (same <= start.Index && start.Index > LogIndex.Zero)
        {
            history.RequireCommitted(now.Self, start);
            same = LogIndex.Min(same, start.Index);
            while (same > LogIndex.Zero && HashAt(same) != history.HashAt(same))
            {
                same = same.Previous;
            }
        }

        TruncateFrom(same.Next);
        for (LogIndex index = same.Next; index <= now.LastIndex; index = index.Next)
        {
            Append(index <= start.Index ? history.EntryAt(index) : NextOf(node, now.Self));
        }

        return same.Next;
    }

    /// <summary>Compares every entry; returns the first index that differs, or the index after the last entry.</summary>
    internal LogIndex Audit(IObservedLog node, in RaftStatus now)
    {
        LogIndex index = now.LogStart.Index;
        if (index > LastIndex || TermAt(index) != now.LogStart.Term)
        {
            return index;
        }

        index = index.Next;
        while (index <= now.LastIndex && index <= LastIndex && IsSameAt(node, index))
        {
            index = index.Next;
        }

        return index;
    }

    /// <summary>Whether two entries are equal, byte for byte.</summary>
    internal static bool IsSame(in LogEntry left, in LogEntry right) => left.Index == right.Index
        && left.Term == right.Term
        && left.Kind == right.Kind
        && (left.Payload.Equals(right.Payload) || left.Payload.Span.SequenceEqual(right.Payload.Span));

    // The content of an entry that is only on the disk is compared when the server sends or applies it.
    private bool IsSameAt(IObservedLog node, LogIndex index) =>
        index > node.UnloadedThrough ? IsSame(node.EntryAt(index), At(index).Entry) : node.TermAt(index) == TermAt(index);

    // A server that has restarted may not load its log. Some server had each of its entries in memory before.
    private LogEntry NextOf(IObservedLog node, ServerId server)
    {
        LogIndex index = LastIndex.Next;
        if (index > node.UnloadedThrough)
        {
            return node.EntryAt(index);
        }

        return _cache is not null && _cache.TryFind(HashAt(LastIndex), index, node.TermAt(index), out LogEntry entry)
            ? entry
            : throw new ViolationException(
                "log-matching", $"{server} has term {node.TermAt(index)} at index {index}, but no log had such an entry there");
    }

    private ref readonly Record At(LogIndex index) => ref _records[checked((int)index.Value - 1)];

    private readonly record struct Record(LogEntry Entry, ulong Prefix);
}
