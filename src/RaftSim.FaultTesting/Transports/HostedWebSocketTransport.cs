using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>The WebSocket transport with a dedicated web server.</summary>
internal sealed class HostedWebSocketTransport : IStreamTransport, IAsyncDisposable
{
    private const int BindAttempts = 50;

    private static readonly TimeSpan _bindInterval = TimeSpan.FromMilliseconds(100);
    private static readonly string _secret = RandomNumberGenerator.GetHexString(32);

    private readonly WebApplication _app;
    private readonly IStreamTransport _transport;

    public HostedWebSocketTransport(ServerAddress address, Action<Envelope> received, TimeProvider? systemTime = null)
    {
        _app = Task.Run(() => StartAsync(address, systemTime ?? TimeProvider.System)).GetAwaiter().GetResult();
        RaftServerOptions server = _app.Services.GetRequiredService<IOptions<RaftServerOptions>>().Value;
        _transport = (IStreamTransport)server.Transport!(received);
    }

    public bool TrySend(in Envelope envelope) => _transport.TrySend(envelope);

    public void TakeStreams(Action<Stream>? opened) => _transport.TakeStreams(opened);

    public Task<Stream> OpenStreamAsync(ServerAddress address, CancellationToken cancellationToken = default) =>
        _transport.OpenStreamAsync(address, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        await TestTransports.DisposeAsync(_transport);
        await _app.StopAsync(new CancellationToken(canceled: true));
        await _app.DisposeAsync();
    }

    // A restart binds the port that was just closed. A child process that another test starts can hold it from fork to exec.
    private static async Task<WebApplication> StartAsync(ServerAddress address, TimeProvider time)
    {
        for (int attempt = 1; ; attempt++)
        {
            WebApplication app = Build(address, time);
            try
            {
                await app.StartAsync();
                return app;
            }
            catch (IOException failure) when (failure.InnerException is AddressInUseException && attempt < BindAttempts)
            {
                await app.DisposeAsync();
                await Task.Delay(_bindInterval, time);
            }
        }
    }

    private static WebApplication Build(ServerAddress address, TimeProvider time)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPEndPoint.Parse(address.Value)));
        builder.Services.AddRoutingCore().AddSingleton<IHostLifetime, SignalFreeLifetime>()
            .AddRaftWebSockets(static options => options.Secrets.Add(_secret))
            .Configure<RaftServerOptions>(options =>
            {
                options.Address = address;
                options.Tcp = TestTransports.WithShortBackoff;
                options.SystemTime = time;
            });
        WebApplication app = builder.Build();
        app.MapRaftWebSockets();
        return app;
    }

    // The default lifetime would catch Ctrl+C for the whole test process.
    private sealed class SignalFreeLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
