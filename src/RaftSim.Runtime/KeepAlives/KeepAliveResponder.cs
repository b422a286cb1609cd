using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>
/// The listening side of a lane's keepalives. It acknowledges that bytes arrive, whether or not they complete a frame, so that
/// the sender can tell a slow link from a dead one. Used by the connection's reader.
/// </summary>
internal sealed class KeepAliveResponder(TransportChannel channel, TcpTransportOptions options, ListeningTime listening)
{
    /// <summary>The acknowledgement: ACK in ASCII.</summary>
    public const byte Ack = 6;

    private static readonly byte[] _ack = [Ack];

    private long? _acknowledgedAt;
    private Task _sending = Task.CompletedTask;

    /// <summary>Detects that the sender is dead.</summary>
    public KeepAliveTimeout Timeout { get; } = new(options.WriteTimeout, listening);

    /// <summary>Restarts the timeout, and sends an acknowledgement at most twice in each keepalive interval.</summary>
    public void OnBytesReceived()
    {
        Timeout.Reset();
        TimeProvider time = options.SystemTime;
        if (_sending.IsCompleted && IsAckDue(time))
        {
            _acknowledgedAt = time.GetTimestamp();
            _sending = SendAsync();
        }
    }

    private bool IsAckDue(TimeProvider time) =>
        _acknowledgedAt is not { } at || time.GetElapsedTime(at) >= KeepAliveTimeout.Interval / 2;

    private async Task SendAsync()
    {
        try
        {
            await channel.WriteFramesAsync(_ack).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException)
        {
            // The reader detects this, after it has read what has arrived.
        }
    }
}
