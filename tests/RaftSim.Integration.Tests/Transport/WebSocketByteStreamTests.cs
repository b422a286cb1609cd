using System.Net.WebSockets;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests the end of an incoming WebSocket, whose request can complete while the socket is being aborted.</summary>
[Deterministic]
public sealed class WebSocketByteStreamTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_WebSocket_is_closed_although_its_request_has_ended(bool isRevoked)
    {
        using CancellationTokenSource revocation = new();
        WebSocket socket = WebSocket.CreateFromStream(new EndedRequest(), new() { IsServer = true });
        int disposals = 0;
        WebSocketByteStream stream = new(socket, revocation.Token) { Disposed = () => disposals++ };
        if (isRevoked)
        {
            revocation.Cancel();
        }

        stream.Dispose();

        Assert.Equal((WebSocketState.Aborted, 1), (socket.State, disposals));
    }

    // ASP.NET Core's stream aborts the HttpContext when it is disposed.
    private sealed class EndedRequest : MemoryStream
    {
        protected override void Dispose(bool disposing)
        {
            base.Dispose(disposing);
            throw new ObjectDisposedException("IFeatureCollection");
        }
    }
}
