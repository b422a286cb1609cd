using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.DotNext;

/// <summary>
/// Tracks the server's delivery position in the log, the positions at which it may take a snapshot, and the snapshot that it
/// must fetch. Used only by the server loop.
/// </summary>
/// <param name="committed">The committed configuration, which advances with the cursor.</param>
/// <param name="options">The settings.</param>
internal sealed class LogCursor(CommittedConfiguration committed, ServerOptions options)
{
    private readonly List<LogEntry> _batch = [];
    private readonly Inflights _unapplied = new(int.MaxValue, options.Budget.Window);

    // The state machine waits at a command that is to be skipped, and the servers agree on that through later entries.
    private LogIndex _skipIndex = Skip.Split(options.SkipCommands)!.Select(static one => one.Index).DefaultIfEmpty().Max();

    private LogPosition _delivered;

    // Beyond the delivered entry if internal ones follow it.
    private LogIndex _readThrough;

    // The configuration in effect before the last delivered batch.
    private (LogIndex Index, ReadOnlyMemory<byte> Payload) _configurationBefore;
    private LogPosition? _offered;

    /// <summary>The last entry delivered to the server.</summary>
    public LogIndex Delivered => _delivered.Index;

    /// <summary>The last entry that the server has applied.</summary>
    public LogIndex Applied { get; set; }

    /// <inheritdoc cref="IConsensus.IsApplyWindowFull"/>
    public bool IsWindowFull => _unapplied.IsFull;

    /// <summary>The last position of the server's latest snapshot.</summary>
    public LogPosition Snapshot { get; set; }

    /// <summary>Whether the next snapshot offer is emitted even if it equals the previous one.</summary>
    public bool ShouldReoffer { get; set; }

    /// <summary>Advances over the next committed entries, as far as the budget for unapplied ones allows.</summary>
    public LogEntry[] Advance(NodeLog? log)
    {
        _batch.Clear();
        _configurationBefore = (committed.Index, committed.Current.Payload);
        _unapplied.FreeThrough(Applied);
        while ((Applied < _skipIndex || !_unapplied.IsFull) && log?.ReadCommitted(_readThrough.Next) is { IsEmpty: false } slice)
        {
            long budget = _unapplied.IsFull ? options.Budget.Window : _unapplied.FreeBytes;
            long freeBytes = budget;
            int count = LogBudget.CountWithin(slice.Span, ref freeBytes, isFirst: true);
            foreach (ref readonly LogEntry entry in slice.Span[..count])
            {
                Deliver(entry);
            }

            if (Applied < Delivered && !_unapplied.IsFull)
            {
                _unapplied.Add(Delivered, budget - freeBytes);
            }
        }

        return [.. _batch];
    }

    /// <inheritdoc cref="IConsensus.TryDeliverPast"/>
    public bool TryDeliverPast(LogIndex awaited)
    {
        if (awaited <= _skipIndex)
        {
            return false;
        }

        _skipIndex = awaited;
        return true;
    }

    /// <summary>Moves to the end of a snapshot.</summary>
    public void Restore(SnapshotHandle snapshot)
    {
        _delivered = snapshot.Last;
        Snapshot = snapshot.Last;
        _readThrough = snapshot.Last.Index;
        Applied = snapshot.Last.Index;
        committed.Adopt(snapshot.ConfigurationIndex, snapshot.Configuration);
    }

    /// <inheritdoc cref="IConsensus.DescribeSnapshot"/>
    public SnapshotHandle DescribeSnapshot(LogIndex index)
    {
        if (index == Delivered)
        {
            return new SnapshotHandle(_delivered, committed.Index, committed.Current.Payload, Length: 0);
        }

        int last = _batch.FindIndex(entry => entry.Index == index);
        Invariant.Require(last >= 0, "a snapshot must end within the last delivered batch");
        int change = _batch.FindLastIndex(last, static entry => entry.Kind == EntryKind.Configuration);
        (LogIndex at, ReadOnlyMemory<byte> configuration) =
            change < 0 ? _configurationBefore : (_batch[change].Index, _batch[change].Payload);
        return new SnapshotHandle(new LogPosition(index, _batch[last].Term), at, configuration, Length: 0);
    }

    /// <summary>
    /// Returns the snapshot that the leader requires this server to fetch, if the offer is new or must be re-sent.
    /// </summary>
    public SnapshotOffer? TakeOffer(NodeLog? log, ServerId source)
    {
        LogPosition? requested = log?.RequestedSnapshot;
        bool shouldOffer = ShouldReoffer || requested != _offered;
        ShouldReoffer = false;
        if (!shouldOffer || source.IsNone)
        {
            return null;
        }

        _offered = requested;
        return requested is { } last ? new SnapshotOffer(source, last) : null;
    }

    private void Deliver(in LogEntry entry)
    {
        _readThrough = entry.Index;
        if (EntryKinds.IsInternal(entry))
        {
            return;
        }

        _batch.Add(entry);
        _delivered = new(entry.Index, entry.Term);
        if (entry.Kind == EntryKind.Configuration)
        {
            committed.Adopt(entry.Index, entry.Payload);
        }
    }
}
