namespace RaftSim.Server;

/// <summary>
/// Snapshots for an <see cref="IStateMachine"/> whose state is small enough to be copied into one array between two commands.
/// </summary>
internal static class ByteSnapshot
{
    /// <summary>For <see cref="IStateMachine.Capture"/>: the whole state, which must not change any more.</summary>
    public static ISnapshotSource Of(ReadOnlyMemory<byte> state) => new Source(state);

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
}
