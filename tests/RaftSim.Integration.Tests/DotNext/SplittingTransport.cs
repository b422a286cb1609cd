using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Returns how many bytes a read may return, if so many bytes of its request or response have been read.</summary>
internal delegate int ReadLimit(int offset);

/// <summary>A transport whose streams return their bytes in short reads.</summary>
internal sealed class SplittingTransport(IStreamTransport inner, ReadLimit limit) : IStreamTransport
{
    public bool TrySend(in Envelope envelope) => inner.TrySend(envelope);

    public void TakeStreams(Action<Stream>? opened) =>
        inner.TakeStreams(opened is null ? null : stream => opened(new SplittingStream(stream, limit)));

    public async Task<Stream> OpenStreamAsync(ServerAddress address, CancellationToken cancellationToken = default) =>
        new SplittingStream(await inner.OpenStreamAsync(address, cancellationToken), limit);

    private sealed class SplittingStream(Stream inner, ReadLimit limit) : AsyncByteStream
    {
        private int _offset;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            // The test may change the limit while a server waits for the next request.
            _ = await inner.ReadAsync(Memory<byte>.Empty, cancellationToken);
            int count = await inner.ReadAsync(buffer[..Math.Min(buffer.Length, limit(_offset))], cancellationToken);
            _offset += count;
            return count;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            _offset = 0;
            return inner.WriteAsync(buffer, cancellationToken);
        }

        protected override void Dispose(bool disposing)
        {
            inner.Dispose();
            base.Dispose(disposing);
        }
    }
}
