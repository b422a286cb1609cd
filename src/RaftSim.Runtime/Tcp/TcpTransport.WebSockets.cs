using System.Net.WebSockets;

namespace RaftSim.Runtime;

/// <summary>Connections inside WebSockets, which a web server accepts in place of the transport's own listener.</summary>
public sealed partial class TcpTransport
{
    /// <summary>Whether the connections are WebSockets.</summary>
    internal bool UsesWebSockets => Options.UpgradeToWebSocket is not null;

    /// <summary>Starts the transport without a listener.</summary>
    internal void StartWithoutListener()
    {
        lock (_gate)
        {
            StartSendersAndTimers("raft:ws");
        }
    }

    /// <summary>Serves a WebSocket from an authenticated server. The task ends with the connection.</summary>
    internal Task ServeAsync(WebSocket socket, string remote)
    {
        WebSocketChannel channel = new(new WebSocketByteStream(socket));
        lock (_gate)
        {
            if (!_isClosed)
            {
                TcpIncomingConnection connection = new(this, channel, remote, ++_accepted);
                return Admit(connection, () => Task.Run(connection.ServeAsync, CancellationToken.None));
            }
        }

        channel.Close();
        return Task.CompletedTask;
    }
}
