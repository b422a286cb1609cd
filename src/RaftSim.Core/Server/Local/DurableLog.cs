using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>Connects the consensus to the write-ahead log: recovery, writes, reads, compaction and a full disk.</summary>
internal sealed class DurableLog(ThisServer self, Reporter events, Shutdown shutdown, Identities identities, IDisk disk)
{
    // The batch that forms a cluster comes before all batches of the Raft engine, so their numbers are increased by one.
    private const ulong FormingSequence = 1;

    private readonly WriteAheadLog _wal = new(disk, new WriteAheadLogOptions
    {
        SegmentBytes = self.Options.SegmentBytes,
        MarksOnRequest = true,
        Paging = self.HasOtherEngine ? null : new LogPaging(self.Options.Raft.Budget, IsLandmark),
        RequestedId = self.Options.Id,
        NewId = identities.NewServerId(),
        NewDisk = identities.NewDiskId(),
    });

    private RecoveredState? _forming;
    private LogIndex _released;

    /// <summary>The pause before a full disk is tried again.</summary>
    public static Duration SpaceRetry => Duration.Seconds(1);

    /// <summary>Once the log is open: what it held.</summary>
    public RecoveredState Recovered => _wal.Recovered;

    /// <summary>Whether the first batch of a new cluster is being written. The server takes no part meanwhile.</summary>
    public bool IsForming => _forming is not null;

    public bool IsDiskFull { get; private set; }

    /// <summary>When a full disk is tried again.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>Starts to read the log.</summary>
    public void Open() => _wal.Open();

    /// <summary>Writes cluster id, term and first configuration as one batch, so all of them are stored or none.</summary>
    public void WriteFirst(RecoveredState first)
    {
        _forming = first;
        _wal.Append(new LogBatch(
            FormingSequence, first.Cluster, first.HardState, null, new ReadOnlyMemory<LogEntry>[] { first.Entries.ToArray() }));
        _wal.Flush();
    }

    /// <summary>Adds a batch of the consensus to the next group commit.</summary>
    public void Append(in LogBatch batch)
    {
        _wal.Append(batch with { Sequence = batch.Sequence + FormingSequence, Cluster = self.TakeUnsavedCluster() });
        self.Skips.Ahead.Note(batch);
    }

    /// <summary>Starts the group commit. Entries that the consensus has dropped are in a snapshot, so they can go.</summary>
    /// <param name="waitsForStub">Whether that snapshot is not stored yet. Nothing is written or deleted until it is.</param>
    public void Flush(bool waitsForStub)
    {
        _wal.IsHeld = waitsForStub;
        LogIndex start = self.Raft.LogStart.Index;
        if (start > _released && !waitsForStub)
        {
            _released = start;
            _wal.Release(start);
        }

        _wal.Flush();
        if (self.BuiltIn is { } raft && raft.TryTakeRead(out LogIndex first, out LogIndex last))
        {
            _wal.ReadPage(first, last);
        }
    }

    /// <inheritdoc cref="WriteAheadLog.MarkIfIdle"/>
    public void MarkIfIdle() => _wal.MarkIfIdle();

    /// <summary>Passes on the end of a disk operation. <see cref="TryReachMilestone"/> must follow.</summary>
    public void Complete(in DiskCompletion completion)
    {
        _wal.Complete(completion);
        self.Identify(_wal.Id, _wal.Disk);
        if (_wal.TakePage() is { } page)
        {
            self.BuiltIn!.ReadCompleted(page);
        }
    }

    /// <summary>
    /// Handles what the log has reported. Stops with true when the server has to take the next step of its start: the log is
    /// open, or the batch of <see cref="WriteFirst"/> is durable, which is then returned in <paramref name="formed"/>.
    /// </summary>
    public bool TryReachMilestone(MonoTime now, out RecoveredState? formed)
    {
        formed = null;
        while (!self.IsFailed && _wal.TryTakeEvent(out WriteAheadLogEvent logEvent))
        {
            switch (logEvent.Kind)
            {
                case WriteAheadLogEventKind.Opened:
                    self.Skips.Ahead.Note(_wal.Recovered);
                    return true;
                case WriteAheadLogEventKind.Durable when _forming is not null:
                    (formed, _forming) = (_forming, null);
                    return true;
                case WriteAheadLogEventKind.Durable when logEvent.Sequence > FormingSequence:
                    self.Raft.WriteCompleted(logEvent.Sequence - FormingSequence, now);
                    break;
                case WriteAheadLogEventKind.Durable:
                    break;
                case WriteAheadLogEventKind.Full:
                    WaitForSpace(now);
                    break;
                case WriteAheadLogEventKind.SpaceBack:
                    (NextDeadline, IsDiskFull) = (MonoTime.Never, false);
                    events.Raise(
                        ServerEventKind.Disk, new(EventAction.WriteLog, EventPhase.Done), "there is space on the disk again");
                    break;
                case WriteAheadLogEventKind.Failed:
                    shutdown.Fail(logEvent.Text);
                    break;
                default:
                    throw new InvariantException($"unknown log event {logEvent.Kind}");
            }
        }

        return false;
    }

    /// <summary>Tries a full disk again.</summary>
    public void RetrySpaceIfDue(MonoTime now)
    {
        if (now >= NextDeadline)
        {
            NextDeadline = MonoTime.Never;
            _wal.RetrySpace();
        }
    }

    private static bool IsLandmark(EntryKind kind, ReadOnlySpan<byte> payload) =>
        kind == EntryKind.Configuration || SkipsAhead.IsSkip(kind, payload);

    // A server survives a full disk: acknowledged data is safe, and all other writes wait. A leader that cannot write
    // gives up its leadership, like one with a hanging disk.
    private void WaitForSpace(MonoTime now)
    {
        NextDeadline = now + SpaceRetry;
        if (!IsDiskFull)
        {
            IsDiskFull = true;
            events.Raise(ServerEventKind.Disk, new(EventAction.WriteLog, EventPhase.Failed, ReasonCode.DiskFull),
                $"the disk is full: {self.Options.Name} uses the space reserved for its log, then waits for free space");
        }
    }
}
