namespace RaftSim.Runtime;

/// <summary>Detects half-open connections.</summary>
internal sealed partial class TcpPeerLane
{
    private readonly KeepAliveTimeout _keepAliveTimeout;

    /// <summary>Sends a keepalive, or closes a dead connection. Called every <see cref="KeepAliveTimeout.Interval"/>.</summary>
    public void SendKeepAlive()
    {
        TransportChannel dead;
        lock (_gate)
        {
            if (_channel is not { HasKeepAlives: true })
            {
                return;
            }

            if (!_keepAliveTimeout.Tick())
            {
                // The peer also acknowledges the bytes of messages, so a busy lane needs no keepalive.
                if (!_isScheduled)
                {
                    _isScheduled = true;
                    _pending.AppendKeepAlive();
                    _owner.SenderOf(_lane).Schedule(this);
                }

                return;
            }

            dead = _channel;
        }

        Drop(dead, _keepAliveTimeout.Reason);
    }

    /// <summary>Closes a connection without keepalives that was opened before a time.</summary>
    public void DisconnectUnmonitored(long openedBefore)
    {
        TransportChannel? suspect;
        lock (_gate)
        {
            suspect = _channel is { HasKeepAlives: false } && _connectedAt < openedBefore ? _channel : null;
        }

        if (suspect is not null)
        {
            Drop(suspect, "the other side has reconnected, and may have moved");
        }
    }
}
