namespace RaftSim.Server;

/// <summary>
/// Keeps the client sessions, the idempotency keys and the checksum together with the state of an
/// <see cref="IDiskStateMachine"/>, on the thread that applies commands.
/// </summary>
internal sealed class DiskMachine(IDiskStateMachine machine, SessionTable sessions, KeyTable keys, Checksummer checksums)
{
    private Skip[] _skips = [];
    private LogIndex _persistedIndex;
    private bool _isOpen;
    private Action? _syncDirectory;

    /// <summary>Opens the state, and continues from its checkpoint if it has one.</summary>
    /// <param name="directory">The state's directory.</param>
    /// <param name="syncDirectory">Syncs a directory (fsync), so that its entries are durable.</param>
    public SnapshotOpResult Open(string directory, Action<string>? syncDirectory)
    {
        _isOpen = true;
        _syncDirectory = () => syncDirectory?.Invoke(directory);
        if (machine.Open(directory) is not { Length: > 0 } stored)
        {
            return new(SnapshotOpKind.Open);
        }

        // A process that was killed may have renamed a file without syncing the directory.
        _syncDirectory();
        KeyTable live = new();
        if (StateCheckpoint.TryDecode(stored, out List<StoredSession> open, out string problem, live) is not { } checkpoint)
        {
            return new(SnapshotOpKind.Open, Error: problem);
        }

        sessions.Restore(open);
        checksums.Replace(checkpoint.Checksum);
        keys.Replace(live);
        return new(SnapshotOpKind.Open) { Checkpoint = checkpoint };
    }

    /// <summary>
    /// Records the skips that apply to an entry. They may have been agreed after a later checkpoint was described.
    /// </summary>
    public void RecordSkips(Skip[] skips) => _skips = skips;

    /// <summary>Stores the current state if a checkpoint describes it, and reports the durable index.</summary>
    public SnapshotOpResult Persist(StateCheckpoint? checkpoint)
    {
        byte[] bytes = [];
        if (checkpoint is not null)
        {
            bytes = Encode(checkpoint, checksums.Running, sessions.Capture(), keys);
            _persistedIndex = checkpoint.LastClientIndex;
            machine.Persist(_persistedIndex, bytes);
        }

        var durable = LogIndex.Min(machine.DurableIndex ?? _persistedIndex, _persistedIndex);
        _syncDirectory?.Invoke();
        return new(SnapshotOpKind.Persist, bytes.Length) { DurableIndex = durable };
    }

    /// <summary>Replaces the state and its checkpoint.</summary>
    /// <param name="sink">The sink that has received the state.</param>
    /// <param name="checkpoint">The checkpoint of that state.</param>
    /// <param name="restored">Its sessions; <see langword="null"/> if the current ones stay.</param>
    /// <param name="restoredKeys">Its idempotency keys.</param>
    public void Commit(
        IDiskSnapshotSink sink, StateCheckpoint checkpoint, IEnumerable<StoredSession>? restored, KeyTable restoredKeys)
    {
        sink.Commit(Encode(checkpoint, checkpoint.Checksum, restored ?? sessions.Capture(), restoredKeys));
        _syncDirectory?.Invoke();
    }

    /// <summary>Returns the state machine once, if it has to be disposed.</summary>
    public IDisposable? TakeOpened()
    {
        IDisposable? opened = _isOpen ? machine : null;
        _isOpen = false;
        return opened;
    }

    private byte[] Encode(
        StateCheckpoint checkpoint, RunningChecksum checksum, IEnumerable<StoredSession> openSessions, KeyTable live)
    {
        Skip[] skips = [.. checkpoint.Manifest.Skips.Union(_skips)];
        SnapshotManifest manifest = checkpoint.Manifest with { Checksum = checksum, Skips = skips };
        return (checkpoint with { Manifest = manifest }).Encode(openSessions, live);
    }
}
