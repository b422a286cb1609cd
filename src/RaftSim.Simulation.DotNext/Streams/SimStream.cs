using RaftSim.Runtime;

namespace RaftSim.Simulation.DotNext;

/// <summary>One end of a connection that behaves like TCP. Its <see cref="SegmentSender"/> carries what it writes.</summary>
/// <remarks>
/// The engine calls the methods of <see cref="Stream"/>, and may catch any exception. So the network and the checkers learn of
/// a read or a write only when the work item has returned.
/// </remarks>
internal sealed class SimStream : AsyncByteStream
{
    private readonly SegmentSender _sender;
    private readonly Queue<Segment> _received = new();
    private readonly int _window;
    private readonly SocketOperation _read;
    private readonly SocketOperation _write;
    private Memory<byte> _buffer;
    private int _unacknowledged;
    private bool _isConnected;
    private bool _hasEnded;
    private bool _isReset;
    private bool _isDisposed;

    public SimStream(SimSockets sockets, int other, RpcDecoder decoder, bool isClient)
    {
        Sockets = sockets;
        Other = other;
        Decoder = decoder;
        IsClient = isClient;
        Draw draw = Process.NextDraw();
        _window = draw.PerMille(StreamKey.HasSmallWindow, 250) ? 4 << 10 : 64 << 10;
        _sender = new(this, splitsPerMille: draw.PerMille(StreamKey.Splits, 200) ? 200 : 0);
        _read = new(Process, FindError, TryRead);
        _write = new(Process, FindError, () => _isConnected && _unacknowledged < _window ? _window - _unacknowledged : null);
    }

    public SimSockets Sockets { get; }

    /// <summary>The number of the server at the other end.</summary>
    public int Other { get; }

    /// <summary>The decoder of this connection, which both ends share.</summary>
    public RpcDecoder Decoder { get; }

    public bool IsClient { get; }

    /// <summary>The other end, once it exists.</summary>
    public SimStream? Peer { get; set; }

    /// <summary>Whether bytes that arrive can still be read.</summary>
    public bool IsOpen => !_isDisposed && !_isReset;

    private SimProcess Process => Sockets.Process;

    public async Task ConnectAsync(CancellationToken token)
    {
        Process.Defer(() => _sender.Send(SegmentKind.Connect));
        await _write.Start(token).ConfigureAwait(false);
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _buffer = buffer;
        return _read.Start(cancellationToken);
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!buffer.IsEmpty)
        {
            int free = await _write.Start(cancellationToken).ConfigureAwait(false);
            byte[] bytes = buffer[..Math.Min(buffer.Length, free)].ToArray();
            buffer = buffer[bytes.Length..];
            _unacknowledged += bytes.Length;
            Process.Defer(() => _sender.Send(bytes, IsClient ? Decoder.AddRequest(bytes) : Decoder.AddResponse(bytes)));
        }
    }

    /// <summary>Completes the connection of a client, as this new end of its server.</summary>
    public void Accept(SimStream client)
    {
        _isConnected = true;
        Peer = client;
        client.Peer = this;
        _sender.Send(SegmentKind.Accept);
    }

    /// <summary>Takes a segment from the other end.</summary>
    public void Receive(Segment segment)
    {
        _isConnected |= segment.Kind == SegmentKind.Accept;
        _hasEnded |= segment.Kind == SegmentKind.Close;
        _isReset |= segment.Kind == SegmentKind.Reset;
        if (segment.Kind == SegmentKind.Data)
        {
            _received.Enqueue(segment);
        }

        _read.Retry();
        _write.Retry();
    }

    /// <summary>Frees the window of bytes that have arrived.</summary>
    public void Acknowledge(int bytes)
    {
        _unacknowledged -= bytes;
        _write.RetrySoon();
    }

    /// <summary>Makes all reads and writes fail.</summary>
    public void Reset()
    {
        _isReset = true;
        _read.RetrySoon();
        _write.RetrySoon();
    }

    /// <summary>Closes the connection from outside the engine, whose reads and writes then fail.</summary>
    public void Abort()
    {
        Reset();
        _sender.Send(SegmentKind.Close);
    }

    protected override void Dispose(bool disposing)
    {
        if (IsOpen)
        {
            Process.Defer(Abort);
        }

        _isDisposed = true;
        Sockets.Forget(this);
        base.Dispose(disposing);
    }

    private void PublishReceived(Segment segment)
    {
        World world = Sockets.World;
        SimServer server = Sockets.Server;
        segment.RecordOutcome?.Invoke(server.IsUp);
        if (server.IsUp)
        {
            world.Network.RecordRead();
            world.Tracer.LogMessage(server, Other, segment.Message);
            world.Listeners.EngineReceived?.Invoke(server, segment.Message);
            world.ListenersTo(server.Number).Received?.Invoke(server.Number, segment.Message);
        }
    }

    private Exception? FindError() => (_isDisposed, _isReset) switch
    {
        (true, _) => new ObjectDisposedException(nameof(SimStream)),
        (_, true) => new IOException("the connection was reset"),
        _ => null,
    };

    private int? TryRead()
    {
        if (!_received.TryPeek(out Segment? segment))
        {
            return _hasEnded ? 0 : null;
        }

        int count = Math.Min(_buffer.Length, segment.Bytes.Length);
        segment.Bytes[..count].CopyTo(_buffer);
        segment.Bytes = segment.Bytes[count..];
        if (segment.Bytes.IsEmpty && _received.Dequeue().EndsMessage)
        {
            Process.Defer(() => PublishReceived(segment));
        }

        return count;
    }

    private static class StreamKey
    {
        public const ushort HasSmallWindow = 1;
        public const ushort Splits = 2;
    }
}
