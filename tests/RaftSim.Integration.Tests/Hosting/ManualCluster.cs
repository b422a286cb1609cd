using System.Collections.Concurrent;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Servers in memory that a test starts one by one, each with options of its own, as operators do.</summary>
internal sealed class ManualCluster(string engine) : IAsyncDisposable
{
    private readonly List<ServerHost> _hosts = [];
    private readonly ConcurrentQueue<(ServerHost Host, ServerEvent Event)> _events = new();
    private readonly SemaphoreSlim _raised = new(0);

    /// <summary>The network of the servers that do not use TCP.</summary>
    public LoopbackHub Hub { get; } = new();

    /// <summary>Starts a server at an address of the hub, or on TCP without an address.</summary>
    public async Task<ServerHost> StartAsync(string name, string? address, Action<RaftServerOptions>? configure = null)
    {
        RaftServerOptions options = new() { Name = name, Engine = Engines.Of(engine) };
        TestBed.Configure(options);
        if (address is not null)
        {
            options.Address = new(address);
            options.Transport = received => Hub.Connect(options.Address, received);
        }

        configure?.Invoke(options);
        ServerHost host = new(options);
        _hosts.Add(host);
        _ = host.Subscribe(raised =>
        {
            _events.Enqueue((host, raised));
            _raised.Release();
        });
        await host.StartAsync().DefaultTimeout();
        return host;
    }

    /// <summary>Waits for an event of a server whose text contains the words, and returns that text.</summary>
    public Task<string> EventTextAsync(ServerHost host, string words) => EventTextAsync(one => one == host, words);

    /// <summary>Does the same for any of some servers.</summary>
    public async Task<string> EventTextAsync(Func<ServerHost, bool> counts, string words)
    {
        string? found = null;
        await UntilAsync(() => Task.FromResult((found = _events.Where(seen => counts(seen.Host)).Select(seen => seen.Event.Text)
            .FirstOrDefault(text => text.Contains(words, StringComparison.Ordinal))) is not null));
        return found!;
    }

    /// <summary>Waits until a server knows the given number of voters, itself included.</summary>
    public Task VotersAsync(ServerHost host, int count) => UntilAsync(async () =>
        await host.RequestAsync(new GetRaftConfigurationRequest(Stale: false)) is RaftConfigurationReply reply
        && reply.Servers.Count(server => server.Suffrage == Suffrage.Voter) == count
        && reply.Servers.Any(server => server.Id == host.Status.Id && server.Suffrage == Suffrage.Voter));

    /// <summary>Checks a condition after every event, and as often as autopilot computes a state.</summary>
    public async Task UntilAsync(Func<Task<bool>> holds)
    {
        using CancellationTokenSource timeout = new(Wait.Timeout);
        while (!await holds())
        {
            Assert.False(
                timeout.IsCancellationRequested,
                string.Join('\n', _events.Select(seen => $"{seen.Host.Name}: {seen.Event.Text}")));
            await _raised.WaitAsync(TestBed.StateInterval, CancellationToken.None);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.DisposeAsync().AsTask()));
        _raised.Dispose();
    }
}
