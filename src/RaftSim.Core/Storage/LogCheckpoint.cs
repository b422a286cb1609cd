namespace RaftSim.Storage;

/// <summary>
/// The state that a log describes up to some frame, without its entries. The header of each segment has one, so that earlier
/// segments can be deleted once a snapshot covers their entries.
/// </summary>
/// <param name="Cluster">The cluster that the server joined; none before it has joined one.</param>
/// <param name="HardState">Term and vote.</param>
/// <param name="Last">
/// The end of the log. Its term is 0 if it is not known, which is the case after entries were truncated and not replaced.
/// </param>
internal readonly record struct LogCheckpoint(ClusterId Cluster, HardState HardState, LogPosition Last)
{
    /// <summary>
    /// The last index that a snapshot must cover for the log to start here. If the term at the end is not known, that includes
    /// the next entry, which replaced the first one that was truncated. The log then starts after it.
    /// </summary>
    internal LogIndex CoveredThrough =>
        Last.Index > LogIndex.Zero && Last.Term == Term.Zero ? Last.Index.Next : Last.Index;

    /// <summary>
    /// Returns the log checkpoint after one more batch. Throws <see cref="InvariantException"/> if the batch does not follow.
    /// </summary>
    internal LogCheckpoint With(in LogBatch batch)
    {
        if (batch.HardState is { } hard && !batch.StartsOver)
        {
            Invariant.Require(hard.Term >= HardState.Term, "the stored term must not decrease");
        }

        return new(batch.Cluster ?? Cluster, batch.HardState ?? HardState, EndWith(batch));
    }

    private LogPosition EndWith(in LogBatch batch)
    {
        LogPosition last = batch.RestartAt ?? Last;
        if (batch.TruncateFrom is { } from)
        {
            Invariant.Require(from > LogIndex.Zero && from <= last.Index.Next, "the truncation index must be in the log");
            if (from <= last.Index)
            {
                last = new(from.Previous, Term.Zero);
            }
        }

        foreach (ReadOnlyMemory<LogEntry> slice in batch.Entries.Span)
        {
            foreach (ref readonly LogEntry entry in slice.Span)
            {
                Invariant.Require(entry.Index == last.Index.Next, "entries must follow each other without a gap");
                last = new(entry.Index, entry.Term);
            }
        }

        return last;
    }
}
