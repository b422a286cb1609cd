using RaftSim.Raft;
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
    private readonly Action _signal;
    private TaskCompletionSource? _changed;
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
        _signal = Signal;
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
        while (!_isConnected)
        {
            await WaitAsync(token).ConfigureAwait(false);
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ThrowIfUnusable(cancellationToken);
        while (_received.Count == 0 && !_hasEnded)
        {
            await WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        if (!_received.TryPeek(out Segment? segment))
        {
            return 0;
        }

        int count = Math.Min(buffer.Length, segment.Bytes.Length);
        segment.Bytes[..count].CopyTo(buffer);
        segment.Bytes = segment.Bytes[count..];
        if (segment.Bytes.IsEmpty && _received.Dequeue().EndsMessage)
        {
            Process.Defer(() => PublishReceived(segment));
        }

        return count;
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ThrowIfUnusable(cancellationToken);
        while (!buffer.IsEmpty)
        {
            if (_unacknowledged == _window)
            {
                await WaitAsync(cancellationToken).ConfigureAwait(false);
                continue;
            }

            byte[] bytes = buffer[..Math.Min(buffer.Length, _window - _unacknowledged)].ToArray();
            buffer = buffer[bytes.Length..];
            _unacknowledged += bytes.Length;
            Process.Defer(() => _sender.Send(bytes, IsClient ? Decoder.AddRequest(bytes) : Decoder.AddResponse(bytes)));
        }
    }

    public override ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>Completes the connection of a client, as this new end of its server.</summary>
    public void Accept(SimStream client)
    {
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

        if (_changed is not null)
        {
            Process.Run(_signal);
        }
    }

    /// <summary>Frees the window of bytes that have arrived.</summary>
    public void Acknowledge(int bytes)
    {
        if (_unacknowledged == _window)
        {
            Process.Post(_signal);
        }

        _unacknowledged -= bytes;
    }

    /// <summary>Makes all reads and writes fail.</summary>
    public void Reset()
    {
        _isReset = true;
        Process.Post(_signal);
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
        segment.RecordOutcome?.Invoke(true);
        world.Network.RecordRead();
        world.Tracer.LogMessage(Sockets.Server, Other, segment.Message);
        world.ListenersTo(Sockets.Server.Number).Received?.Invoke(Sockets.Server.Number, segment.Message);
    }

    private void ThrowIfUnusable(CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        if (_isReset)
        {
            throw new IOException("the connection was reset");
        }
    }

    private async ValueTask WaitAsync(CancellationToken token)
    {
        _changed ??= new();
        await _changed.Task.WaitAsync(token).ConfigureAwait(false);
        ThrowIfUnusable(token);
    }

    private void Signal()
    {
        TaskCompletionSource? changed = _changed;
        _changed = null;
        changed?.SetResult();
    }

    private static class StreamKey
    {
        public const ushort HasSmallWindow = 1;
        public const ushort Splits = 2;
    }
}
