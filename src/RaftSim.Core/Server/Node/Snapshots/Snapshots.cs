using RaftSim.Raft;
using RaftSim.Storage;

namespace RaftSim.Server;

// Why compaction is safe (each hazard, then what prevents it):
// 1. State Machine Safety: a snapshot holds more or less than its index says. The capture is in the same queue as the commands.
// 2. Leader Completeness, Log Matching: entries are dropped that no durable snapshot holds. The engine learns of a snapshot only
//    when it is durable, and the disk deletes only what the engine has dropped.
// 3. Election Safety: term or vote are in a deleted segment. Each segment begins with both.
// 4. A snapshot stores a later configuration, which may be rolled back. The snapshot takes the one at its index.

/// <summary>
/// Coordinates all work with snapshots. The store holds one snapshot and writes at most one more, so taking, fetching and
/// restoring are mutually exclusive. This class arbitrates between them and dispatches each completion to its owner.
/// </summary>
internal sealed class Snapshots
{
    private readonly ThisServer _self;
    private readonly Reporter _events;
    private readonly Shutdown _shutdown;
    private readonly DurableLog _log;
    private readonly SnapshotStore _store;
    private readonly SnapshotTaker _taker;
    private readonly SnapshotInstaller _installer;
    private readonly Checkpoints _checkpoints;
    private readonly LogCompactor _compactor;

    public Snapshots(
        ThisServer self, SkipState skips, LocalChecksums checksums, Reporter events, IdGenerator identities, ServerOutbox outbox,
        ClientRequests clients, Shutdown shutdown, DurableLog log, Applier applier, WatchedDisk disk)
    {
        _self = self;
        _events = events;
        _shutdown = shutdown;
        _log = log;
        _store = new SnapshotStore(disk);
        SnapshotSchedule schedule = new(self, disk, _store);
        _taker = new SnapshotTaker(self, disk, skips, events, identities, applier, _store, schedule);
        _checkpoints = new Checkpoints(self.Options, self.HasStateOnDisk, identities, shutdown, applier);
        _installer = new SnapshotInstaller(self, events, identities, shutdown, applier, _store, _checkpoints);
        Fetcher = new SnapshotFetcher(self, events, outbox, _store);
        Sender = new SnapshotSender(self, checksums, identities, outbox, _store, schedule);
        Exports = new SnapshotExports(self, skips, identities, clients, applier, _checkpoints);
        _compactor = new LogCompactor(self, events, applier, _checkpoints, _taker, Sender, schedule, _store);
        Rebuilder = new StateRebuilder(self, skips, identities, shutdown, applier.Queue, _store, _taker);
    }

    public SnapshotFetcher Fetcher { get; }

    public SnapshotSender Sender { get; }

    public SnapshotExports Exports { get; }

    public StateRebuilder Rebuilder { get; }

    /// <summary>The cluster of the recovered state; none if there is no such state.</summary>
    public ClusterId StoredCluster => _installer.RecoveredCluster;

    /// <inheritdoc cref="SnapshotTaker.NeedsMetadataSnapshot"/>
    public bool NeedsMetadataSnapshot => _taker.NeedsMetadataSnapshot;

    /// <inheritdoc cref="SnapshotTaker.Failure"/>
    public string? Failure => _taker.Failure;

    /// <summary>Whether a snapshot is being taken, fetched or restored.</summary>
    public bool IsPending => _taker.IsTaking || Fetcher.IsFetching || _installer.IsRestoring;

    public MonoTime NextDeadline =>
        MonoTime.Min(Fetcher.NextDeadline, MonoTime.Min(Exports.NextDeadline, _checkpoints.NextDeadline));

    /// <summary>Starts to restore the stored snapshot, once the log is open.</summary>
    public void Open() => _store.Open(_self.Id, _self.Disk);

    /// <summary>Whether recovery has finished. The snapshot is <see langword="null"/> if the store has no snapshot.</summary>
    public bool IsRecovered(out SnapshotHandle? snapshot)
    {
        snapshot = _installer.Recovered;
        return _installer.IsRecovered;
    }

    /// <summary>Drops idle exports, and persists the state or takes a snapshot if that is due.</summary>
    public void RunDueWork(MonoTime now)
    {
        Exports.Expire(now);
        if (Rebuilder.IsRebuilding && !_self.IsFailed)
        {
            Rebuilder.Advance();
        }

        bool isStoreFree = !_self.IsFailed && !Fetcher.IsFetching && !_installer.IsRestoring;
        if (_self.HasStateOnDisk && !_self.IsFailed)
        {
            _checkpoints.RunDueWork(now);
        }

        if (isStoreFree && _self.HasStateOnDisk)
        {
            _compactor.BeginIfDue(now);
        }
        else if (isStoreFree)
        {
            _taker.BeginIfDue(now);
        }
    }

