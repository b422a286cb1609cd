using System.Diagnostics;
using System.Net.Sockets;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// The send queue and the connection of one lane to one address. It connects lazily, only when there is something to send, and
/// after a failure only once the backoff has elapsed. So a server to which nothing is sent gets no connection. Thread-safe.
/// </summary>
internal sealed partial class TcpPeerLane
{
    private readonly Lock _gate = new();
    private readonly TcpTransport _owner;
    private readonly TcpPeer _peer;
    private readonly Lane _lane;
    private readonly Prng _prng;
    private readonly CancellationTokenSource _closing;

    // Guarded by _gate.
    private TcpFrameBuffer _pending = new();
    private TransportChannel? _channel;
    private bool _isConnecting;
    private bool _isClosed;
    private int _failures;
    private long _failedAt;
    private TimeSpan _backoff;
    private long _connectedAt;

    // Whether the latest connection has carried a message, and whether the peer has acknowledged anything on it.
    private bool _hasSent;
    private volatile bool _isAcknowledged;
    private long _usedAt;
    private Task _connecting = Task.CompletedTask;
    private Task _watching = Task.CompletedTask;

    // While this is set, _sending belongs to the sender's thread, or to a pending asynchronous send.
    private bool _isScheduled;
    private Task _pendingWrite = Task.CompletedTask;
    private TcpFrameBuffer _sending = new();

    public TcpPeerLane(TcpTransport owner, TcpPeer peer, Lane lane)
    {
        _owner = owner;
        _peer = peer;
        _lane = lane;
        _keepAliveTimeout = new(owner.Options.WriteTimeout, owner.LaneContext.Listening);
        _prng = owner.NewPrng();
        _closing = CancellationTokenSource.CreateLinkedTokenSource(owner.Closing);
        _usedAt = owner.Time.GetTimestamp();
    }

    /// <summary>The lane.</summary>
    public Lane Lane => _lane;

    /// <summary>The time when something was last queued, as a timestamp of the transport's clock.</summary>
    public long UsedAt => Volatile.Read(ref _usedAt);

    /// <summary>The number of queued messages. It is read without the lock, so it may be slightly stale.</summary>
    public int Depth => Volatile.Read(ref _pending).Frames;

    /// <summary>The number of queued bytes. It is read without the lock, so it may be slightly stale.</summary>
    public int Bytes => Volatile.Read(ref _pending).Length;

    /// <summary>Whether the lane has a connection. It is read without the lock, so it may be slightly stale.</summary>
    public bool IsConnected => Volatile.Read(ref _channel) is not null;

    /// <summary>The address of the connection; <see langword="null"/> without one.</summary>
    public System.Net.IPAddress? ConnectedTo => Volatile.Read(ref _channel)?.DialedAddress;

    /// <summary>Closes the connection, if any. The next message reconnects.</summary>
    public void Disconnect(string reason)
    {
        if (Volatile.Read(ref _channel) is { } channel)
        {
            Drop(channel, reason);
        }
    }

    /// <summary>Queues a message; false when it will not be sent. Never blocks, never throws.</summary>
    public bool TrySend(in Envelope envelope)
    {
        lock (_gate)
        {
            if (!MayQueue() || !TryQueue(envelope))
            {
                return false;
            }

            _usedAt = _owner.Time.GetTimestamp();
            if (_channel is null)
            {
                if (!_isConnecting)
                {
                    _isConnecting = true;
                    _connecting = _owner.LaneContext.RunAsync(ConnectAsync);
                }

                return true;
            }

            if (_isScheduled)
            {
                return true;
            }

            _isScheduled = true;
        }

        _owner.Schedule(this);
        return true;
    }

    /// <summary>Lets the next message connect at once. If that fails, the backoff continues to grow.</summary>
    public void EndBackoff()
    {
        lock (_gate)
        {
            _backoff = TimeSpan.Zero;
        }
    }

    /// <summary>Whether nothing has been sent for a while.</summary>
    public bool IsIdle(TimeSpan timeout)
    {
        lock (_gate)
        {
            return !_isConnecting && !_isScheduled && _owner.Time.GetElapsedTime(_usedAt) >= timeout;
        }
    }

