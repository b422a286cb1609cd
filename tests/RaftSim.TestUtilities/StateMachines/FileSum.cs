using System.Buffers;
using System.Collections.Concurrent;
using RaftSim.Server;

namespace RaftSim.TestUtilities;

/// <summary>
/// A <see cref="SumMachine"/> on disk, with the same snapshots. Its file has the sum, then the checkpoint. It requests a wake-up
/// while the sum is negative, and then makes it positive.
/// </summary>
internal sealed class FileSum : IDiskStateMachine
{
    public const string FileName = "sum";
    public const int StateBytes = 1_000;

    private string _path = "";
    private long _sum;

    /// <summary>The indexes of the commands that this instance has applied.</summary>
    public ConcurrentQueue<LogIndex> Applied { get; } = new();

    /// <summary>The indexes that it was requested to persist.</summary>
    public ConcurrentQueue<LogIndex> Persisted { get; } = new();

    public ConcurrentQueue<(LogIndex Index, RestoreReason Reason)> Restores { get; } = new();

    public int Captures { get; private set; }

    public bool IsDisposed { get; private set; }

    /// <summary>Whether it only pretends to persist, and reports that through <see cref="DurableIndex"/>.</summary>
    public bool Lags { get; set; }

    /// <summary>Whether it fails instead of changing its file.</summary>
    public bool Fails { get; set; }

    /// <summary>Called when a restore begins.</summary>
    public Action Restoring { get; set; } = static () => { };

    /// <summary>Called when it is captured.</summary>
    public Action Capturing { get; set; } = static () => { };

    public LogIndex? DurableIndex => Lags ? LogIndex.Zero : null;

    public string SnapshotName => nameof(SumMachine);

    public TimeSpan? WakeAt => _sum < 0 ? TimeSpan.FromMilliseconds(-_sum) : null;

    public byte[]? Open(string folder)
    {
        _path = Path.Combine(folder, FileName);
        if (!File.Exists(_path))
        {
            return null;
        }

        byte[] stored = File.ReadAllBytes(_path);
        _sum = BitConverter.ToInt64(stored);
        return stored[sizeof(long)..];
    }

    public void Persist(LogIndex index, byte[] checkpoint)
    {
        if (!Lags)
        {
            Store(checkpoint);
        }

        Persisted.Enqueue(index);
    }

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        _sum += BitConverter.ToInt64(entry.Payload.Span);
        Applied.Enqueue(entry.Index);
        Query(default, result);
    }

    public void Wake(in AppliedEntry entry) => _sum = -_sum;

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => result.Write(BitConverter.GetBytes(_sum));

    public ISnapshotSource Capture()
    {
        Captures++;
        Capturing();
        return ByteSnapshot.Of((byte[])[.. BitConverter.GetBytes(_sum), .. new byte[StateBytes - sizeof(long)]]);
    }

    public IDiskSnapshotSink BeginRestore()
    {
        Restoring();
        return new Sink(this);
    }

    public void Restored(LogIndex index, RestoreReason reason) => Restores.Enqueue((index, reason));

    public void Dispose() => IsDisposed = true;

    private void Store(byte[] checkpoint)
    {
        if (Fails)
        {
            throw new IOException("no space");
        }

        File.WriteAllBytes(_path + ".new", [.. BitConverter.GetBytes(_sum), .. checkpoint]);
        File.Move(_path + ".new", _path, overwrite: true);
    }

    private sealed class Sink(FileSum machine) : IDiskSnapshotSink
    {
        private readonly ArrayBufferWriter<byte> _state = new();

        public void Write(ReadOnlySpan<byte> bytes) => _state.Write(bytes);

        public void Commit(byte[] checkpoint)
        {
            machine._sum = BitConverter.ToInt64(_state.WrittenSpan);
            machine.Store(checkpoint);
        }

        public void Dispose() { }
    }
}
