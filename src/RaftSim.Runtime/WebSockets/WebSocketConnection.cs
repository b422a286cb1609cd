using System.Net.WebSockets;

namespace RaftSim.Runtime;

/// <summary>A WebSocket to or from another server, and what its HTTP upgrade has established.</summary>
/// <param name="Socket">The WebSocket.</param>
/// <param name="Revoked">Closes the connection, because its credentials are no longer accepted.</param>
internal sealed record WebSocketConnection(WebSocket Socket, CancellationToken Revoked)
{
    /// <summary>Whether the listening side does not support keepalives. Known only to the connecting side.</summary>
    public bool IsVersion1 { get; init; }

    /// <summary>
    /// Completes the authentication of an incoming connection from its first bytes. Throws <see cref="TcpHandshakeException"/>
    /// to reject it.
    /// </summary>
    public Func<Stream, CancellationToken, Task>? Authenticate { get; init; }

    /// <summary>Called with the sender's address in the first message of an incoming connection.</summary>
    public Action<ServerAddress>? SenderIdentified { get; init; }
}
