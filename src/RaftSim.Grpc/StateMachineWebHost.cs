using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http;
using RaftSim.Runtime;

namespace RaftSim.Grpc;

/// <summary>Creates web servers that only serve the state machine of one server, over gRPC without TLS.</summary>
public static class StateMachineWebHost
{
    // What a connection may send ahead. With half of this, callers with large commands wait for the window most of the time.
    private const int WindowBytes = 256 << 10;

    /// <summary>
    /// Creates a web server for one server, with the limits of <see cref="OperatorApiOptions"/>. Start it with
    /// <c>StartAsync</c>, which throws <see cref="IOException"/> if it cannot listen at the address.
    /// <see cref="WebApplication.Urls"/> then contains the actual addresses.
    /// </summary>
    /// <param name="server">The server to query.</param>
    /// <param name="listen">The address to listen on, <c>IP:port</c>, with IPv6 in brackets. Port 0 selects a free port.</param>
    /// <param name="configure">Adds services or settings, such as a logger; <see langword="null"/> adds nothing.</param>
    /// <exception cref="ArgumentException">The address does not have the form <c>IP:port</c>.</exception>
    public static WebApplication Create(IOperator server, string listen, Action<WebApplicationBuilder>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(server);
        WebApplicationBuilder builder = BareWebHost.CreateBuilder(listen, HttpProtocols.Http2);
        builder.Services.AddSingleton(server);
        builder.Services.AddStateMachineEndpoints();

        // The server is the same for all calls here. In a program's own web server, it may differ from one to the next.
        builder.Services.AddSingleton<StateMachineService>();

        // Clients of gRPC keep few and busy connections. Each saves a system call for each read, and a queue for each write.
        builder.WebHost.UseSockets(static sockets =>
        {
            sockets.WaitForDataBeforeAllocatingBuffer = false;
            sockets.IOQueueCount = 0;
        });
        builder.WebHost.ConfigureKestrel(static kestrel =>
            kestrel.Limits.Http2.InitialConnectionWindowSize = kestrel.Limits.Http2.InitialStreamWindowSize = WindowBytes);
        configure?.Invoke(builder);
        WebApplication app = builder.Build();
        app.MapStateMachine();
        return app;
    }
}
