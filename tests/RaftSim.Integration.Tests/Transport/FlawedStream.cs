using static RaftSim.Integration.Tests.Transport.Flaw;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>One end of a stream of a <see cref="FlawedTransport"/>.</summary>
internal sealed class FlawedStream(Stream inner, FlawedHub hub, bool isOpener) : Stream
{
    /// <summary>Another stream, which gets the bytes that are written.</summary>
    public Stream? Sink { private get; init; }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => inner.Length;

    public override long Position { get => inner.Position; set => inner.Position = value; }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = await inner.ReadAsync(buffer, hub.Flaw == ReadIgnoresToken ? default : cancellationToken);

        // To its reader, a stream that the other side has not closed is one that does not end.
        bool staysOpen = hub.Flaw == StreamStaysOpen || hub.Flaw == (isOpener ? AcceptedStreamsSurvive : OpenedStreamsSurvive);
        await hub.HangIf(count == 0 && staysOpen);
        return hub.Flaw == DiscardsUnreadAtClose && hub.HasClosedStream ? 0 : count;
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        bool isLarge = buffer.Length > 100_000;
        ReadOnlyMemory<byte> bytes = hub.Flaw switch
        {
            LosesByte when isLarge => buffer[1..],
            SwapsBytes when isLarge => (byte[])[.. buffer.Span[8..], .. buffer.Span[..8]],
            OneDirection when !isOpener => default,
            _ => buffer,
        };
        await (Sink ?? inner).WriteAsync(bytes, hub.Flaw == WriteIgnoresToken ? default : cancellationToken);
    }

    public override void Flush() => inner.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        hub.HangIf(hub.Flaw == StreamDisposeHangs).Wait();
        hub.HasClosedStream = true;
        inner.Dispose();
        base.Dispose(disposing);
    }
}
