using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Interrupts a snapshot at each operation of its disk, in each way. Only a failed operation may stop the store. The last
/// finished snapshot must survive, and the next one must leave no other file.
/// </summary>
internal sealed class InterruptedSnapshots
{
    private const int Chunks = 2;

    // Enough to write a snapshot and to delete the one before.
    private const int Operations = Chunks + 7;

    private static readonly ServerId _server = new ServerId("s");

    private readonly Prng _random;
    private readonly SteppedDisk _disk;
    private readonly List<SnapshotStoreEvent> _events = [];
    private SnapshotStore _store = null!;
    private StoredSnapshot _writing;
    private StoredSnapshot? _finished;
    private ulong _next;

    private InterruptedSnapshots(Prng random)
    {
        _random = random;
        _disk = new SteppedDisk(random) { Completed = Complete };
        Open();
    }

    private enum Interruption : byte
    {
        FullDisk,
        Abandoned,
        Overtaken,
        Crash,
        Failure,
    }

    public static void Run(Prng random)
    {
        foreach (Interruption fault in Enum.GetValues<Interruption>())
        {
            for (int step = 0; step < Operations; step++)
            {
                new InterruptedSnapshots(random).Interrupt(fault, step);
            }
        }

        new InterruptedSnapshots(random).WriteLarge();
    }

    private static byte[] ChunkOf(StoredSnapshot snapshot, ulong number)
    {
        byte[] chunk = new byte[SnapshotFormat.ChunkHeaderBytes + snapshot.ChunkBytes];
        SnapshotFormat.SealChunk(chunk, snapshot.Id, number, number == Chunks - 1);
        return chunk;
    }

    private void Interrupt(Interruption fault, int step)
    {
        Begin(1);
        _disk.Settle();
        Begin(2);
        for (int done = 0; done < step; done++)
        {
            _disk.Step();
        }

        _events.Clear();
        int refusals = Inject(fault);
        string when = $"after {fault} at operation {step}";
        Assert.True(Count(SnapshotStoreEventKind.Failed) == (fault == Interruption.Failure ? 1 : 0)
            && Count(SnapshotStoreEventKind.Full) == Math.Min(refusals, 1),
            $"{when}, the store reports {string.Join(", ", _events)}");
        if (fault == Interruption.Failure)
        {
            Assert.True(_events.Count == 1, $"{when}, the store goes on");
            Reopen();
        }

        Assert.True(!_store.IsWriting && _disk.FilesWith(".tmp") is [], $"{when}, an unfinished snapshot stays");
        RequireContent(when);
        Begin(_random.OneOf(2UL, 4UL) + (fault == Interruption.Overtaken ? 1UL : 0));
        _disk.Settle();
        Assert.True(_finished == _writing && Count(SnapshotStoreEventKind.Failed) == 0, $"{when}, the next snapshot fails");
        RequireAlone(when);
        RequireContent(when);
    }

    // Returns how many operations have found no space.
    private int Inject(Interruption fault)
    {
        int refusals = 0;
        int left = fault == Interruption.Failure ? 1 : _random.Within(1, 3);
        switch (fault)
        {
            case Interruption.Abandoned:
                _store.Abandon();
                break;
            case Interruption.Overtaken:
                Begin(3);
                break;
            case Interruption.Crash:
                Reopen();
                break;
            default:
                _disk.Interfere = Refuse;
                break;
        }

        _disk.Settle();
        _disk.Interfere = null;
        return refusals;

        DiskCompletion? Refuse(DiskOp op)
        {
            bool isFull = fault == Interruption.FullDisk;
            if (left-- <= 0 || (isFull && op.Kind is not (DiskOpKind.Create or DiskOpKind.Write or DiskOpKind.Rename)))
            {
                return null;
            }

            refusals += isFull ? 1 : 0;
            return new(op.Ticket, isFull ? DiskStatus.Full : DiskStatus.Failed);
        }
    }

    // The log shares the disk, so a sync must follow each 2 MiB, and no sooner.
    private void WriteLarge()
    {
        int syncs = 0;
        _disk.Interfere = op =>
        {
            syncs += op.Kind == DiskOpKind.Sync ? 1 : 0;
            return op.Kind == DiskOpKind.Write ? new(op.Ticket, DiskStatus.Ok) : null;
        };
        bool isLarge = _random.Chance(1, 2);
        Begin(1, isLarge ? 2 << 20 : SnapshotFormat.ChunkBytesMin);
        _disk.Settle();
        Assert.True(syncs == (isLarge ? Chunks : 1), $"{Chunks} chunks of {_writing.ChunkBytes} bytes are synced {syncs} times");
    }

    private void Open()
    {
        _store = new(_disk);
        _store.Open(_server, new(1, 1));
        _disk.Settle();
    }

    private void Reopen()
    {
        _disk.Crash();
        _events.Clear();
        Open();
        _finished = _store.Current == _writing ? _writing : _finished;
        _store.DropOld();
        _disk.Settle();
        RequireAlone("after a start");
    }

    private void Begin(ulong index, int chunkBytes = SnapshotFormat.ChunkBytesMin)
    {
        _writing = new(new(_random.NextUInt64(), 1), new(1, 2), new(new(index), new(1)), chunkBytes);
        _next = 0;
        _store.Create(_writing);
        _store.Write(ChunkOf(_writing, _next++));
    }

    private void Complete(DiskCompletion completion)
    {
        _store.Complete(completion);
        while (_store.TryTakeEvent(out SnapshotStoreEvent happened))
        {
            _events.Add(happened);
            _finished = happened.Kind == SnapshotStoreEventKind.Finished ? _writing : _finished;
            if (happened.Kind == SnapshotStoreEventKind.Written)
            {
                _store.Write(ChunkOf(_writing, _next++));
            }
        }
    }

    private int Count(SnapshotStoreEventKind kind) => _events.Count(happened => happened.Kind == kind);

    private void RequireAlone(string when) => Assert.True(
        _disk.AfterCrash(_server).Files.Keys.Where(static file => !SnapshotFormat.IsTempFile(file))
            .SequenceEqual([SnapshotFormat.NameOf(_finished!.Value.Last)]),
        $"{when}, the last finished snapshot is not the only durable one");

    private void RequireContent(string when)
    {
        Assert.True(_store.Current == _finished, $"{when}, the store has {_store.Current} instead of {_finished}");
        for (ulong number = 0; number < Chunks; number++)
        {
            _store.Read(number, tag: number);
            _disk.Settle();
            Assert.True(
                _events[^1].Chunk.Span.SequenceEqual(ChunkOf(_finished!.Value, number)), $"{when}, chunk {number} is lost");
        }

        Assert.True(_store.CurrentChunks == Chunks, $"{when}, the store counts {_store.CurrentChunks} chunks");
    }
}