    /// <summary>Sends the queued messages. Called on the sender's thread after the lane was scheduled.</summary>
    public void Flush()
    {
        TransportChannel? channel = TakePending();
        if (channel is null)
        {
            return;
        }

        _sending.WriteChecksums();
        ValueTask write = channel.WriteFramesAsync(_sending.Written);
        if (write.IsCompletedSuccessfully)
        {
            OnSent();
        }
        else
        {
            _pendingWrite = CompleteWriteAsync(channel, write);
        }
    }

    /// <summary>Closes the connection permanently. Completes when all its work has ended.</summary>
    public async Task CloseAsync()
    {
        TransportChannel? channel;
        lock (_gate)
        {
            if (_isClosed)
            {
                return;
            }

            _isClosed = true;
            channel = _channel;
            _channel = null;
            _pending.Clear();
        }

        channel?.Close();
        await _closing.CancelAsync().ConfigureAwait(false);
        await _connecting.ConfigureAwait(false);
        await _watching.ConfigureAwait(false);
        await _pendingWrite.ConfigureAwait(false);
        _closing.Dispose();
    }

    private bool MayQueue()
    {
        if (_isClosed)
        {
            return false;
        }

        bool isConnected = _channel is not null;
        if (!isConnected && !_isConnecting)
        {
            return _backoff == TimeSpan.Zero || _owner.Time.GetElapsedTime(_failedAt) >= _backoff;
        }

        int messagesMax = isConnected ? _owner.Options.QueueMessagesMax : _owner.Options.ConnectingMessagesMax;
        return _pending.Frames < messagesMax && _pending.Length < _owner.Options.QueueBytesMax;
    }

    private bool TryQueue(in Envelope envelope)
    {
        try
        {
            _pending.Append(envelope);
            return true;
        }
        catch (ArgumentException fault)
        {
            TcpTransport.Log.Unwritable(_owner.Logger, _peer.Name, fault.Message);
            return false;
        }
    }

    // Moves the queued messages to the buffer that is sent. Returns null when there is nothing to send, and the lane is then no
    // longer scheduled.
    private TransportChannel? TakePending()
    {
        lock (_gate)
        {
            if (_channel is null || _pending.Length == 0)
            {
                _isScheduled = false;
                return null;
            }

            _hasSent |= _pending.Frames > 0;
            (_pending, _sending) = (_sending, _pending);
            return _channel;
        }
    }

    private async Task CompleteWriteAsync(TransportChannel channel, ValueTask write)
    {
        if (_owner.LaneContext.Loop is { } loop)
        {
            await loop.SwitchTo();
        }

        try
        {
            await write.ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException or OperationCanceledException)
        {
            Drop(channel, fault.Message);
        }

        OnSent();
    }

    private void OnSent()
    {
        _sending.Clear();
        lock (_gate)
        {
            if (_channel is null || _pending.Length == 0)
            {
                _isScheduled = false;
                return;
            }
        }

        // The lane goes to the end of the queue, so that the lanes of all servers are served round-robin.
        _owner.SenderOf(_lane).Schedule(this);
    }

    // Closes a connection and discards its queued messages, because Raft resends from its own state after a disconnect.
    private void Drop(TransportChannel channel, string reason)
    {
        lock (_gate)
        {
            if (_channel != channel)
            {
                return;
            }

            _channel = null;
            _pending.Clear();
            bool wasStable = _owner.Time.GetElapsedTime(_connectedAt) >= _owner.Options.BackoffMax;

            // A proxy may reload again and again. A backoff that grew with that would outlast an election timeout.
            if (_isAcknowledged)
            {
                _failures = 0;
            }

            StartBackoff(wasStable ? 0 : _failures + 1);
        }

        channel.Close();
        TcpTransport.Log.Broken(_owner.Logger, _peer.Name, _lane, reason);
    }

    private void StartBackoff(int failures)
    {
        _failures = failures;
        _failedAt = _owner.Time.GetTimestamp();
        _backoff = TimeSpan.Zero;
        if (failures > 0)
        {
            int doublings = Math.Min(failures - 1, 20);
            long ceiling = Math.Min(_owner.Options.BackoffMax.Ticks, _owner.Options.BackoffMin.Ticks << doublings);
            long jitter = (long)_prng.Below((ulong)(ceiling / 2) + 1);
            _backoff = new(ceiling - jitter);
        }

        Debug.Assert(_backoff <= _owner.Options.BackoffMax, "a backoff must be bounded");
    }
}
