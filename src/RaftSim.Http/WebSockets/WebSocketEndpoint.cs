using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// Connects the web server to a <see cref="TcpTransport"/> whose connections are WebSockets. Framing, queues, limits, keepalives
/// and reconnection are those of TCP.
/// </summary>
internal sealed class WebSocketEndpoint(
    WebSocketSettings settings, WebServerState webServer, IServiceProvider services, ILoggerFactory loggers)
{
    private volatile WebSocketAcceptor? _acceptor;

    /// <summary>Serves the request of another server until its connection ends.</summary>
    public RequestDelegate Pipeline => field ??= new ApplicationBuilder(services).UseWebSockets().Use(_ => AcceptAsync).Build();

    /// <summary>Configures a server to use this transport.</summary>
    public void Configure(RaftServerOptions server)
    {
        settings.Load();
        server.SharesHttpPort = true;
        server.FindCertificateProblem = () => settings.Current.ClientChain?.ValidityError(TimeProvider.System.GetUtcNow());
        server.Address = ServerEndpoints.Of(server).Address;
        server.Transport = received => Open(server, received);
    }

    /// <summary>Whether a request is meant for this endpoint. It is decided before routing, so any prefix matches.</summary>
    public bool IsPeerRequest(HttpRequest request) => (request.Headers.Upgrade.Count > 0 || HttpMethods.IsConnect(request.Method))
        && request.Path.Value?.EndsWith(settings.Path, StringComparison.OrdinalIgnoreCase) == true;

    private Task AcceptAsync(HttpContext context)
    {
        context.Response.Headers[WebSocketHeaders.Version] = TcpHandshake.FramingVersion;
        if (_acceptor is { } acceptor)
        {
            return acceptor.AcceptAsync(context, settings.Current);
        }

        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        return Task.CompletedTask;
    }

    private TcpTransport Open(RaftServerOptions options, Action<Envelope> received)
    {
        string? serverName = options.Tls.VerifyServerHostname ? TlsFiles.ServerName(options.Region) : null;
        settings.RequireServerName(serverName);
        WebSocketDialer dialer = new(options.Address, new(options.Address, settings.Path, webServer));
        TcpTransport transport = new(
            options.ToTcpOptions() with
            {
                Certificates = null,
                UpgradeToWebSocket = (connection, peer, token) => dialer.ConnectAsync(connection, peer, settings.Current, token),
            },
            received,
            logger: WebSocketLog.LoggerOf(loggers));
        transport.StartWithoutListener();
        _acceptor = new(transport, options.Address, serverName);
        transport.Closing.Register(() => _acceptor = null);
        return transport;
    }
}
