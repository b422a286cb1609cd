using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Servers that a test starts one by one, each with options of its own, as operators do.</summary>
/// <param name="directory">Has a data directory for each name. Without it, the servers run in memory.</param>
/// <param name="stateMachine">Creates the state machine of each server.</param>
internal sealed class ManualCluster(string? directory = null, Func<IStateMachine>? stateMachine = null) : IAsyncDisposable
{
    private readonly ConcurrentQueue<ServerHost> _hosts = [];

    /// <summary>The network of the servers that do not use TCP.</summary>
    public LoopbackHub Hub { get; } = new();

    /// <summary>The engine of the servers that start from now on.</summary>
    public string Engine { get; set; } = Engines.Builtin;

    public ILoggerFactory? Loggers { get; init; }

    /// <summary>Asks for a new cluster in the data directory of a server.</summary>
    public void Init(string name) => ServerHost.InitCluster(Path.Combine(directory!, name));

    /// <summary>Starts a server at an address of the hub, or on TCP without an address.</summary>
    public async Task<ServerHost> StartAsync(string name, string? address, Action<RaftServerOptions>? configure = null)
    {
        RaftServerOptions options = new()
        {
            Name = name,
            Engine = Engines.Of(Engine),
            DataFolder = directory is null ? null : Path.Combine(directory, name),
            Ephemeral = directory is null,
        };
        TestBed.Configure(options);
        if (address is not null)
        {
            options.Address = new(address);
            options.Transport = received => Hub.Connect(options.Address, received);
        }

        configure?.Invoke(options);
        ServerHost host = TestReport.Current.Add(new ServerHost(options, stateMachine?.Invoke(), loggers: Loggers));
        _hosts.Enqueue(host);
        await host.StartAsync().DefaultTimeout();
        return host;
    }

    public Task StopAllAsync() => Task.WhenAll(_hosts.Select(static host => host.StopAsync())).DefaultTimeout();

    public async ValueTask DisposeAsync() => await StopAllAsync();
}
