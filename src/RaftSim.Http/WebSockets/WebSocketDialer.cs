using System.Net;
using System.Net.WebSockets;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>Upgrades outgoing connections to WebSockets, and authenticates both sides.</summary>
/// <param name="self">The address that this server advertises.</param>
/// <param name="urls">Tells the scheme and path of the other servers.</param>
internal sealed class WebSocketDialer(ServerAddress self, PeerUrls urls)
{
    /// <summary>Performs the handshakes on a new connection. Throws <see cref="IOException"/> if they fail.</summary>
    public async Task<WebSocketConnection> ConnectAsync(
        Stream connection, ServerAddress peer, WebSocketCredentials credentials, CancellationToken cancellation)
    {
        Uri url = await urls.OfAsync(peer, credentials.Options, cancellation).ConfigureAwait(false);
        HandshakeMessage hello = new(self, peer);
        ClientWebSocket socket = NewSocket(hello, credentials);
        try
        {
            using UpgradeRequest request = new(connection, url, credentials);
            bool isOpen = await request.TrySendAsync(socket, cancellation).ConfigureAwait(false);
            if (request is { Status: HttpStatusCode.OK or HttpStatusCode.Unauthorized or HttpStatusCode.NotFound })
            {
                urls.RecordMiss(peer, request.Url);
            }

            byte[]? proof = request.Challenge is { } challenge ? RespondTo(challenge, hello, credentials) : null;
            if (!isOpen)
            {
                throw new IOException(request.DescribeFailure());
            }

            if (proof is not null)
            {
                await socket.SendAsync(proof, WebSocketMessageType.Binary, endOfMessage: true, cancellation)
                    .ConfigureAwait(false);
            }
            else if (credentials.Keys.Count > 0)
            {
                throw new IOException($"{url} has not proved the shared secret; all servers need one in Secrets");
            }

            return new(socket, credentials.Revocation.Token);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static ClientWebSocket NewSocket(HandshakeMessage hello, WebSocketCredentials credentials)
    {
        (string Name, string? Value)[] headers =
        [
            (WebSocketHeaders.Version, TcpHandshake.FramingVersion),
            (WebSocketHeaders.Intermediates, credentials.Intermediates),
            (WebSocketHeaders.Hello, credentials.Keys.Count > 0 ? hello.ToHeader(credentials.Keys, null) : null),
        ];
        ClientWebSocket socket = new();
        foreach ((string name, string? value) in headers.Where(static header => header.Value is not null))
        {
            socket.Options.SetRequestHeader(name, value);
        }

        return socket;
    }

    private static byte[] RespondTo(string header, HandshakeMessage hello, WebSocketCredentials credentials)
    {
        if (HandshakeMessage.Verify(header, credentials.Keys, hello) is not var (challenge, key))
        {
            throw new IOException("it has not proved the shared secret");
        }

        // Whoever holds the address may be relaying, and would own the connection after the proof.
        if (!challenge.From.IsSameAs(hello.To))
        {
            throw new RedialException(
                $"it leads to the server that advertises {challenge.From}; each server's Address must lead to itself")
            {
                Address = challenge.From,
            };
        }

        return challenge.ProofOf(key, hello);
    }
}
