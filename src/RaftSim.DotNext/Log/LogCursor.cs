using RaftSim.Raft;

namespace RaftSim.DotNext;

/// <summary>
/// Tracks the server's delivery position in the log, the positions at which it may take a snapshot, and the snapshot that it
/// must fetch. Used only by the server loop.
/// </summary>
/// <param name="committed">The committed configuration, which advances with the cursor.</param>
internal sealed class LogCursor(CommittedConfiguration committed)
{
    private readonly List<LogEntry> _batch = [];
    private LogPosition _delivered;

    // The configuration in effect before the last delivered batch.
    private (LogIndex Index, ReadOnlyMemory<byte> Payload) _configurationBefore;
    private LogPosition? _offered;

    /// <summary>The last entry delivered to the server.</summary>
    public LogIndex Delivered => _delivered.Index;

    /// <summary>The last entry that the server has applied.</summary>
    public LogIndex Applied { get; set; }

    /// <summary>The last position of the server's latest snapshot.</summary>
    public LogPosition Snapshot { get; set; }

    /// <summary>Whether the next snapshot offer is emitted even if it equals the previous one.</summary>
    public bool ShouldReoffer { get; set; }

    /// <summary>Advances over the next committed entries, and returns them.</summary>
    public LogEntry[] Advance(DotNextNode? node)
    {
        _batch.Clear();
        _configurationBefore = (committed.Index, committed.Current.Payload);
        node?.DrainTo(_batch, Applied);
        foreach (LogEntry entry in _batch)
        {
            _delivered = new(entry.Index, entry.Term);
            if (entry.Kind == EntryKind.Configuration)
            {
                committed.Adopt(entry.Index, entry.Term, entry.Payload);
            }
        }

        return [.. _batch];
    }

    /// <summary>Moves to the end of a snapshot.</summary>
    public void Restore(SnapshotHandle snapshot)
    {
        Snapshot = _delivered = snapshot.Last;
        Applied = snapshot.Last.Index;
        committed.Adopt(snapshot.ConfigurationIndex, default, snapshot.Configuration);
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
    public SnapshotOffer? TakeOffer(DotNextNode? node, ServerId source)
    {
        // A later leader may have sent the entries instead.
        LogPosition? requested = node?.Entries.RequestedSnapshot is { } snapshot && snapshot.Index > Delivered ? snapshot : null;
        bool shouldOffer = ShouldReoffer || requested != _offered;
        ShouldReoffer = false;
        if (!shouldOffer || source.IsNone)
        {
            return null;
        }

        _offered = requested;
        return requested is { } last ? new SnapshotOffer(source, last) : null;
    }
}
