using RaftSim.Storage;

namespace RaftSim.Server;

// Takes snapshots of this server's own state, so that the log before them can be dropped (dissertation §5.1). The state
// is captured between two commands, then read and written chunk by chunk while the server continues its work.
public sealed partial class ServerNode
{
    // The pause after a failed attempt, so that a full disk is not tried again at every command.
    private static readonly Duration _snapshotRetry = Duration.Seconds(10);

    private SnapshotTaking? _taking;
    private bool _takesNone;
    private bool _isDamaged;
    private int _restoresSaved;
    private MonoTime _snapshotNotBefore;

    // After an operator's restore, the log contains the whole state once more, and so does the memory.
    private bool IsSnapshotWanted => _isDamaged || _applier.Restores.Completed != _restoresSaved;

    private void TakeSnapshotIfDue(MonoTime now)
    {
        LogIndex last = _self.Raft.SnapshotEnd.Index;
        if (_self.IsFailed || _takesNone || _taking is not null || _fetch is not null || _restore is not null
            || _applier.IsAdopting
            || _applier.Restores.Current is not null || _applier.Submitted <= last || now < _snapshotNotBefore)
        {
            return;
        }

        ulong entries = _applier.Submitted - last;
        bool isDue = IsSnapshotWanted || entries >= _options.SnapshotEntries
            || _applier.BytesSinceSnapshot >= _options.SnapshotBytes;

        // While another server fetches the current snapshot, it is kept, within bounds: a slow server would otherwise
        // never get a complete one. A damaged snapshot is of no use, so it is replaced.
        bool isHeld = !IsSnapshotWanted && now < _servedUntil && entries / 4 < _options.SnapshotEntries
            && _applier.BytesSinceSnapshot / 4 < _options.SnapshotBytes;
        if (isDue && !isHeld)
        {
            BeginTaking();
        }
    }

    private void BeginTaking()
    {
        // The state machine is captured after everything that was passed to it so far. The built-in state includes all
        // of that already.
        SnapshotHandle handle = _self.Raft.DescribeSnapshot(_applier.Submitted);
        SnapshotId id = _identities.NewSnapshotId();
        _taking = new SnapshotTaking(
            _identities.NextNumber(),
            handle,
            new StoredSnapshot(id, _self.Cluster, handle.Last, _options.SnapshotChunkBytes),
            _applier.CapturePrefix(handle));
        _applier.NoteSnapshotBegun();
        _apply.Submit(new SnapshotOp(_taking.Number, SnapshotOpKind.Capture, _applier.Submitted));
    }

    private void TakeSnapshotStep(ulong number, SnapshotOpResult result, MonoTime now)
    {
        if (_taking is not null && number == _taking.Number)
        {
            TakeStepOfTaking(_taking, result, now);
        }
        else if (number == _committing || number == _restore?.Number)
        {
            TakeStepOfRestore(result, now);
        }
        else if (_copies.Find(copy => copy.Number == number) is { } copy)
        {
            TakeStepOfCopy(copy, result);
        }
    }

    private void TakeStepOfTaking(SnapshotTaking taking, SnapshotOpResult result, MonoTime now)
    {
        if (result.Error.Length > 0)
        {
            // A state machine without support for snapshots says so at once. After any other failure, a later attempt
            // may succeed.
            _takesNone = result.Kind == SnapshotOpKind.Capture && result.Length < 0;
            _snapshotNotBefore = now + _snapshotRetry;
            EndTaking();
            _events.Raise(ServerEventKind.Snapshot, new(EventAction.TakeSnapshot, EventPhase.Failed),
                $"no snapshot of index {taking.Through} was taken: {result.Error}");
        }
        else if (result.Kind == SnapshotOpKind.Capture)
        {
            taking.IsCaptured = true;
            _snapshots.Create(taking.Stored);
            ReadOn(taking);
        }
        else
        {
            _snapshots.Write(taking.Seal(result.Length));
        }
    }

