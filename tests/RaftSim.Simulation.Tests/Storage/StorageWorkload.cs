using RaftSim.Simulation.Tests.Scripts;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>
/// What a server does with its log and, optionally, its snapshots. Each activity is a sequence of moments, at each of which the
/// disk carries out one operation.
/// </summary>
internal sealed class StorageWorkload(LogRig rig, bool takesSnapshots)
{
    private const int Chunks = 3;

    private readonly List<StoredSnapshot> _begun = [];
    private SnapshotStore? _store;
    private bool _isSnapshotLoaded;
    private bool _isChunkDone;
    private ulong _chunkToRead;

    internal LogRig Rig => rig;

    /// <summary>The snapshot that must exist, unless there is a newer one. It is null before the first one.</summary>
    internal StoredSnapshot? Finished { get; private set; }

    /// <summary>The number of recovered snapshots that were never reported as finished.</summary>
    internal int Unreported { get; private set; }

    private SnapshotStore Store => _store!;

    private LogModel Model => rig.Model;

    /// <summary>Lets the disk carry out at most a number of operations. Returns false if the activity ends earlier.</summary>
    internal bool Run(IEnumerable<bool> activity, int operations = int.MaxValue)
    {
        using IEnumerator<bool> moments = activity.GetEnumerator();
        int idle = 0;
        while (operations > 0 && moments.MoveNext())
        {
            idle = rig.Disk.IsIdle ? idle + 1 : 0;
            Assert.True(idle < 100, $"{rig.Hint}: the server waits for an idle disk");
            operations -= rig.Disk.IsIdle ? 0 : 1;
            rig.Disk.Step();
        }

        return operations == 0;
    }

    /// <summary>The server starts, and appends entries. It also takes snapshots, abandons one and fetches one.</summary>
    internal IEnumerable<bool> LongLife() => takesSnapshots
        ? Sequence(
            Resume(), Appends(6), TakeSnapshot(), Appends(4), AbandonSnapshot(), Appends(2), TakeSnapshot(),
            Appends(3), FetchSnapshot(), Appends(4), TakeSnapshot(), DrainDisk())
        : Sequence(Start(), Appends(20), DrainDisk());

    internal IEnumerable<bool> ShortLife() => takesSnapshots
        ? Sequence(Resume(), Appends(2), DrainDisk(), TakeSnapshot(), Appends(2), DrainDisk())
        : Sequence(Start(), Appends(3), DrainDisk());

    /// <summary>The server only reads its directory.</summary>
    internal IEnumerable<bool> Startup() => Sequence(Start(), DrainDisk());

    private static IEnumerable<bool> Sequence(params IEnumerable<bool>[] activities) => activities.SelectMany(static one => one);

    private static byte[] Content(in StoredSnapshot snapshot, int number)
    {
        byte[] chunk = new byte[SnapshotFormat.ChunkHeaderBytes + (number == Chunks - 1 ? 9 : snapshot.ChunkBytes)];
        chunk.AsSpan(SnapshotFormat.ChunkHeaderBytes).Fill((byte)(snapshot.Id.Low + (ulong)number));
        if (number == 0)
        {
            // An empty manifest contains only its length.
            chunk.AsSpan(SnapshotFormat.ChunkHeaderBytes, sizeof(int)).Clear();
        }

        SnapshotFormat.SealChunk(chunk, snapshot.Id, (ulong)number, number == Chunks - 1);
        return chunk;
    }

    private IEnumerable<bool> Start()
    {
        rig.Start();
        rig.Disk.Completed = Complete;
        while (!rig.IsOpened && rig.Failure is null)
        {
            yield return true;
        }

        if (takesSnapshots)
        {
            _isSnapshotLoaded = false;
            _store = new(rig.Disk);
            _store.Open(rig.Log.Id, rig.Log.Disk);
            while (!_isSnapshotLoaded)
            {
                yield return true;
            }
        }
    }

    // Starts and cleans up. If the server has installed a snapshot that the log does not know yet, the log restarts after it.
    private IEnumerable<bool> Resume()
    {
        foreach (bool moment in Start())
        {
            yield return moment;
        }

        Store.DropOld();
        if (Store.Current is { } current && current.Last.Index > Model.Last.End)
        {
            RestartLog(current.Last);
        }
    }

    // As in a server, the entries that the engine has dropped are released as soon as the log has the batch with the restart.
    private void RestartLog(LogPosition at)
    {
        rig.Append(Model.DrawRestart(at));
        rig.Release(at.Index);
    }

