using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;

namespace RaftSim.DotNext;

/// <summary>
/// The entries of an AppendEntries request, minus those that the log already has. DotNext would rewrite all of them and
/// truncate the rest of the log, so a delayed message would remove entries that have since been acknowledged (dissertation
/// §3.5).
/// </summary>
/// <typeparam name="TEntry">The type of the entries.</typeparam>
/// <param name="entries">The entries.</param>
/// <param name="startIndex">The index of the first entry.</param>
/// <param name="directory">Creates the files for each entry before it is read.</param>
internal sealed class NewEntries<TEntry>(ILogEntryProducer<TEntry> entries, long startIndex, LogDirectory directory)
    : ILogEntryProducer<TEntry>
    where TEntry : IRaftLogEntry
{
    private bool _hasPeeked;
    private int _read;

    /// <summary>The index of the first remaining entry.</summary>
    public long Index { get; private set; } = startIndex;

    /// <summary>The term of the last entry that was read; <see langword="null"/> before the first.</summary>
    public long? LastTerm { get; private set; }

    /// <summary>Whether an entry that was read is a member list or a configuration.</summary>
    public bool HasMembership { get; private set; }

    /// <inheritdoc/>
    public long RemainingCount => entries.RemainingCount + (_hasPeeked ? 1 : 0);

    /// <inheritdoc/>
    public TEntry Current => entries.Current;

    /// <summary>Skips the entries that the log already has; false when no entry is left.</summary>
    public async ValueTask<bool> SkipDuplicatesAsync(GatedLog log, CancellationToken token)
    {
        // Committed entries are the same on the leader.
        long committed = log.LastCommittedEntryIndex;
        long last = log.LastEntryIndex;
        long first = Math.Max(Index, committed + 1);
        long[] terms = first <= last ? await log.ReadAsync(TermReader.Instance, first, last, token).ConfigureAwait(false) : [];
        while (await entries.MoveNextAsync().ConfigureAwait(false))
        {
            bool isDuplicate = Index <= committed || (Index <= last && terms[Index - first] == entries.Current.Term);
            if (!isDuplicate)
            {
                _hasPeeked = true;
                return true;
            }

            Index++;
        }

        return false;
    }

    /// <inheritdoc/>
    public async ValueTask<bool> MoveNextAsync()
    {
        if (!_hasPeeked && !await entries.MoveNextAsync().ConfigureAwait(false))
        {
            return false;
        }

        _hasPeeked = false;
        LastTerm = Current.Term;
        HasMembership |= LoggedMembership.Includes(Current);
        directory.Reserve(Index + _read++, Current.Length ?? 0, isStreamed: true);
        return true;
    }

    /// <summary>Does nothing, because the entries belong to the caller.</summary>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}

/// <summary>Reads the terms of entries.</summary>
internal sealed class TermReader : ILogEntryConsumer<IRaftLogEntry, long[]>
{
    /// <summary>The only instance.</summary>
    public static TermReader Instance { get; } = new();

    /// <inheritdoc/>
    public bool LogEntryMetadataOnly => true;

    /// <inheritdoc/>
    public ValueTask<long[]> ReadAsync<TEntry, TList>(TList entries, long? snapshotIndex, CancellationToken token)
        where TEntry : IRaftLogEntry
        where TList : IReadOnlyList<TEntry> =>
        ValueTask.FromResult<long[]>([.. entries.Select(static entry => entry.Term)]);
}
