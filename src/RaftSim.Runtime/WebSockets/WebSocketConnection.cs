using System.Net.WebSockets;

namespace RaftSim.Runtime;

/// <summary>A WebSocket to or from another server, and what its HTTP upgrade has established.</summary>
/// <param name="Socket">The WebSocket.</param>
/// <param name="Revoked">Closes the connection, because its credentials are no longer accepted.</param>
internal sealed record WebSocketConnection(WebSocket Socket, CancellationToken Revoked)
{
    /// <summary>
    /// Completes the authentication of an incoming connection from its first bytes. Throws <see cref="TcpHandshakeException"/>
    /// to reject it.
    /// </summary>
    public Func<Stream, CancellationToken, Task>? Authenticate { get; init; }
}
