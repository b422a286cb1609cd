using System.Buffers;
using System.Buffers.Binary;
using RaftSim.Server;

namespace RaftSim.TestUtilities;

/// <summary>A state machine that adds numbers and returns the sum. It adds the given number, if any, and then throws.</summary>
internal sealed class SumMachine(long? failsAt = null) : IStateMachine
{
    private const int StateBytes = 1_000;

    private long _sum;
    private int _captures;

    /// <summary>The captured states that were not released yet.</summary>
    public int Captures => Volatile.Read(ref _captures);

    /// <summary>Whether the state machine takes no snapshots.</summary>
    public bool HasNoSnapshots { get; init; }

    /// <summary>Whether it fails with an exception that stops its server.</summary>
    public bool RunsOutOfMemory { get; init; }

    /// <summary>Whether releasing a captured state fails.</summary>
    public bool FailsToRelease { get; init; }

    public static ProposeRequest Add(long number)
    {
        byte[] payload = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(payload, number);
        return new ProposeRequest(payload);
    }

    public static long SumOf(ServerReply reply) => BinaryPrimitives.ReadInt64LittleEndian(
        reply is QueryReply query ? query.Result.Span : Assert.IsType<CommandReply>(reply).Result.Span);

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        long number = BinaryPrimitives.ReadInt64LittleEndian(entry.Payload.Span);
        _sum += number;
        if (number == failsAt)
        {
            string message = $"cannot add {number}";
            throw RunsOutOfMemory ? new InsufficientMemoryException(message) : new InvalidOperationException(message);
        }

        WriteSum(result);
    }

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result)
    {
        if (query.IsEmpty)
        {
            throw new InvalidOperationException("the query is empty");
        }

        WriteSum(result);
    }

    public ISnapshotSource? Capture()
    {
        if (HasNoSnapshots)
        {
            return null;
        }

        Interlocked.Increment(ref _captures);
        return new Source(this, _sum);
    }

    public ISnapshotSink BeginRestore() => HasNoSnapshots
        ? throw new NotSupportedException("restores nothing")
        : new Sink(this);

    private void WriteSum(IBufferWriter<byte> result)
    {
        BinaryPrimitives.WriteInt64LittleEndian(result.GetSpan(sizeof(long)), _sum);
        result.Advance(sizeof(long));
    }

    // The sum, followed by zeros, so that the snapshot has more than one chunk.
    private sealed class Source(SumMachine machine, long sum) : ISnapshotSource
    {
        private int _offset;

        public int Read(Span<byte> buffer)
        {
            byte[] state = new byte[StateBytes];
            BinaryPrimitives.WriteInt64LittleEndian(state, sum);
            int length = Math.Min(buffer.Length, StateBytes - _offset);
            state.AsSpan(_offset, length).CopyTo(buffer);
            _offset += length;
            return length;
        }

        public void Dispose()
        {
            Interlocked.Decrement(ref machine._captures);
            if (machine.FailsToRelease)
            {
                throw new InvalidOperationException("still in use");
            }
        }
    }

    private sealed class Sink(SumMachine machine) : ISnapshotSink
    {
        private readonly ArrayBufferWriter<byte> _state = new();

        public void Write(ReadOnlySpan<byte> bytes) => _state.Write(bytes);

        public void Commit()
        {
            Assert.Equal(StateBytes, _state.WrittenCount);
            machine._sum = BinaryPrimitives.ReadInt64LittleEndian(_state.WrittenSpan);
        }

        public void Dispose() { }
    }
}
