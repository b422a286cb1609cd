using RaftSim.Raft;
using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// Connects the consensus engine to the write-ahead log: recovery, writes, reads, compaction and disk-full handling.
/// </summary>
internal sealed class DurableLog(
    ThisServer self, SkipState skips, Reporter events, Shutdown shutdown, IdGenerator identities, WatchedDisk disk)
{
    // The bootstrap batch precedes all batches of the Raft engine, so their sequence numbers are offset by one.
    private const ulong BootstrapSequence = 1;

    private readonly WriteAheadLog _wal = new(disk, new WriteAheadLogOptions
    {
        SegmentBytes = self.Options.SegmentBytes,
        MarksOnRequest = true,
        Paging = self.IsLogPaged ? new LogPaging(self.Options.Budget, IsAlwaysLoaded) : null,
        RequestedId = self.Options.Id,
        NewId = identities.NewServerId(),
        NewDisk = identities.NewDiskId(),
    });

    // A promise is a batch of its own, which offsets the later sequence numbers by one more. These are not durable yet.
    private readonly Queue<ulong> _promises = new();
    private ulong _sequenceOffset = BootstrapSequence;
    private ulong _lastSequence = BootstrapSequence;
    private ulong _completed;
    private byte[]? _engineState;

    private RecoveredState? _bootstrapState;
    private LogIndex _released;
    private MonoTime _syncedAt;
    private MonoTime _probeStartedAt;
    private (MonoTime StartedAt, Duration Latency)? _latestProbe;

    /// <summary>The backoff before retrying a write to a full disk.</summary>
    public static Duration DiskFullBackoff => Duration.Seconds(1);

    /// <summary>The recovered state, available once the log is open.</summary>
    public RecoveredState Recovered => _wal.Recovered;

    /// <summary>Whether a new cluster's bootstrap batch is being written. The server does not participate meanwhile.</summary>
    public bool IsBootstrapping => _bootstrapState is not null;

    public bool IsDiskFull { get; private set; }

    /// <summary>When to retry the write to a full disk.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>Starts to read the log.</summary>
    public void Open() => _wal.Open();

    /// <summary>Writes the cluster id, term and initial configuration atomically, as one batch.</summary>
    public void WriteBootstrap(RecoveredState first)
    {
        _bootstrapState = first;
        skips.Scan(first);
        _wal.Append(new LogBatch(
            BootstrapSequence, first.Cluster, first.HardState, null, new ReadOnlyMemory<LogEntry>[] { first.Entries.ToArray() }));
        _wal.Flush();
    }

    /// <summary>Adds a batch from the consensus engine to the next group commit.</summary>
    public void Append(in LogBatch batch)
    {
        _lastSequence = batch.Sequence + _sequenceOffset;
        _engineState = batch.EngineState;
        _wal.Append(batch with { Sequence = _lastSequence, Cluster = self.TakeUnsavedCluster() });
        skips.Scan(batch);
    }

    /// <summary>
    /// Starts the group commit. Entries that the consensus engine has compacted are in a snapshot, so they can be deleted.
    /// </summary>
    /// <param name="waitsForSnapshot">Whether that snapshot is not stored yet. Nothing is written or deleted until it is.</param>
    public void Flush(bool waitsForSnapshot)
    {
        while (skips.Promises.TakeRecord() is { } record)
        {
            _sequenceOffset++;
            _promises.Enqueue(++_lastSequence);
            _wal.Append(new LogBatch(_lastSequence, null, null, null, default) { EngineState = _engineState, Promise = record });
        }

        _wal.IsPaused = waitsForSnapshot;
        LogIndex start = self.Raft.LogStart.Index;
        if (start > _released && !waitsForSnapshot)
        {
            _released = start;
            _wal.Release(start);
        }

        _wal.Flush();
        if (self.Raft is IPagedConsensus raft && raft.TryTakeRead(out LogIndex first, out LogIndex last))
        {
            _wal.ReadPage(first, last);
        }
    }

    /// <inheritdoc cref="WriteAheadLog.MarkIfIdle"/>
    public void MarkIfIdle() => _wal.MarkIfIdle();

    /// <inheritdoc cref="Autopilot.ServerStats.IsDiskStalled"/>
    public bool IsDiskStalled(MonoTime now) => disk.IsHung(now) || _wal.IsWaitingForSpace;

    /// <summary>Starts to measure a write and a sync, unless that is in progress.</summary>
    public void ProbeDisk(MonoTime now)
    {
        if (_wal.TryProbe())
        {
            _probeStartedAt = now;
        }
    }

    /// <summary>Probes a disk that has been idle for a while, because only an operation shows that it hangs.</summary>
    public void ProbeIdleDisk(MonoTime now)
    {
        if (now - MonoTime.Max(_syncedAt, _probeStartedAt) >= disk.HangTimeout && !_wal.HasOperations)
        {
            ProbeDisk(now);
        }
    }

    /// <summary>Returns the latest successful probe; <see langword="null"/> if there is none.</summary>
    public LatencySample? LatestProbe(MonoTime now) =>
        _latestProbe is { } probe ? new(now - probe.StartedAt, probe.Latency) : null;

    /// <summary>Handles a disk completion. <see cref="TryAdvanceStartup"/> must be called next.</summary>
    public void Complete(in DiskCompletion completion, MonoTime now)
    {
        _wal.Complete(completion);
        if (_wal.IsProbeNext)
        {
            _probeStartedAt = now;
        }
        else if (_wal.TakeProbeSuccess())
        {
            _latestProbe = (_probeStartedAt, now - _probeStartedAt);
        }

        self.SetIdentity(_wal.Id, _wal.Disk);
        if (_wal.TakePage() is { } page)
        {
            ((IPagedConsensus)self.Raft).ReadCompleted(page);
        }
    }

    /// <summary>
    /// Processes the write-ahead log's events. Returns true as soon as the server must take its next startup step: the log is
    /// open, or the batch of <see cref="WriteBootstrap"/> is durable, which is then returned in <paramref name="bootstrapped"/>.
    /// </summary>
    public bool TryAdvanceStartup(MonoTime now, out RecoveredState? bootstrapped)
    {
        bootstrapped = null;
        while (!self.IsFailed && _wal.TryTakeEvent(out WriteAheadLogEvent logEvent))
        {
            switch (logEvent.Kind)
            {
                case WriteAheadLogEventKind.Opened:
                    _engineState = _wal.Recovered.EngineState;
                    skips.Scan(_wal.Recovered);
                    return true;
                case WriteAheadLogEventKind.Durable when _bootstrapState is not null:
                    bootstrapped = _bootstrapState;
                    _bootstrapState = null;
                    return true;
                case WriteAheadLogEventKind.Durable when logEvent.Sequence > BootstrapSequence:
                    _syncedAt = now;
                    HandleDurable(logEvent.Sequence, now);
                    break;
                case WriteAheadLogEventKind.Durable:
                    break;
                case WriteAheadLogEventKind.Full:
                    WaitForSpace(now);
                    break;
                case WriteAheadLogEventKind.SpaceBack:
                    NextDeadline = MonoTime.Never;
                    IsDiskFull = false;
                    events.Raise(
                        ServerEventKind.Disk, new(EventAction.WriteLog, EventPhase.Done), "there is space on the disk again");
                    break;
                case WriteAheadLogEventKind.Failed:
                    shutdown.Fail(logEvent.Text, logEvent.IsCorruption);
                    break;
                default:
                    throw new InvariantException($"unknown log event {logEvent.Kind}");
            }
        }

        return false;
    }

    /// <summary>Retries the write to a full disk once the backoff has elapsed.</summary>
    public void RetryFullDiskIfDue(MonoTime now)
    {
        if (now >= NextDeadline)
        {
            NextDeadline = MonoTime.Never;
            _wal.RetrySpace();
        }
    }

    private static bool IsAlwaysLoaded(EntryKind kind, ReadOnlySpan<byte> payload) =>
        kind != EntryKind.Command || SkipLookahead.IsSkip(kind, payload);

    private void HandleDurable(ulong sequence, MonoTime now)
    {
        while (_promises.TryPeek(out ulong promise) && promise <= sequence)
        {
            _promises.Dequeue();
            skips.Promises.RecordDurable();
        }

        ulong ofEngine = sequence - (_sequenceOffset - (ulong)_promises.Count);
        if (ofEngine > _completed)
        {
            _completed = ofEngine;
            self.Raft.WriteCompleted(ofEngine, now);
        }
    }

    // A server survives a full disk: acknowledged data is safe, and all other writes wait. A leader that cannot write steps down,
    // like one with a stalled disk.
    private void WaitForSpace(MonoTime now)
    {
        NextDeadline = now + DiskFullBackoff;
        if (!IsDiskFull)
        {
            IsDiskFull = true;
            events.Raise(ServerEventKind.Disk, new(EventAction.WriteLog, EventPhase.Failed, ReasonCode.DiskFull),
                $"the disk is full: {self.Options.Name} uses the space reserved for its log, then waits for free space");
        }
    }
}
