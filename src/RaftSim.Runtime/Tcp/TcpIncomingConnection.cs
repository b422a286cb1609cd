using System.Net.Sockets;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Runtime;

/// <summary>
/// A connection from another server: first the handshake, then messages until it ends. After the first message, control and
/// bulk connections get a dedicated thread for blocking reads. The event loop of their lane reads the other TCP connections,
/// and the thread pool reads WebSockets.
/// </summary>
internal sealed class TcpIncomingConnection
{
    private readonly TcpTransport _owner;
    private readonly TransportChannel _channel;
    private readonly TcpFrameMemory.Account _memory;
    private readonly TcpFrameReader _reader;
    private readonly TcpReadProgress _progress;
    private readonly WireDecoder _decoder = new();
    private volatile KeepAliveResponder? _keepAlives;
    private Lane _lane;
    private bool _hasDelivered;
    private bool _hasLoggedUnknown;
    private int _isRejected;
    private volatile bool _isStream;

    public TcpIncomingConnection(TcpTransport owner, TransportChannel channel, string remote, long number)
    {
        _owner = owner;
        _channel = channel;
        _memory = owner.FrameMemory.NewAccount(
            () => Reject(TcpRejection.Memory, "the buffer of its incomplete frame was needed for other connections"));
        _reader = new(_memory);
        _progress = new(owner.LaneContext.Time.GetTimestamp());
        Number = number;
        Remote = remote;
    }

    /// <summary>The remote address, human-readable.</summary>
    public string Remote { get; }

    /// <summary>The number of the connection, in the order in which the transport accepted them.</summary>
    public long Number { get; }

    /// <summary>
    /// Whether the connection has delivered a complete frame, which proves that it belongs to a server.
    /// </summary>
    public bool IsEstablished => _isStream || _progress.HasFrame;

    /// <summary>
    /// The time when a frame was last observed, as a timestamp of the transport's clock. The traffic of streams is not visible
    /// here, so they always count as active.
    /// </summary>
    public long LastActive => _isStream ? long.MaxValue : _progress.LastActive;

    /// <summary>Whether the transport has rejected and closed the connection.</summary>
    public bool IsRejected => Volatile.Read(ref _isRejected) == 1;

    /// <summary>Serves the connection until it ends; never throws.</summary>
    public async Task ServeAsync()
    {
        try
        {
            if (await EstablishAsync().ConfigureAwait(false) is not { } lane)
            {
                await ServeStreamAsync().ConfigureAwait(false);
                return;
            }

            if (_channel is TcpChannel tcp)
            {
                tcp.Loop = _owner.ReaderOf(lane);
                await tcp.Loop.SwitchTo();
            }

            await ReadAsync().ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            Reject(TcpRejection.Timeout, "it sent no data");
        }
        catch (TcpHandshakeException failure) when (failure.MayBeHarmless)
        {
            TcpTransport.Log.Gone(_owner.Logger, Remote, failure.Message);
        }
        catch (TcpHandshakeException failure)
        {
            Reject(failure.Cause, failure.Message);
        }
        catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
        {
            // The peer has disconnected. It will reconnect when it has something to send.
            TcpTransport.Log.Gone(_owner.Logger, Remote, failure.Message);
        }
        catch (Exception failure)
        {
            TcpTransport.Log.ReceiverFailed(_owner.Logger, Remote, failure);
        }
        finally
        {
            Close();
            _memory.Release();
        }
    }

    /// <summary>Closes the connection.</summary>
    public void Close() => _channel.Close();

    /// <summary>Closes the connection and logs the reason, unless it was already rejected.</summary>
    public void Reject(TcpRejection cause, string reason)
    {
        if (Interlocked.Exchange(ref _isRejected, 1) == 0)
        {
            if (!_owner.Closing.IsCancellationRequested)
            {
                _owner.Rejections.Add(cause, Remote, reason);
            }

            Close();
        }
    }

    /// <summary>
    /// Closes the connection if its first frame, or the remainder of a frame, has timed out. Must not be called concurrently.
    /// </summary>
    public void CheckTimeout()
    {
        TimeSpan limit = _owner.Options.FrameTimeout;
        if (!_isStream && _progress.PollTimeout(_owner.LaneContext.Time, limit))
        {
            Reject(TcpRejection.Timeout, IsEstablished
                ? $"the rest of a frame did not arrive within {limit.TotalSeconds:0.###} s"
                : $"no message arrived within {limit.TotalSeconds:0.###} s");
        }
    }

    /// <summary>Closes the connection if it is dead. Called every <see cref="KeepAliveTimeout.Interval"/>.</summary>
    public void CheckKeepAlive()
    {
        if (_keepAlives?.Timeout is { } timeout && timeout.Tick())
        {
            TcpTransport.Log.Gone(_owner.Logger, Remote, timeout.Reason);
            Close();
        }
    }

