using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>
/// Caches, by index, the latest prefix hash of any log. Most logs have the same entries, and a server rereads its whole log
/// at each start. Comparing entries is faster than rehashing them.
/// </summary>
internal sealed class PrefixHashCache
{
    private readonly PagedList<CachedEntry> _cache = new();

    // The entries that were overwritten in that list, keyed by the hash of the prefix before them and their term.
    private readonly Lookup<(ulong Before, Term Term), LogEntry> _overwritten = new();

    /// <summary>Finds the entry of a term that any log has had after a prefix.</summary>
    public bool TryFind(ulong before, LogIndex index, Term term, out LogEntry entry)
    {
        int position = checked((int)index.Value - 1);
        if (position < _cache.Count && _cache[position].Before == before && _cache[position].Entry.Term == term)
        {
            entry = _cache[position].Entry;
            return true;
        }

        return _overwritten.TryFind((before, term), out entry);
    }

    /// <summary>Returns the same as <see cref="ReplicaLog.Hash"/>.</summary>
    public ulong Hash(ulong before, in LogEntry entry)
    {
        int position = checked((int)entry.Index.Value - 1);
        if (position < _cache.Count)
        {
            ref readonly CachedEntry cached = ref _cache[position];
            if (cached.Before == before && ReplicaLog.IsSame(cached.Entry, entry))
            {
                return cached.PrefixHash;
            }

            _overwritten[(cached.Before, cached.Entry.Term)] = cached.Entry;
        }

        ulong prefix = ReplicaLog.Hash(before, entry);
        _cache.Put(position, new CachedEntry(entry, before, prefix));
        return prefix;
    }

    private readonly record struct CachedEntry(LogEntry Entry, ulong Before, ulong PrefixHash);
}
