namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Caches, by index, the latest prefix hash of any log. Most logs have the same entries, and a server rereads its whole log
/// at each start. Comparing entries is faster than rehashing them.
/// </summary>
internal sealed class KnownPrefixes
{
    private readonly PagedList<Known> _known = new();

    // The entries that were overwritten in that list, keyed by the hash of the prefix before them and their term.
    private readonly Lookup<(ulong Before, Term Term), LogEntry> _replaced = new();

    /// <summary>Finds the entry of a term that any log has had after a prefix.</summary>
    public bool TryFind(ulong before, LogIndex index, Term term, out LogEntry entry)
    {
        int position = checked((int)index.Value - 1);
        if (position < _known.Count && _known[position].Before == before && _known[position].Entry.Term == term)
        {
            entry = _known[position].Entry;
            return true;
        }

        return _replaced.TryFind((before, term), out entry);
    }

    /// <summary>Returns the same as <see cref="ReplicaLog.Hash"/>.</summary>
    public ulong Hash(ulong before, in LogEntry entry)
    {
        int position = checked((int)entry.Index.Value - 1);
        if (position < _known.Count)
        {
            ref readonly Known known = ref _known[position];
            if (known.Before == before && ReplicaLog.IsSame(known.Entry, entry))
            {
                return known.Prefix;
            }

            _replaced[(known.Before, known.Entry.Term)] = known.Entry;
        }

        ulong prefix = ReplicaLog.Hash(before, entry);
        _known.Put(position, new Known(entry, before, prefix));
        return prefix;
    }

    private readonly record struct Known(LogEntry Entry, ulong Before, ulong Prefix);
}
