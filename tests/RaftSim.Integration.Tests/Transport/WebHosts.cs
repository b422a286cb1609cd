using System.Net;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftSim.Http;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>How one of the <see cref="WebHosts"/> is set up.</summary>
internal sealed record WebHostSetup
{
    public static WebHostSetup BehindPlainProxy { get; } = new()
    {
        WebSockets = static options =>
        {
            options.Secrets.Add(WebHosts.Secret);
            options.UseTls = false;
        },
    };

    public Action<RaftWebSocketOptions> WebSockets { get; init; } = static options => options.Secrets.Add(WebHosts.Secret);

    public Action<RaftServerOptions>? Server { get; init; }

    public Action<ListenOptions>? Listen { get; init; }

    public Action<WebApplicationBuilder>? Builder { get; init; }

    public Action<WebApplication> Map { get; init; } = static app => app.MapRaftWebSockets();

    public IPAddress Bind { get; init; } = IPAddress.Loopback;
}

/// <summary>Web applications whose servers form a cluster over WebSockets. One more port is free for a listener.</summary>
internal sealed class WebHosts(int servers = 3, string engine = Engines.Builtin, bool usesDisk = false) : IAsyncDisposable
{
    public const string Secret = "a secret of some length";

    private readonly TempDirectory? _directory = usesDisk ? new() : null;
    private readonly int[] _ports = ChildServer.FreePorts(servers + 1);
    private readonly WebApplication?[] _apps = new WebApplication?[servers + 1];
    private readonly TcpProxy?[] _proxies = new TcpProxy?[servers + 1];

    public ListeningLogger Log { get; } = new();

    /// <summary>The part of the log that ASP.NET writes. An exception that leaves an endpoint is an error there.</summary>
    public ListeningLogger WebServerLog { get; } = new();

    public WebApplication this[int server] => _apps[server]!;

    /// <summary>Waits until a server closes a connection, on which it may still acknowledge what it has received.</summary>
    public static Task AssertClosedAsync(WebSocket client) => Assert.ThrowsAsync<WebSocketException>(() => Wait.UntilAsync(
        () => client.ReceiveAsync(new byte[64], CancellationToken.None),
        static received => received.MessageType == WebSocketMessageType.Close));

    public int PortOf(int server) => _ports[server];

    /// <summary>Returns the address that a server advertises.</summary>
    public ServerAddress AddressOf(int server) => _proxies[server]?.Address ?? new($"127.0.0.1:{_ports[server]}");

    public string DirectoryOf(int server) => Path.Combine(_directory!.Path, $"s{server}");

    public ServerHost ServerOf(int server) => this[server].Services.GetRequiredService<ServerHost>();

    /// <summary>Puts a proxy before every server. Must be called before they start.</summary>
    public TcpProxy[] AddProxies() =>
        [.. Enumerable.Range(0, servers).Select(server => _proxies[server] = new(AddressOf(server)))];

    /// <summary>Starts all servers of a new cluster at once, and waits for a write.</summary>
    public async Task StartAllAsync(WebHostSetup? setup = null)
    {
        if (_directory is not null)
        {
            ServerHost.InitCluster(DirectoryOf(0));
        }

        await Task.WhenAll(Enumerable.Range(0, servers).Select(server => StartAsync(server, setup)));
        await WriteThroughAllAsync();
    }

    /// <summary>Starts a server, or restarts it.</summary>
    public async Task StartAsync(int server, WebHostSetup? setup = null)
    {
        await StopAsync(server);
        setup ??= new();
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel => kestrel.Listen(setup.Bind, _ports[server], listen => setup.Listen?.Invoke(listen)));
        builder.Logging.AddProvider(Log.AsProvider()).AddProvider(WebServerLog.AsProvider("Microsoft.AspNetCore"));

        // A web server that waited for the peers' connections would hang.
        builder.Services.AddRoutingCore().AddSingleton<IStateMachine>(new SumMachine())
            .Configure<HostOptions>(static host => host.ShutdownTimeout = Timeout.InfiniteTimeSpan)
            .AddRaftWebSockets(setup.WebSockets)
            .AddRaftServer(options => Configure(options, server, setup), exitOnUncaughtFailure: false);
        setup.Builder?.Invoke(builder);
        WebApplication app = _apps[server] = builder.Build();
        setup.Map(app);
        await app.StartAsync().DefaultTimeout();
        TestReport.Current.Add(ServerOf(server));
    }

    public async Task StopAsync(int server)
    {
        if (Interlocked.Exchange(ref _apps[server], null) is { } app)
        {
            bool hasStarted = app.Lifetime.ApplicationStarted.IsCancellationRequested;
            await (hasStarted ? app.StopAsync().DefaultTimeout() : Task.CompletedTask);
            await app.DisposeAsync();
        }
    }

    public Task WriteThroughAllAsync() =>
        Task.WhenAll(Enumerable.Range(0, servers).Select(server => TestBed.AddAsync(ServerOf(server), 1)));

    /// <summary>Waits for a stable cluster, and returns the number of its leader.</summary>
    public async Task<int> StabilizeAsync()
    {
        ServerHost[] all = [.. Enumerable.Range(0, servers).Select(ServerOf)];
        return Array.IndexOf(all, await all.StabilizeAsync());
    }

    /// <summary>Restarts one server after another, and writes through all after each.</summary>
    public async Task RestartEachAsync(WebHostSetup setup)
    {
        for (int server = 0; server < servers; server++)
        {
            await StartAsync(server, setup);
            await WriteThroughAllAsync();
        }
    }

    /// <summary>Sends an upgrade request with a header to a server, and returns the response.</summary>
    public async Task<(HttpStatusCode Status, string? Challenge)> UpgradeAsync(int server, string header, string? value)
    {
        using ClientWebSocket client = new() { Options = { CollectHttpResponseDetails = true, Proxy = null } };
        client.Options.SetRequestHeader(header, value);
        await client.ConnectAsync(new($"ws://127.0.0.1:{_ports[server]}/raft"), CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return (client.HttpStatusCode, client.HttpResponseHeaders?.GetValueOrDefault(WebSocketHeaders.Challenge)?.Single());
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, _apps.Length).Select(StopAsync));
        Array.ForEach(_proxies, static proxy => proxy?.Dispose());
        _directory?.Dispose();
    }

    private void Configure(RaftServerOptions options, int server, WebHostSetup setup)
    {
        TestBed.Configure(options);
        TestBed.KeepDeadServers(options);
        options.Name = $"s{server}";
        options.Engine = Engines.Of(engine);
        options.Tcp = TestTransports.WithShortBackoff;
        for (int peer = 0; peer < servers; peer++)
        {
            options.Peers.Add(new($"s{peer}", AddressOf(peer)));
        }

        options.DataFolder = _directory is null ? null : DirectoryOf(server);
        options.Ephemeral = _directory is null;
        setup.Server?.Invoke(options);
    }
}
