using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>Opens connections and detects when they close.</summary>
internal sealed partial class TcpPeerLane
{
    private const int ReceiveBytes = 16;

    private async Task ConnectAsync()
    {
        try
        {
            TransportChannel channel = await _peer.Dialer
                .ConnectAsync(TcpHandshake.NameOf(_lane), _owner.LaneContext, _closing.Token).ConfigureAwait(false);
            OnConnected(channel);
        }
        catch (Exception fault)
        {
            // Whatever the error is, the lane must not stay "connecting" forever.
            OnConnectFailed(fault.Message);
            if (fault.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
            {
                _owner.Refused?.Invoke(_peer.Name);
            }
        }
    }

    private void OnConnected(TransportChannel channel)
    {
        lock (_gate)
        {
            _isConnecting = false;
            if (_isClosed)
            {
                channel.Close();
                return;
            }

            _channel = channel;
            _hasSent = false;
            _isAcknowledged = false;
            _keepAliveTimeout.Reset();
            _connectedAt = _owner.Time.GetTimestamp();
            _watching = WatchAsync(channel);
            if (!_isScheduled)
            {
                _isScheduled = true;
                _owner.SenderOf(_lane).Schedule(this);
            }
        }

        _peer.OnConnected();
    }

    private void OnConnectFailed(string reason)
    {
        lock (_gate)
        {
            _isConnecting = false;
            _pending.Clear();
            StartBackoff(_failures + 1);
            if (_closing.IsCancellationRequested)
            {
                return;
            }
        }

        _peer.OnConnectFailed(reason);
    }

    // The peer sends only acknowledgements. Detecting the end of the connection immediately avoids losing the next message.
    private async Task WatchAsync(TransportChannel channel)
    {
        string reason = "the other side closed it";
        try
        {
            byte[] received = new byte[ReceiveBytes];
            int count = await channel.ReceiveAsync(received).ConfigureAwait(false);
            while (count > 0)
            {
                if (received.AsSpan(0, count).ContainsAnyExcept(KeepAliveResponder.Ack))
                {
                    reason = "the other side sent something unexpected";
                    break;
                }

                _isAcknowledged = true;
                _keepAliveTimeout.Reset();
                count = await channel.ReceiveAsync(received).ConfigureAwait(false);
            }
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException or OperationCanceledException)
        {
            reason = fault.Message;
        }

        Drop(channel, reason);
        if (_lane == Server.Lane.Control && _owner.Refused is not null)
        {
            await ProbeAsync().ConfigureAwait(false);
        }
    }

    // A closed connection may mean that the peer's process has died. If it was the leader, that must be detected quickly, so
    // reconnect without waiting for a message to send.
    private async Task ProbeAsync()
    {
        TimeSpan backoff;
        lock (_gate)
        {
            if (!_hasSent)
            {
                return;
            }

            backoff = _backoff;
        }

        if (backoff > TimeSpan.Zero)
        {
            await Task.Delay(backoff, _owner.LaneContext.Time, _closing.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        lock (_gate)
        {
            if (!_isClosed && _channel is null && !_isConnecting)
            {
                _isConnecting = true;
                _connecting = _owner.LaneContext.RunAsync(ConnectAsync);
            }
        }
    }
}
