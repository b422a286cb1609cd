using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// Finds agreed skips in the part of the log that has not been delivered for applying. Only a few entries are queued for the
/// state machine at a time, so a <see cref="SkipCommand"/> would otherwise be stuck behind the command that it skips.
/// </summary>
internal sealed class SkipLookahead
{
    private readonly List<LogEntry> _entries = [];

    /// <summary>The index of the latest command whose automatic skip <see cref="TakeCommitted"/> has returned.</summary>
    public LogIndex LatestFailed { get; private set; }

    /// <summary>Whether an entry is a <see cref="SkipCommand"/>.</summary>
    public static bool IsSkip(EntryKind kind, ReadOnlySpan<byte> payload) =>
        kind == EntryKind.Command && CommandWire.IsSkip(payload);

    /// <summary>Scans the entries of a log that was just opened.</summary>
    public void Scan(RecoveredState recovered) =>
        _entries.AddRange(recovered.LoadedEntries.Where(static entry => IsSkip(entry.Kind, entry.Payload.Span)));

    /// <summary>Scans an entry that is appended.</summary>
    public void Scan(in LogEntry entry)
    {
        if (IsSkip(entry.Kind, entry.Payload.Span))
        {
            _entries.Add(entry);
        }
    }

    /// <summary>Removes and returns the skips that were committed since the last call.</summary>
    public Skip[] TakeCommitted(IConsensus raft)
    {
        Skip[] committed = [];
        for (int i = _entries.Count - 1; i >= 0; i--)
        {
            LogEntry entry = _entries[i];
            if (entry.Index > raft.KnownCommit)
            {
                continue;
            }

            // The entry may have been overwritten.
            _entries.RemoveAt(i);
            if (entry.Index > raft.LogStart.Index && raft.IsOfTerm(entry.Index, entry.Term))
            {
                committed = [((SkipCommand)WireCodec.DecodeCommand(entry.Payload)).Skip, .. committed];
                LatestFailed = committed[0].IsAutomatic ? LogIndex.Max(LatestFailed, committed[0].Index) : LatestFailed;
            }
        }

        return committed;
    }
}
