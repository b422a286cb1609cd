using System.Net;
using Microsoft.AspNetCore.Http;
using RaftSim.Http.Access;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>
/// The port of a web server that this library has created. Only there does an address show who a client is: an application's
/// port is often behind a reverse proxy or a sidecar, whose clients all arrive on loopback.
/// </summary>
/// <param name="address">The address at which the web server listens.</param>
/// <param name="options">The settings of the web server.</param>
/// <param name="server">The server that it serves.</param>
internal sealed class OwnPort(IPEndPoint address, OperatorApiOptions options, IOperator server)
{
    private static readonly string[] _proxyHeaders = ["Forwarded", "Via", "X-Real-IP"];

    // ASP.NET Core's middleware replaces the X-Forwarded- headers that it has applied with X-Original- ones.
    private static readonly string[] _proxyHeaderPrefixes = ["X-Forwarded-", "X-Original-"];

    // Decided once, because the port inherits nothing from an application that reveals itself later.
    private readonly bool _mayMissTokens = SharedAccess.MayHideApplication(server);
    private readonly SharedAccess _shared = SharedAccess.Of(server);

    /// <summary>The address at which the web server listens.</summary>
    public IPEndPoint Address => address;

    /// <summary>The server that it serves.</summary>
    public IOperator Server => server;

    /// <summary>The settings of the web server.</summary>
    public OperatorApiOptions Options => options;

    /// <summary>Whether <see cref="Address"/> is on loopback.</summary>
    public bool IsOnLoopback => IsLoopback(address.Address);

    /// <summary>Whether its clients need a certificate.</summary>
    public bool VerifiesCertificates => options.Certificates is { Options: { Http: true, VerifyHttpsClient: true } };

    /// <summary>
    /// Whether the application requires tokens, for a port that does not. It has then revealed its server only after the port
    /// was created.
    /// </summary>
    public bool HasMissedTokens => _shared.RequiresTokens;

    /// <summary>Whether a client needs neither a token nor ASP.NET Core's authorization.</summary>
    /// <param name="connection">
    /// Its connection, which may have come through a listener that the program has added; <see langword="null"/> for any
    /// connection to <see cref="Address"/>.
    /// </param>
    public bool Admits(ConnectionInfo? connection) => options.Access.AllowAnonymous
        || (IsOnLoopback && !_mayMissTokens && !HasMissedTokens && IsLoopback(connection?.LocalIpAddress ?? address.Address))
        || (VerifiesCertificates && connection is null or { ClientCertificate: not null });

    /// <summary>Whether a client has a verified certificate, or runs on this machine.</summary>
    public bool Trusts(HttpContext context)
    {
        ConnectionInfo connection = context.Connection;
        IPAddress local = connection.LocalIpAddress ?? address.Address;
        bool isLocal =
            IsLoopback(local) || (connection.RemoteIpAddress is { } client && (IsLoopback(client) || client.Equals(local)));
        bool isForwarded = context.Request.Headers.Keys.Any(IsProxyHeader);
        return (isLocal && !isForwarded) || (VerifiesCertificates && connection.ClientCertificate is not null);
    }

    // A proxy on this machine that sets such a header says that its client may be elsewhere.
    private static bool IsProxyHeader(string name) => _proxyHeaders.Contains(name, StringComparer.OrdinalIgnoreCase)
        || Array.Exists(_proxyHeaderPrefixes, prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));

    private static bool IsLoopback(IPAddress ip) => IPAddress.IsLoopback(ip.IsIPv4MappedToIPv6 ? ip.MapToIPv4() : ip);
}