    // The connection counts toward the connection limit until the new owner disposes the stream.
    private async Task ServeStreamAsync()
    {
        _isStream = true;
        (_channel as TcpChannel)?.Loop = null;
        TaskCompletionSource disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Stream stream = _owner.ToStream(_channel, () => disposed.TrySetResult());

        // The new owner's code must not run on the acceptor's thread.
        if (await Task.Run(() => _owner.TryDeliverStream(stream), CancellationToken.None).ConfigureAwait(false))
        {
            await disposed.Task.WaitAsync(_owner.Closing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // Returns null for a stream.
    private async Task<Lane?> EstablishAsync()
    {
        if (_channel is TcpChannel tcp)
        {
            TcpSockets.Configure(tcp.Socket, _owner.Options.WriteTimeout);
        }

        Lane? lane = await HandshakeAsync().ConfigureAwait(false);
        _lane = lane ?? default;
        _keepAlives = lane is null ? null : new(_channel, _owner.Options, _owner.LaneContext.Listening);
        return lane;
    }

    private async Task<Lane?> HandshakeAsync()
    {
        using CancellationTokenSource timeout = new(_owner.Options.ConnectTimeout, _owner.LaneContext.Time);
        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, _owner.Closing);
        TlsCertificates? certificates = _owner.Certificates;
        if (_channel is TcpChannel tcp && await tcp.BeginsWithTlsAsync(linked.Token).ConfigureAwait(false))
        {
            await tcp.AcceptTlsAsync(
                certificates ?? throw new TcpHandshakeException(
                    "the other side is not a RaftSim server, or uses TLS, for which this server has no certificate"),
                linked.Token).ConfigureAwait(false);
        }

        if (_channel is WebSocketChannel webSocket)
        {
            await webSocket.AuthenticateAsync(linked.Token).ConfigureAwait(false);
        }

        bool needsTls = certificates is { Options.RpcUpgradeMode: false };
        TrialIdentity? identity = _owner.FindIdentity?.Invoke();
        return await TcpHandshake.AcceptAsync(_channel, _owner.AcceptsStreams, needsTls, identity, linked.Token)
            .ConfigureAwait(false);
    }

    private async Task ReadOnThreadAsync(TcpChannel tcp)
    {
        TaskCompletionSource ended = new();
        Thread thread = new(OutOfMemoryExit.Guard(() => Read(tcp, ended)))
        {
            IsBackground = true,
            Name = $"raft:{_owner.BoundEndPoint.Port} {(_lane == Lane.Bulk ? "rb" : "rc")}",
        };
        thread.Start();
        await tcp.Loop!.WhenEndedAsync(ended.Task).ConfigureAwait(false);
        thread.Join();
        _owner.ReturnReaderThread();
        await ended.Task.ConfigureAwait(false);
    }

    private void Read(TcpChannel tcp, TaskCompletionSource ended)
    {
        try
        {
            while (true)
            {
                _progress.OnWaiting(_reader.IsInFrame);
                int count = tcp.Receive(_reader.ReceiveBuffer);
                if (count == 0 || !TryConsume(count))
                {
                    break;
                }
            }

            ended.SetResult();
        }
        catch (Exception failure)
        {
            ended.SetException(failure);
        }
    }

    private async Task ReadAsync()
    {
        while (true)
        {
            _progress.OnWaiting(_reader.IsInFrame);
            int count = await _channel.ReceiveAsync(_reader.ReceiveBuffer).ConfigureAwait(false);
            if (count == 0 || !TryConsume(count))
            {
                return;
            }

            // Reader threads are scarce, so unknown clients must not get one.
            if (IsEstablished && _lane != Lane.Datagram && _channel is TcpChannel tcp && _owner.TryRentReaderThread())
            {
                await ReadOnThreadAsync(tcp).ConfigureAwait(false);
                return;
            }
        }
    }

    // Returns false when the rest of the stream cannot be trusted.
    private bool TryConsume(int count)
    {
        _progress.OnBytesReceived(count);
        _reader.Advance(count);
        bool isIntact = TryDeliver();
        _owner.Delivered?.Invoke();
        _keepAlives?.OnBytesReceived();
        return isIntact;
    }

    private bool TryDeliver()
    {
        while (_reader.TryTake(out byte[]? body))
        {
            if (_owner.Closing.IsCancellationRequested)
            {
                return false;
            }

            _memory.IsEstablished = true;
            if (body.Length == 0)
            {
                _progress.OnKeepAliveReceived();
                continue;
            }

            _progress.OnFrameReceived();
            if (_decoder.TryDecode(body, out Envelope envelope, out string error))
            {
                if (!_hasDelivered)
                {
                    _hasDelivered = true;
                    _owner.EndBackoff(envelope.FromAddress);
                }

                _owner.Receive(envelope);
            }
            else if (!_hasLoggedUnknown)
            {
                // The message is intact but of an unknown kind. It comes from a newer server, which may send thousands
                // of them.
                _hasLoggedUnknown = true;
                _owner.Rejections.Add(TcpRejection.Message, Remote, error);
            }
        }

        if (_reader.Error is { } failure)
        {
            Reject(TcpRejection.Frame, failure);
            return false;
        }

        return true;
    }
}
