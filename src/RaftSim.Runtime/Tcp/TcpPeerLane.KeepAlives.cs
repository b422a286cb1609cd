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
            if (_channel is null)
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
}