    private IEnumerable<bool> Appends(int count)
    {
        for (int i = 0; i < count; i++)
        {
            if (i % 3 == 0)
            {
                rig.Probe();
            }

            // A snapshot belongs to a cluster, which the log must know first.
            rig.Append(Model.Draw(namesCluster: takesSnapshots && Model.Last.Cluster.IsNone));
            for (ulong steps = rig.Script.Below(7); steps > 0; steps--)
            {
                yield return true;
            }
        }
    }

    private IEnumerable<bool> DrainDisk()
    {
        while (!rig.Disk.IsIdle)
        {
            yield return true;
        }
    }

    // Commits an entry that is durable, and returns its position. Returns null if there is none after the last snapshot.
    private LogPosition? CommitDurableEntry()
    {
        LogEntry[] durable = [.. Model.Last.Entries.Intersect(Model.Durable.Entries).Where(one => one.Index > Model.Committed)];
        if (durable.Length == 0 || Model.Durable.Cluster.IsNone)
        {
            return null;
        }

        LogEntry entry = rig.Script.OneOf<LogEntry>(durable);
        Model.Commit(entry.Index);
        return new(entry.Index, entry.Term);
    }

    private IEnumerable<bool> TakeSnapshot()
    {
        if (CommitDurableEntry() is not { } last)
        {
            yield break;
        }

        foreach (bool moment in Write(last))
        {
            yield return moment;
        }

        rig.Release(last.Index);
    }

    private IEnumerable<bool> FetchSnapshot()
    {
        LogPosition last = Model.DrawPositionAhead();
        foreach (bool moment in Write(last))
        {
            yield return moment;
        }

        RestartLog(last);
    }

    // Abandons a snapshot at any time before it is reported as finished: before, during or after the rename.
    private IEnumerable<bool> AbandonSnapshot()
    {
        if (CommitDurableEntry() is not { } last)
        {
            yield break;
        }

        foreach (bool moment in Write(last).TakeWhile(_ => rig.Script.Below(16) > 0 && Store.IsWriting))
        {
            yield return moment;
        }

        if (Store.IsWriting)
        {
            Store.Abandon();
        }
    }

    private IEnumerable<bool> Write(LogPosition last)
    {
        StoredSnapshot snapshot =
            new(new((ulong)_begun.Count, rig.Script.NextUInt64()), Model.Last.Cluster, last, SnapshotFormat.ChunkBytesMin);
        _begun.Add(snapshot);
        Store.Create(snapshot);
        for (int i = 0; i < Chunks; i++)
        {
            _isChunkDone = false;
            Store.Write(Content(snapshot, i));
            if (rig.Script.Chance(1, 3))
            {
                rig.Append(Model.Draw());
            }

            while (!_isChunkDone)
            {
                yield return true;
            }
        }
    }

    private void Complete(DiskCompletion completion)
    {
        if ((completion.Ticket & SnapshotStore.TicketBit) == 0)
        {
            rig.Complete(completion);
            return;
        }

        Store.Complete(completion);
        while (Store.TryTakeEvent(out SnapshotStoreEvent happened))
        {
            switch (happened.Kind)
            {
                case SnapshotStoreEventKind.Opened:
                    CheckRecovered(Store.Current);
                    _isSnapshotLoaded = Store.Current is null;
                    LoadFrom(0);
                    break;
                case SnapshotStoreEventKind.Written:
                    _isChunkDone = true;
                    break;
                case SnapshotStoreEventKind.Finished:
                    _isChunkDone = true;
                    Finished = _begun[^1];
                    break;
                case SnapshotStoreEventKind.Read:
                    Assert.Equal(Content(Store.Current!.Value, (int)_chunkToRead), happened.Chunk.ToArray());
                    _isSnapshotLoaded = happened.IsLast;
                    LoadFrom(_chunkToRead + 1);
                    break;
                default:
                    Assert.Fail($"{rig.Hint}: {happened.Text}");
                    break;
            }
        }
    }

    // The snapshot must be at least as new as the last finished one, and contain everything that the log lacks.
    private void CheckRecovered(StoredSnapshot? snapshot)
    {
        LogIndex index = snapshot?.Last.Index ?? LogIndex.Zero;
        LogIndex logStart = rig.Log.Recovered.LogStart.Index;
        Assert.True(snapshot is null || _begun.Contains(snapshot.Value), $"{rig.Hint}: nobody began {snapshot}");
        Assert.True(index >= (Finished?.Last.Index ?? LogIndex.Zero), $"{rig.Hint}: {Finished} was finished, {snapshot} found");
        Assert.True(logStart <= index, $"{rig.Hint}: the log begins after {logStart}, the snapshot ends at {index}");
        Unreported += snapshot != Finished ? 1 : 0;
        Finished = snapshot;
    }

    private void LoadFrom(ulong chunk)
    {
        if (!_isSnapshotLoaded)
        {
            _chunkToRead = chunk;
            Store.Read(chunk, 0);
        }
    }
}
