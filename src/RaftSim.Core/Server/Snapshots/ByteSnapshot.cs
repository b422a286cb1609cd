using System.Buffers;

namespace RaftSim.Server;

/// <summary>
/// Snapshots for an <see cref="IStateMachine"/> whose state is small enough to be copied into one array between two commands.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ByteSnapshot
{
    /// <summary>For <see cref="IStateMachine.Capture"/>: the whole state, which must not change any more.</summary>
    public static ISnapshotSource Of(ReadOnlyMemory<byte> state) => new Source(state);

    /// <summary>For <see cref="IStateMachine.BeginRestore"/>: buffers a snapshot, then replaces the current state.</summary>
    /// <typeparam name="TState">The type of the state.</typeparam>
    /// <param name="read">
    /// Deserializes a new state, without side effects. An exception rejects an operator's archive; see
    /// <see cref="ISnapshotSink.Verify"/>.
    /// </param>
    /// <param name="replace">Replaces the current state with the new one.</param>
    public static ISnapshotSink Into<TState>(Func<ReadOnlyMemory<byte>, TState> read, Action<TState> replace)
    {
        ArgumentNullException.ThrowIfNull(read);
        ArgumentNullException.ThrowIfNull(replace);
        return new Sink<TState>(read, replace);
    }

    private sealed class Source(ReadOnlyMemory<byte> state) : ISnapshotSource
    {
        private ReadOnlyMemory<byte> _remaining = state;

        public int Read(Span<byte> buffer)
        {
            int length = Math.Min(buffer.Length, _remaining.Length);
            _remaining.Span[..length].CopyTo(buffer);
            _remaining = _remaining[length..];
            return length;
        }

        public void Dispose() { }
    }

    private sealed class Sink<TState>(Func<ReadOnlyMemory<byte>, TState> read, Action<TState> replace) : ISelfVerifyingSink
    {
        private readonly ArrayBufferWriter<byte> _state = new();

        public void Write(ReadOnlySpan<byte> bytes) => _state.Write(bytes);

        public void Verify() => read(_state.WrittenMemory);

        public void Commit() => replace(read(_state.WrittenMemory));

        public void Dispose() { }
    }
}
