using System.Buffers;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>The ways in which a <see cref="FileCounter"/> stores its state.</summary>
public enum Storing
{
    /// <summary>Correct: count and checkpoint are one file, which is replaced by a rename.</summary>
    OneFile,

    /// <summary>The same, but <c>Dispose</c> stores the count, too. A crash must not let it.</summary>
    AlsoAtDispose,

    /// <summary>Correct, too, and the locked file has a content, which Windows lets no other reader see.</summary>
    BesideLockedFile,

    /// <summary>Wrong: every command stores the count.</summary>
    AtEveryCommand,

    /// <summary>Wrong: the count is stored first, and then the checkpoint, in a file of its own.</summary>
    TwoFiles,

    /// <summary>Wrong: a checkpoint is stored only at the next call of <c>Persist</c>.</summary>
    OneCallLate,
}

/// <summary>Counts commands in real files, and holds a lock on its directory.</summary>
internal sealed class FileCounter(Storing storing) : IDiskStateMachine
{
    private FileStream? _lock;
    private byte[] _checkpoint = [];
    private (long Count, byte[] Checkpoint)? _late;

    public string Folder { get; private set; } = "";

    public long Count { get; private set; }

    /// <summary>The number of commands that this instance has applied.</summary>
    public int Applied { get; private set; }

    public byte[]? Open(string folder)
    {
        Folder = folder;
        _lock = File.Create(Path.Combine(folder, "lock"));
        _lock.SetLength(storing == Storing.BesideLockedFile ? 1 : 0);
        if (Read("state") is { } state)
        {
            Count = BitConverter.ToInt64(state);
            _checkpoint = Read("checkpoint") ?? state[sizeof(long)..];
        }

        return _checkpoint.Length > 0 ? _checkpoint : null;
    }

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        Count++;
        Applied++;
        Query(default, result);
        if (storing == Storing.AtEveryCommand)
        {
            Store(Count, _checkpoint);
        }
    }

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => Encoding.UTF8.GetBytes($"{Count}", result);

    public void Persist(LogIndex index, byte[] checkpoint)
    {
        if (storing != Storing.OneCallLate)
        {
            Store(Count, checkpoint);
        }
        else if (_late is var (count, earlier))
        {
            Store(count, earlier);
        }

        _late = (Count, checkpoint);
    }

    public ISnapshotSource Capture() => ByteSnapshot.Of(BitConverter.GetBytes(Count));

    public IDiskSnapshotSink BeginRestore() => new Sink(this);

    public void Dispose()
    {
        if (storing == Storing.AlsoAtDispose && _lock is not null)
        {
            Store(Count, _checkpoint);
        }

        _lock?.Dispose();
        _lock = null;
    }

    private void Store(long count, byte[] checkpoint)
    {
        _checkpoint = checkpoint;
        Replace("state", [.. BitConverter.GetBytes(count), .. storing == Storing.TwoFiles ? [] : checkpoint]);
        if (storing == Storing.TwoFiles)
        {
            Replace("checkpoint", checkpoint);
        }
    }

    private byte[]? Read(string name) =>
        File.Exists(Path.Combine(Folder, name)) ? File.ReadAllBytes(Path.Combine(Folder, name)) : null;

    private void Replace(string name, byte[] content)
    {
        File.WriteAllBytes(Path.Combine(Folder, "new"), content);
        File.Move(Path.Combine(Folder, "new"), Path.Combine(Folder, name), overwrite: true);
    }

    private sealed class Sink(FileCounter counter) : IDiskSnapshotSink
    {
        private readonly ArrayBufferWriter<byte> _state = new();

        public void Write(ReadOnlySpan<byte> bytes) => _state.Write(bytes);

        public void Verify() => BitConverter.ToInt64(_state.WrittenSpan);

        public void Commit(byte[] checkpoint)
        {
            counter.Count = BitConverter.ToInt64(_state.WrittenSpan);
            counter._late = null;
            counter.Store(counter.Count, checkpoint);
        }

        public void Dispose() { }
    }
}
