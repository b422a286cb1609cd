using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>Authenticates the upgrade requests of other servers, and passes their WebSockets to the transport.</summary>
/// <param name="transport">The transport.</param>
/// <param name="self">The address that this server advertises.</param>
/// <param name="serverName">The name that client certificates must have; <see langword="null"/> for any.</param>
internal sealed class WebSocketAcceptor(TcpTransport transport, ServerAddress self, string? serverName)
{
    /// <summary>Serves a request until its connection ends.</summary>
    public Task AcceptAsync(HttpContext context, WebSocketCredentials credentials)
    {
        // Browsers always send Origin, and would present the user's client certificate on behalf of any web page.
        IHeaderDictionary headers = context.Request.Headers;
        string? error = headers.Origin.Count > 0
            ? "it comes from a browser"
            : credentials.FindClientCertificateError(context, serverName);
        if (error is not null)
        {
            return Refuse(context, error);
        }

        CancellationToken revoked = credentials.Revocation.Token;
        if (credentials.Keys.Count == 0)
        {
            return ServeAsync(context, socket => new(socket, revoked));
        }

        return HandshakeMessage.Verify(headers[WebSocketHeaders.Hello].ToString(), credentials.Keys, null) is var (hello, key)
            ? ChallengeAsync(context, hello, key, revoked)
            : Refuse(context, "it does not have the shared secret");
    }

    private static string RemoteOf(HttpContext context) => context.Connection.RemoteIpAddress is { } ip
        ? new IPEndPoint(ip, context.Connection.RemotePort).ToString()
        : context.Connection.Id;

    private Task Refuse(HttpContext context, string reason)
    {
        transport.Rejections.Add(TcpRejection.Certificate, RemoteOf(context), reason);
        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        return Task.CompletedTask;
    }

    private Task ChallengeAsync(HttpContext context, HandshakeMessage hello, byte[] key, CancellationToken revoked)
    {
        HandshakeMessage challenge = new(self, hello.From);
        context.Response.Headers[WebSocketHeaders.Challenge] = challenge.ToHeader([key], hello);

        // The hello has come through an alias, or through a relay. The sender will connect to this server's own address.
        if (!hello.To.IsSameAs(self))
        {
            context.Response.StatusCode = StatusCodes.Status421MisdirectedRequest;
            return Task.CompletedTask;
        }

        return ServeAsync(context, socket => new(socket, revoked) { Authenticate = VerifyProofAsync });

        async Task VerifyProofAsync(Stream connection, CancellationToken cancellation)
        {
            byte[] proof = new byte[HandshakeMessage.ProofBytes];
            await connection.ReadExactlyAsync(proof, cancellation).ConfigureAwait(false);
            if (!CryptographicOperations.FixedTimeEquals(proof, challenge.ProofOf(key, hello)))
            {
                throw new TcpHandshakeException("it has not proved the shared secret") { Cause = TcpRejection.Certificate };
            }
        }
    }

    private async Task ServeAsync(HttpContext context, Func<WebSocket, WebSocketConnection> describe)
    {
        if (!context.WebSockets.IsWebSocketRequest)
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
            return;
        }

        WebSocket socket;
        try
        {
            socket = await context.WebSockets.AcceptWebSocketAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or OperationCanceledException)
        {
            TcpTransport.Log.Gone(transport.Logger, RemoteOf(context), e.Message);
            return;
        }

        await transport.ServeAsync(describe(socket), RemoteOf(context)).ConfigureAwait(false);
    }
}
