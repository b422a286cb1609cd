using System.Collections.Concurrent;
using System.Net;
using System.Net.WebSockets;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>Upgrades outgoing connections to WebSockets, and authenticates both sides.</summary>
/// <param name="self">The address that this server advertises.</param>
/// <param name="urls">Tells the scheme and path of the other servers.</param>
/// <param name="legacy">The policy for servers of version 0.4.0; <see langword="null"/> if they are refused.</param>
internal sealed class WebSocketDialer(ServerAddress self, PeerUrls urls, LegacySecretPolicy? legacy)
{
    /// <summary>
    /// Keeps a connection to version 0.4.0 open through a proxy's idle timeout. Pings cannot detect a dead peer, because they
    /// wait behind the data on a slow link.
    /// </summary>
    public static readonly TimeSpan PongInterval = TimeSpan.FromSeconds(10);

    // The addresses whose latest attempt was refused as by version 0.4.0, and that may have its credential.
    private readonly ConcurrentDictionary<ServerAddress, bool> _refusedHello = new();

    /// <summary>Performs the handshakes on a new connection. Throws <see cref="IOException"/> if they fail.</summary>
    public async Task<WebSocketConnection> ConnectAsync(
        Stream connection, ServerAddress peer, WebSocketCredentials credentials, CancellationToken cancellation)
    {
        Uri url = await urls.OfAsync(peer, credentials.Options, cancellation).ConfigureAwait(false);
        HandshakeMessage hello = new(self, peer, legacy is { Retired.IsCancellationRequested: true });
        bool sendsLegacySecret = legacy is not null && credentials.LegacySecret is not null
            && (legacy.IsNeededBy(peer) || (_refusedHello.ContainsKey(peer) && legacy.TryFallBackAfterRefusal(peer)));
        ClientWebSocket socket = NewSocket(hello, credentials, sendsLegacySecret);
        try
        {
            using UpgradeRequest request = new(connection, url, credentials);
            bool isOpen = await request.TrySendAsync(socket, cancellation).ConfigureAwait(false);
            RecordResponse(request, peer, mayRetry: !sendsLegacySecret && credentials.LegacySecret is not null);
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
            else if (sendsLegacySecret)
            {
                legacy!.RecordLegacyPeer(peer);
            }
            else if (credentials.Keys.Count > 0)
            {
                throw new IOException($"{url} has not proved the shared secret; all servers need one in Secrets");
            }

            return new(socket, credentials.Revocation.Token) { IsVersion1 = !request.HasVersion };
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static ClientWebSocket NewSocket(HandshakeMessage hello, WebSocketCredentials credentials, bool sendsLegacySecret)
    {
        (string Name, string? Value)[] headers =
        [
            (WebSocketHeaders.Version, WebSocketEndpoint.Version),
            (WebSocketHeaders.Intermediates, credentials.Intermediates),
            (WebSocketHeaders.Hello, credentials.Keys.Count > 0 ? hello.ToHeader(credentials.Keys, null) : null),
            (WebSocketHeaders.LegacySecret, sendsLegacySecret ? credentials.LegacySecret : null),
        ];
        ClientWebSocket socket = new() { Options = { KeepAliveInterval = PongInterval } };
        foreach ((string name, string? value) in headers.Where(static header => header.Value is not null))
        {
            socket.Options.SetRequestHeader(name, value);
        }

        return socket;
    }

    private void RecordResponse(UpgradeRequest request, ServerAddress peer, bool mayRetry)
    {
        if (request is { Status: HttpStatusCode.OK or HttpStatusCode.Unauthorized or HttpStatusCode.NotFound })
        {
            urls.RecordMiss(peer, request.Url);
        }

        bool isLegacyRefusal = request is { Status: HttpStatusCode.Forbidden, HasVersion: false };
        bool fallsBack = isLegacyRefusal && legacy?.TryFallBackAfterRefusal(peer) == true;
        if (!fallsBack)
        {
            _refusedHello.TryRemove(peer, out _);
        }
        else if (mayRetry)
        {
            _refusedHello[peer] = true;
            throw new RedialException(request.DescribeFailure());
        }
    }

    private byte[] RespondTo(string header, HandshakeMessage hello, WebSocketCredentials credentials)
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

        legacy?.RecordUpgradedPeer(challenge);
        return challenge.ProofOf(key, hello);
    }
}
