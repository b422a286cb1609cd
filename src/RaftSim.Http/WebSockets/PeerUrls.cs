namespace RaftSim.Http;

/// <summary>Infers the scheme and path at which other servers are reached from this server's own, unless they are set.</summary>
/// <param name="self">The address that this server advertises.</param>
/// <param name="path">The path at which the endpoint is mapped.</param>
/// <param name="webServer">This server's web server.</param>
internal sealed class PeerUrls(ServerAddress self, string path, WebServerState webServer)
{
    // A proxy may add the prefix of the route group.
    private volatile bool _omitsGroup;

    /// <summary>Returns the URL of a server's endpoint. The Raft server starts before the web server, so this may wait.</summary>
    public async Task<Uri> OfAsync(ServerAddress peer, RaftWebSocketOptions options, CancellationToken cancellation)
    {
        await webServer.WaitForAddressesAsync(cancellation).ConfigureAwait(false);
        string scheme = webServer.UsesTls(options, self) ? "wss" : "ws";
        return new($"{scheme}://{peer}{options.PeerPath ?? (_omitsGroup ? null : webServer.Route) ?? path}");
    }

    /// <summary>Records that a URL does not exist, so that the next attempt uses the other path.</summary>
    public void RecordNotFound(Uri url) => _omitsGroup = !string.Equals(url.AbsolutePath, path, StringComparison.Ordinal);
}
