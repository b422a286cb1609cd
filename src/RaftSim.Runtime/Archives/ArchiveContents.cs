using System.Buffers;
using System.Buffers.Binary;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>The sizes of the parts of an archived state.</summary>
/// <param name="ClusterBytes">Bytes of the cluster metadata: autopilot settings and membership.</param>
/// <param name="Sessions">The number of open client sessions.</param>
/// <param name="SessionBytes">Bytes of the client sessions.</param>
/// <param name="MachineBytes">Bytes of the user's state machine.</param>
internal readonly record struct ArchiveContents(long ClusterBytes, int Sessions, long SessionBytes, long MachineBytes)
{
    /// <summary>The number of idempotency keys.</summary>
    public int Keys { get; init; }

    /// <summary>Bytes of the idempotency keys.</summary>
    public long KeyBytes { get; init; }
}

/// <summary>
/// Validates a <c>state.bin</c> by restoring it as a server would, into a state machine that accepts any bytes.
/// </summary>
internal sealed class StateValidator : IDisposable
{
    // The header, and the length of the cluster metadata.
    private readonly byte[] _prefix = new byte[ArchiveFormat.HeaderBytes + sizeof(int)];
    private readonly ByteCounter _counter = new();
    private readonly SessionMachine _machine;
    private readonly ReplicatedStateSink _restore;
    private InvariantException? _error;

    public StateValidator()
    {
        _machine = new SessionMachine(_counter);
        _restore = new ReplicatedState().BeginRestore(_machine, isArchive: true);
    }

    /// <summary>The number of bytes so far.</summary>
    public long Length { get; private set; }

    /// <summary>The number of tokens and policies so far.</summary>
    public int Records => _restore.Manifest?.Records.Count ?? 0;

    /// <summary>The first <see cref="ArchiveFormat.HeaderBytes"/>; empty if there are fewer.</summary>
    public ReadOnlySpan<byte> Header => _prefix.AsSpan(0, Length < ArchiveFormat.HeaderBytes ? 0 : ArchiveFormat.HeaderBytes);

    /// <summary>
    /// Consumes the next bytes. Errors are deferred to <see cref="Complete"/>, because a checksum mismatch may explain them
    /// better.
    /// </summary>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        if (Length < _prefix.Length)
        {
            int prefixBytes = (int)Math.Min(bytes.Length, _prefix.Length - Length);
            bytes[..prefixBytes].CopyTo(_prefix.AsSpan((int)Length));
        }

        int headerBytes = (int)Math.Clamp(ArchiveFormat.HeaderBytes - Length, 0, bytes.Length);
        Length += bytes.Length;
        try
        {
            if (_error is null)
            {
                _restore.Write(bytes[headerBytes..]);
            }
        }
        catch (InvariantException e)
        {
            _error = e;
        }
    }

    /// <summary>Returns the sizes of the parts. Throws <see cref="InvalidDataException"/> if the state cannot be read.</summary>
    public ArchiveContents Complete()
    {
        if (Length < _prefix.Length)
        {
            throw new InvalidDataException("the saved state is empty");
        }

        if ((_error ?? TryCommit()) is { } error)
        {
            throw new InvalidDataException(error.Message, error);
        }

        long clusterBytes = sizeof(int) + BinaryPrimitives.ReadInt32LittleEndian(_prefix.AsSpan(ArchiveFormat.HeaderBytes));
        long sessionBytes = Length - ArchiveFormat.HeaderBytes - clusterBytes - _machine.KeyBytes - _counter.Bytes;
        return new ArchiveContents(clusterBytes, _machine.SessionCount, sessionBytes, _counter.Bytes)
        {
            Keys = _machine.KeyCount,
            KeyBytes = _machine.KeyBytes,
        };
    }

    public void Dispose()
    {
        _restore.Dispose();
        _counter.Dispose();
    }

    private InvariantException? TryCommit()
    {
        try
        {
            _restore.Commit();
            return null;
        }
        catch (InvariantException e)
        {
            return e;
        }
    }

    private sealed class ByteCounter : IStateMachine, ISnapshotSink
    {
        public long Bytes { get; private set; }

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) { }

        public ISnapshotSink BeginRestore() => this;

        public void Write(ReadOnlySpan<byte> bytes) => Bytes += bytes.Length;

        public void Commit() { }

        public void Dispose() { }
    }
}