    private void ReadOn(SnapshotTaking taking) =>
        _apply.Submit(new SnapshotOp(taking.Number, SnapshotOpKind.Read, Buffer: taking.NextChunk()));

    private void EndTaking()
    {
        _apply.Submit(new SnapshotOp(_taking!.Number, SnapshotOpKind.Release));
        if (_taking.IsCaptured)
        {
            _snapshots.Abandon();
        }

        _taking = null;
    }

    private void TakeSnapshotEvents(MonoTime now)
    {
        while (!_self.IsFailed && _snapshots.TryTakeEvent(out SnapshotStoreEvent happened))
        {
            switch (happened.Kind)
            {
                case SnapshotStoreEventKind.Opened:
                    TakeOpened(now);
                    break;
                case SnapshotStoreEventKind.Written when _taking is not null:
                    ReadOn(_taking);
                    break;
                case SnapshotStoreEventKind.Written:
                    WriteFetched(now);
                    break;
                case SnapshotStoreEventKind.Finished when _taking is not null:
                    FinishTaking(_taking, now);
                    break;
                case SnapshotStoreEventKind.Finished:
                    FinishFetch();
                    break;
                case SnapshotStoreEventKind.Full:
                    TakeFullDisk(now);
                    break;
                case SnapshotStoreEventKind.Read when _restore is not null && happened.Tag == _restore.Tag:
                    RestoreOn(_restore, happened.Chunk, happened.IsLast, now);
                    break;
                case SnapshotStoreEventKind.Read:
                    SendChunk(happened.Tag, happened.Chunk);
                    break;
                case SnapshotStoreEventKind.Damaged when _restore is null || happened.Tag != _restore.Tag:
                    // The state itself is intact, so another snapshot repairs the damage as soon as there is a further entry.
                    SendChunk(happened.Tag, default);
                    _isDamaged = true;
                    _events.Raise(ServerEventKind.Snapshot, new(EventAction.ReadSnapshot, EventPhase.Failed),
                        $"{happened.Text}; another snapshot will take its place");
                    break;
                case SnapshotStoreEventKind.Damaged or SnapshotStoreEventKind.Failed:
                    _shutdown.Fail(happened.Text);
                    break;
                default:
                    throw new InvariantException($"unknown event {happened.Kind} of the snapshots");
            }
        }
    }

    private void FinishTaking(SnapshotTaking taking, MonoTime now)
    {
        _apply.Submit(new SnapshotOp(taking.Number, SnapshotOpKind.Release));
        _taking = null;
        (_isDamaged, _restoresSaved) = (false, _applier.Restores.Completed);

        // The state is read beside the commands, so the report that they are applied may come later.
        _applier.Adopt(taking.Handle with { Length = taking.Length }, now);
        _events.Raise(ServerEventKind.Snapshot, new(EventAction.TakeSnapshot, EventPhase.Done),
            $"snapshot taken at index {taking.Through}: {taking.Length} bytes");
    }

    private void TakeFullDisk(MonoTime now)
    {
        if (_taking is { } taking)
        {
            _snapshotNotBefore = now + _snapshotRetry;
            EndTaking();
            _events.Raise(ServerEventKind.Snapshot, new(EventAction.TakeSnapshot, EventPhase.Failed, ReasonCode.DiskFull),
                $"no snapshot of index {taking.Through} was taken: the disk is full");
        }
        else if (_fetch is { } fetch)
        {
            // The server retries sooner than with a snapshot of its own state, because it is of no use to the cluster
            // until it has this one.
            _fetch = null;
            _fetchNotBefore = now + DurableLog.SpaceRetry;
            _events.Raise(ServerEventKind.Snapshot, new(EventAction.FetchSnapshot, EventPhase.Failed, ReasonCode.DiskFull),
                $"no snapshot of index {fetch.Last.Index} was fetched: the disk is full");
        }
    }
}