    /// <summary>Begins to rebuild the state before a failed command. Returns why that is not possible, or null.</summary>
    public string? TryRebuild(ApplyFailure failure)
    {
        if (_installer.IsRestoring || _store.Current?.Last.Index >= failure.Skip.Index)
        {
            return $"{_self.Options.Name} has fetched a later snapshot, with which it can start again";
        }

        if (_store.Current is null && !failure.HasInitialState)
        {
            return "there is no snapshot yet, and the initial state cannot be saved, or has more than 1 MiB";
        }

        Fetcher.Abort();
        Rebuilder.Begin(failure);
        return null;
    }

    /// <summary>Whether a fetched snapshot that includes an entry is stored, and not restored yet.</summary>
    public bool IsWaitingToInstall(LogIndex index) => _installer.IsRestoring && _store.Current?.Last.Index >= index;

    /// <summary>Handles the leader's offer of its snapshot.</summary>
    public void HandleOffer(in SnapshotOffer offer, MonoTime now)
    {
        if (_installer.IsRestoring || Rebuilder.IsRebuilding || !Fetcher.ShouldFetch(offer, now))
        {
            return;
        }

        if (_taker.IsTaking)
        {
            // The leader's snapshot is newer.
            _taker.Abort();
        }

        Fetcher.Begin(offer, now);
    }

    /// <summary>Handles the completion of a step in the apply stage.</summary>
    public void HandleStep(ulong number, SnapshotOpResult result, MonoTime now)
    {
        if (!_taker.TryHandleStep(number, result, now) && !_installer.TryHandleStep(number, result, now)
            && !_checkpoints.TryHandleStep(number, result) && !Rebuilder.TryHandleStep(number, result))
        {
            Exports.HandleStep(number, result);
        }
    }

    /// <summary>Handles the completion of a disk operation of the store.</summary>
    public void Complete(in DiskCompletion completion, MonoTime now)
    {
        _store.Complete(completion);
        while (!_self.IsFailed && _store.TryTakeEvent(out SnapshotStoreEvent storeEvent))
        {
            Handle(storeEvent, now);
        }
    }

    private void Handle(in SnapshotStoreEvent storeEvent, MonoTime now)
    {
        switch (storeEvent.Kind)
        {
            case SnapshotStoreEventKind.Opened:
                _installer.Recover(_log.Recovered.LogStart.Index);
                break;
            case SnapshotStoreEventKind.Written when _taker.IsTaking:
                _taker.HandleWritten(now);
                break;
            case SnapshotStoreEventKind.Written:
                Fetcher.HandleWritten(now);
                break;
            case SnapshotStoreEventKind.Finished when _taker.IsTaking:
                _taker.Finish(now);
                _compactor.HandleStored(now);
                break;
            case SnapshotStoreEventKind.Finished:
                Fetcher.Finish();
                _compactor.HandleStored(now);
                _installer.Begin();
                break;
            case SnapshotStoreEventKind.Full when _taker.IsTaking:
                _taker.HandleFullDisk(now);
                break;
            case SnapshotStoreEventKind.Full:
                Fetcher.HandleFullDisk(now);
                break;
            case SnapshotStoreEventKind.Read when _installer.OwnsRead(storeEvent.Tag):
                _installer.HandleChunk(storeEvent.Chunk, storeEvent.IsLast, now);
                break;
            case SnapshotStoreEventKind.Read when Rebuilder.OwnsRead(storeEvent.Tag):
                Rebuilder.HandleChunk(storeEvent.Chunk, storeEvent.IsLast);
                break;
            case SnapshotStoreEventKind.Read:
                Sender.SendChunk(storeEvent.Tag, storeEvent.Chunk);
                break;
            case SnapshotStoreEventKind.Corrupt when !_installer.OwnsRead(storeEvent.Tag) && !Rebuilder.OwnsRead(storeEvent.Tag):
                // The state itself is intact.
                Sender.SendChunk(storeEvent.Tag, default);
                Sender.StopServing();
                _taker.MarkCorrupt();
                _events.Raise(ServerEventKind.Snapshot, new(EventAction.ReadSnapshot, EventPhase.Failed),
                    $"{storeEvent.Text}; another snapshot will take its place");
                break;
            case SnapshotStoreEventKind.Corrupt or SnapshotStoreEventKind.Failed:
                _shutdown.Fail(storeEvent.Text, storeEvent.IsCorruption || storeEvent.Kind == SnapshotStoreEventKind.Corrupt);
                break;
            default:
                throw new InvariantException($"unknown event {storeEvent.Kind} of the snapshots");
        }
    }
}
