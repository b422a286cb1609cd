using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// Connects the web server to a <see cref="TcpTransport"/> whose connections are WebSockets. Framing, queues, limits and
/// reconnection are those of TCP.
/// </summary>
internal sealed class WebSocketEndpoint(
    IOptions<RaftWebSocketOptions> options, IServiceProvider services, IHostApplicationLifetime lifetime, ILoggerFactory loggers)
{
    private readonly RaftWebSocketOptions _options = options.Value;
    private readonly WebSocketAuthenticator _authenticator = new(options.Value, TimeProvider.System);
    private volatile TcpTransport? _transport;

    /// <summary>Configures a server to use this transport.</summary>
    public void Configure(RaftServerOptions server)
    {
        if (_options.Validate() is { } problem)
        {
            throw new OptionsValidationException(Options.DefaultName, typeof(RaftServerOptions), [$"WebSockets: {problem}"]);
        }

        server.SharesHttpPort = true;
        server.Address = ServerEndpoints.Of(server).Address;
        server.Transport = received => Open(server, received);
    }

    /// <summary>Serves the request of another server until its connection ends.</summary>
    public async Task AcceptAsync(HttpContext context)
    {
        string remote = context.Connection.RemoteIpAddress is { } ip
            ? new IPEndPoint(ip, context.Connection.RemotePort).ToString()
            : context.Connection.Id;
        TcpTransport? transport = _transport;
        if (_authenticator.FindRejectionReason(context) is { } rejection)
        {
            transport?.Rejections.Add(TcpRejection.Certificate, remote, rejection);
            context.Response.StatusCode = StatusCodes.Status403Forbidden;
            return;
        }

        if (!context.WebSockets.IsWebSocketRequest || transport is not { Closing.IsCancellationRequested: false })
        {
            context.Response.StatusCode =
                context.WebSockets.IsWebSocketRequest ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status400BadRequest;
            return;
        }

        if (context.Features.Get<IConnectionSocketFeature>()?.Socket is { ProtocolType: ProtocolType.Tcp } tcp)
        {
            TcpSockets.Configure(tcp, transport.Options.WriteTimeout);
        }

        WebSocket socket = await context.WebSockets
            .AcceptWebSocketAsync(new WebSocketAcceptContext { KeepAliveInterval = TimeSpan.Zero }).ConfigureAwait(false);
        await transport.ServeAsync(socket, remote).ConfigureAwait(false);
    }

    private TcpTransport Open(RaftServerOptions server, Action<Envelope> received)
    {
        TcpTransport transport = new(
            server.ToTcpOptions() with
            {
                Certificates = null,
                UpgradeToWebSocket = (connection, peer, cancellation) =>
                    UpgradeAsync(connection, server.Address, peer, cancellation),
            },
            received,
            logger: QueuedLoggerFactory.Of(loggers).CreateLogger<TcpTransport>());
        transport.StartWithoutListener();
        return _transport = transport;
    }

    private async Task<WebSocket> UpgradeAsync(
        Stream connection, ServerAddress localAddress, ServerAddress peer, CancellationToken cancellation)
    {
        bool usesTls = _options.UseTls ?? !await ServesPlainHttpAsync(localAddress, cancellation).ConfigureAwait(false);
        Uri endpoint = new($"{(usesTls ? "wss" : "ws")}://{peer}{_options.Path}");
        return await _authenticator.ConnectAsync(connection, endpoint, cancellation).ConfigureAwait(false);
    }

    // The Raft server starts before the web server, whose addresses are known only then.
    private async Task<bool> ServesPlainHttpAsync(ServerAddress localAddress, CancellationToken cancellation)
    {
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (lifetime.ApplicationStarted.Register(started.SetResult).ConfigureAwait(false))
        {
            await started.Task.WaitAsync(cancellation).ConfigureAwait(false);
        }

        return (services.GetService<IServer>()?.Features.Get<IServerAddressesFeature>()?.Addresses ?? [])
            .Select(BindingAddress.Parse)
                .Any(bound => bound.Scheme is "http" && bound.Port == TcpAddress.Parse(localAddress)?.Port);
    }
}
