using System.Collections.Concurrent;

namespace RaftSim.Http;

/// <summary>Infers the scheme and path at which other servers are reached from this server's own, unless they are set.</summary>
/// <param name="self">The address that this server advertises.</param>
/// <param name="path">The path at which the endpoint is mapped.</param>
/// <param name="webServer">This server's web server.</param>
internal sealed class PeerUrls(ServerAddress self, string path, WebServerState webServer)
{
    // The servers that are dialled without the prefix of the route group, because their proxy may add it.
    private readonly ConcurrentDictionary<ServerAddress, bool> _withoutGroup = new();

    /// <summary>Returns the URL of a server's endpoint. The Raft server starts before the web server, so this may wait.</summary>
    public async Task<Uri> OfAsync(ServerAddress peer, RaftWebSocketOptions options, CancellationToken cancellation)
    {
        await webServer.WaitForAddressesAsync(cancellation).ConfigureAwait(false);
        string scheme = webServer.UsesTls(options, self) ? "wss" : "ws";
        string? route = _withoutGroup.ContainsKey(peer) ? null : webServer.Route;
        return new($"{scheme}://{peer}{options.PeerPath ?? route ?? path}");
    }

    /// <summary>Records that a URL has not reached the endpoint, so that the next attempt uses the other path.</summary>
    public void RecordMiss(ServerAddress peer, Uri url)
    {
        // Bounds the set, because a join request can name any address.
        if (_withoutGroup.Count >= Limits.ConfigurationServersMax)
        {
            _withoutGroup.Clear();
        }

        if (string.Equals(url.AbsolutePath, path, StringComparison.Ordinal))
        {
            _withoutGroup.TryRemove(peer, out _);
        }
        else
        {
            _withoutGroup.TryAdd(peer, true);
        }
    }
}
