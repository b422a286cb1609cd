using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.DotNext;
using RaftSim.Http;
using RaftSim.Raft;
using RaftSim.Runtime;

namespace RaftSim.Benchmarks;

/// <summary>Three web applications in this process, each with a Raft server and a data directory.</summary>
internal sealed class WebCluster : IAsyncDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("raftsim-transports-");
    private readonly List<WebApplication> _apps = [];

    public ServerHost Leader { get; private set; } = null!;

    public static async Task<WebCluster> StartAsync(string engine, bool usesWebSockets)
    {
        WebCluster cluster = new();
        ServerHost.InitCluster(cluster.DirectoryOf(0));
        IPEndPoint[] addresses = FreeAddresses(3);
        for (int server = 0; server < addresses.Length; server++)
        {
            cluster._apps.Add(cluster.Create(server, addresses, engine, usesWebSockets));
            await cluster._apps[^1].StartAsync();
        }

        using PeriodicTimer poll = new(TimeSpan.FromMilliseconds(50));
        while (cluster.Leader is null && await poll.WaitForNextTickAsync())
        {
            cluster.Leader = cluster._apps.Select(static app => app.Services.GetRequiredService<ServerHost>())
                .FirstOrDefault(static server => server.Status is { Role: RaftRole.Leader, Configuration.VoterCount: 3 })!;
        }

        return cluster;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_apps.Select(static app => app.StopAsync()));
        await Task.WhenAll(_apps.Select(static app => app.DisposeAsync().AsTask()));
        _directory.Delete(recursive: true);
    }

    private static IPEndPoint[] FreeAddresses(int count)
    {
        TcpListener[] listeners = [.. Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0))];
        Array.ForEach(listeners, static listener => listener.Start());
        IPEndPoint[] addresses = [.. listeners.Select(static listener => (IPEndPoint)listener.LocalEndpoint)];
        Array.ForEach(listeners, static listener => listener.Dispose());
        return addresses;
    }

    private string DirectoryOf(int server) => Path.Combine(_directory.FullName, $"s{server}");

    private WebApplication Create(int server, IPEndPoint[] addresses, string engine, bool usesWebSockets)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel => kestrel.Listen(usesWebSockets ? addresses[server] : new(IPAddress.Loopback, 0)));
        builder.Services.AddRoutingCore().AddRaftServer(options =>
        {
            options.Name = $"s{server}";
            options.DataFolder = DirectoryOf(server);
            options.Engine = engine == "dotnext" ? new DotNextEngine() : null;
            for (int peer = 0; peer < addresses.Length; peer++)
            {
                options.Peers.Add(new($"s{peer}", new(addresses[peer].ToString())));
            }
        });
        if (!usesWebSockets)
        {
            return builder.Build();
        }

        builder.Services.AddRaftWebSockets(static options => options.Secrets.Add("only for this benchmark"));
        WebApplication app = builder.Build();
        app.MapRaftWebSockets();
        return app;
    }
}
