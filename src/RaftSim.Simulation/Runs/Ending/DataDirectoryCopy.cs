using RaftSim.Storage;

namespace RaftSim.Simulation.Ending;

/// <summary>The files of a data directory, which can be changed freely and then opened as a server or a tool would.</summary>
/// <param name="files">The content of each file.</param>
/// <param name="id">The server that is expected in the directory.</param>
internal sealed class DataDirectoryCopy(SortedDictionary<FileId, byte[]> files, ServerId id)
{
    public SortedDictionary<FileId, byte[]> Files => files;

    /// <summary>The last entry that the server counted as both committed and durable; null if that is unknown.</summary>
    public LogIndex? DurableCommit { get; init; }

    public static DataDirectoryCopy Of(SimServer server) =>
        new(new(server.Disk.Files.ToDictionary(static file => file, server.Disk.ReadAll)), server.Status.Self)
        {
            DurableCommit = LogIndex.Min(server.Status.Commit, server.Status.DurableIndex),
        };

    /// <summary>Returns a copy. The two share the arrays, so these must be replaced and not changed.</summary>
    public DataDirectoryCopy Copy() => new(new(files), id) { DurableCommit = DurableCommit };

    /// <summary>
    /// Returns what a server would start from, or <see langword="null"/> and why it would reject the directory.
    /// </summary>
    public (RecoveredState Log, List<byte> Snapshot)? Open(out string error)
    {
        MemoryDisk disk = Load();
        WriteAheadLog log = new(disk, new WriteAheadLogOptions { RequestedId = id, NewId = id, NewDisk = new DiskId(1, 1) });
        log.Open();
        Drain(disk, completion => log.Complete(completion));
        if (!log.TryTakeEvent(out WriteAheadLogEvent opened) || opened.Kind != WriteAheadLogEventKind.Opened)
        {
            error = opened.Text;
            return null;
        }

        SnapshotStore store = new(disk);
        List<byte> snapshot = [];
        store.Open(log.Id, log.Disk);
        Drain(disk, completion => store.Complete(completion));
        for (ulong chunk = 0; store.TryTakeEvent(out SnapshotStoreEvent storeEvent); chunk++)
        {
            if (storeEvent.Kind is SnapshotStoreEventKind.Corrupt or SnapshotStoreEventKind.Failed)
            {
                error = storeEvent.Text;
                return null;
            }

            snapshot.AddRange(storeEvent.Chunk.Span);
            if (store.Current is not null && !storeEvent.IsLast)
            {
                store.Read(chunk, tag: 0);
                Drain(disk, completion => store.Complete(completion));
            }
        }

        error = log.Recovered.LogStart.Index > (store.Current?.Last.Index ?? LogIndex.Zero) ? "the log has no beginning" : "";
        return error.Length > 0 ? null : (log.Recovered, snapshot);
    }

    /// <summary>Returns what <c>raftsim storage</c> would find.</summary>
    public LogReading Inspect()
    {
        MemoryDisk disk = Load();
        LogReader reader = new(disk);
        reader.Open();
        Drain(disk, completion => reader.Complete(completion));
        return reader.Result!;
    }

    private static void Drain(MemoryDisk disk, Action<DiskCompletion> complete)
    {
        while (disk.TryTakeCompletion(out DiskCompletion completion))
        {
            complete(completion);
        }
    }

    private MemoryDisk Load()
    {
        MemoryDisk disk = new();
        foreach ((FileId name, byte[] bytes) in files)
        {
            disk.Submit(new DiskOp(0, DiskOpKind.Create, name));
            disk.Submit(new DiskOp(0, DiskOpKind.Write, name, Data: bytes));
        }

        Drain(disk, static _ => { });
        return disk;
    }
}
