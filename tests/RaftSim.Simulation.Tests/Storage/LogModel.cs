using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Scripts;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>The reference model of a log: its content after each batch, and the last batch that was reported durable.</summary>
internal sealed class LogModel(Prng random, int segmentBytes)
{
    private readonly List<State> _states = [new(0, default, default, default, [])];
    private LogIndex _committed;
    private int _durable;
    private ulong _sequence;

    internal State Last => _states[^1];

    internal State Durable => _states[_durable];

    /// <summary>The number of batches that are not durable yet.</summary>
    internal int Pending => _states.Count - 1 - _durable;

    /// <summary>Entries up to here are never truncated, and only they may be missing at the start of the log.</summary>
    internal LogIndex Committed => LogIndex.Max(_committed, Last.Start.Index);

    /// <summary>The number of recovered logs without their beginning.</summary>
    internal int Shortened { get; private set; }

    /// <summary>Returns a batch that continues the previous ones, as a Raft server might.</summary>
    internal LogBatch Draw(bool namesCluster = false)
    {
        Term term = Last.HardState.Term;
        ClusterId? cluster = namesCluster || random.Chance(1, 4) ? new(1, 2) : null;
        ServerId vote = new(random.Chance(1, 4) ? "" : $"s{random.Below(5)}é");
        HardState? hard = random.Chance(1, 3) ? new(new(term.Value + random.Below(3)), vote) : null;
        LogIndex? cut = Committed < Last.End && random.Chance(1, 4) ? random.Within(Committed.Next, Last.End.Next) : null;
        return new(0, cluster, hard, cut, DrawEntries(cut?.Previous ?? Last.End, term.Next));
    }

    /// <summary>Returns the batch that restarts the log after an installed snapshot.</summary>
    internal LogBatch DrawRestart(LogPosition at)
    {
        HardState? hard = Last.HardState.Term < at.Term ? new(at.Term, default) : null;
        return new(0, null, hard, null, DrawEntries(at.Index, at.Term.Next)) { RestartAt = at };
    }

    /// <summary>Returns a position far after the end of the log, as that of another server's snapshot.</summary>
    internal LogPosition DrawPositionAhead() => new(Last.End + (100 + random.Below(10)), Last.HardState.Term.Next);

    /// <summary>Returns a batch with only the next entry.</summary>
    internal LogBatch NextEntry(ReadOnlyMemory<byte> payload)
    {
        LogEntry[] entries = [new(Last.End.Next, new(1), EntryKind.Command, payload)];
        return new(0, null, null, null, new ReadOnlyMemory<LogEntry>[] { entries });
    }

    /// <summary>Applies a batch, and returns it with the next sequence.</summary>
    internal LogBatch Record(LogBatch batch)
    {
        IEnumerable<LogEntry> kept = batch.RestartAt is null ? Last.Entries : [];
        if (batch.TruncateFrom is { } cut)
        {
            kept = kept.Where(entry => entry.Index < cut);
        }

        LogEntry[] entries = [.. kept, .. batch.Entries.ToArray().SelectMany(static slice => slice.ToArray())];
        _states.Add(new(
            ++_sequence, batch.Cluster ?? Last.Cluster, batch.HardState ?? Last.HardState, batch.RestartAt ?? Last.Start,
            entries));
        return batch with { Sequence = _sequence };
    }

    internal void Commit(LogIndex through) => _committed = LogIndex.Max(_committed, through);

    /// <summary>Checks and records that the log has reported a batch as durable.</summary>
    internal void RecordDurable(ulong sequence)
    {
        int durable = _states.FindIndex(state => state.Sequence == sequence);
        Assert.True(durable > _durable, $"batch {sequence} was called durable after batch {Durable.Sequence}");
        _durable = durable;
    }

    /// <summary>
    /// Checks that the recovered state is the state after the last durable batch or a later one. The batches after that one are
    /// lost for good, and the log continues from there.
    /// </summary>
    internal void Recover(RecoveredState found, string hint)
    {
        int kept = _states.FindLastIndex(state => state.Matches(found));
        Assert.True(kept >= 0, $"{hint}: no batch leaves {found.HardState} and the entries {found.LogStart}..{found.LastIndex}");
        Assert.True(kept >= _durable, $"{hint}: {Durable} was durable, but {_states[kept]} was recovered");
        _states.RemoveRange(kept + 1, _states.Count - kept - 1);
        _durable = kept;
        Assert.True(found.LogStart.Index <= Committed, $"{hint}: the entries up to {found.LogStart} are lost");
        Shortened += found.LogStart.Index > Last.Start.Index ? 1 : 0;
    }

    // Returns two slices, as the engine does when its buffer wraps around.
    private ReadOnlyMemory<LogEntry>[] DrawEntries(LogIndex after, Term term)
    {
        LogEntry[] entries = new LogEntry[random.Below(5)];
        for (int i = 0; i < entries.Length; i++)
        {
            int bytes = random.Below(20) switch
            {
                0 => segmentBytes * 11 / 10,
                < 5 => segmentBytes * 3 / 10,
                < 7 => 0,
                < 10 => random.Within(1, 10),
                _ => random.Within(1, 700),
            };
            entries[i] = new(after + (ulong)(i + 1), term, (EntryKind)random.Below(3), random.Filler(bytes));
        }

        return [entries.AsMemory(0, entries.Length / 2), entries.AsMemory(entries.Length / 2)];
    }

    internal sealed record State(ulong Sequence, ClusterId Cluster, HardState HardState, LogPosition Start, LogEntry[] Entries)
    {
        internal LogIndex End => Start.Index + (ulong)Entries.Length;

        internal bool Contains(LogEntry entry) =>
            entry.Index > Start.Index && entry.Index <= End && ReplicaLog.IsSame(entry, EntryAt(entry.Index));

        /// <summary>Whether the recovered state equals this one, possibly without entries at the beginning.</summary>
        internal bool Matches(RecoveredState found)
        {
            LogPosition start = found.LogStart;
            if ((Cluster, HardState, End) != (found.Cluster, found.HardState, found.LastIndex) || start.Index < Start.Index)
            {
                return false;
            }

            Term termAtStart = start.Index == Start.Index ? Start.Term : EntryAt(start.Index).Term;
            IEnumerable<LogIndex> indexes = Entries.Select(static entry => entry.Index).Where(index => index > start.Index);
            return (start.Term == termAtStart || found.Entries.Count == 0)
                && found.Entries.Select(static entry => entry.Index).SequenceEqual(indexes)
                && found.Entries.All(Contains);
        }

        private LogEntry EntryAt(LogIndex index) => Entries[(int)(index - Start.Index) - 1];
    }
}
