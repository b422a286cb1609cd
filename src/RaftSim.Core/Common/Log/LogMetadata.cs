namespace RaftSim;

/// <summary>
/// Metadata (terms and sizes) of consecutive entries whose payloads are not in memory. Run-length encoded: one record for each
/// run of up to 1,024 entries or 1 MiB.
/// </summary>
internal sealed class LogMetadata
{
    private const int RunEntriesMax = 1_024;
    private const int RunBytesMax = 1 << 20;

    private readonly List<LogRun> _runs = [];

    /// <summary>The runs, in log order.</summary>
    public IReadOnlyList<LogRun> Runs => _runs;

    /// <summary>Adds the runs after the last one.</summary>
    public void Append(IReadOnlyList<LogRun> runs) => _runs.AddRange(runs);

    /// <summary>Adds the entry after the last one.</summary>
    public void Append(LogIndex index, Term term, int payloadBytes)
    {
        if (_runs is [.., { Count: < RunEntriesMax, Bytes: < RunBytesMax } last] && last.Term == term)
        {
            _runs[^1] = last with { Count = last.Count + 1, Bytes = last.Bytes + payloadBytes };
        }
        else
        {
            _runs.Add(new LogRun(index, term, 1, payloadBytes));
        }
    }

    /// <summary>Returns the term of an entry.</summary>
    public Term TermAt(LogIndex index) => RunOf(index).Term;

    /// <summary>Returns the mean payload size of the entries around an index.</summary>
    public int MeanBytesAt(LogIndex index) => RunOf(index).MeanBytes;

    /// <summary>Drops the entry at an index and all later ones.</summary>
    public void Truncate(LogIndex from)
    {
        while (_runs.Count > 0 && _runs[^1].First >= from)
        {
            _runs.RemoveAt(_runs.Count - 1);
        }

        if (_runs is [.., var last] && last.End > from)
        {
            int kept = (int)(from - last.First);
            _runs[^1] = last with { Count = kept, Bytes = kept * last.MeanBytes };
        }
    }

    /// <summary>Drops the runs that end at or before an index.</summary>
    public void Compact(LogIndex through) => _runs.RemoveAll(run => run.End <= through.Next);

    /// <summary>Drops all entries.</summary>
    public void Clear() => _runs.Clear();

    private LogRun RunOf(LogIndex index)
    {
        int low = 0;
        int high = _runs.Count - 1;
        while (low < high)
        {
            int middle = high - ((high - low) / 2);
            if (_runs[middle].First <= index)
            {
                low = middle;
            }
            else
            {
                high = middle - 1;
            }
        }

        Invariant.Require(high >= 0 && _runs[low].First <= index && index < _runs[low].End, "the index must be in the log");
        return _runs[low];
    }
}

/// <summary>Consecutive entries of one term, and the size of their payloads.</summary>
internal readonly record struct LogRun(LogIndex First, Term Term, int Count, int Bytes)
{
    /// <summary>The index after the last entry.</summary>
    public LogIndex End => First + (ulong)Count;

    public int MeanBytes => Bytes / Count;
}

/// <summary>A recovered log that is too large to load into memory.</summary>
/// <param name="Last">Its last entry.</param>
/// <param name="Runs">The terms and sizes of all its entries.</param>
/// <param name="AlwaysLoaded">
/// The entries that are always loaded because they are needed before they are applied, such as configurations.
/// </param>
internal sealed record UnloadedLog(LogPosition Last, IReadOnlyList<LogRun> Runs, IReadOnlyList<LogEntry> AlwaysLoaded);
