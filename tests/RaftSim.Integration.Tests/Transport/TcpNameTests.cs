using System.Net;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests a server with a name that resolves to several addresses, some of them wrong.</summary>
public sealed class TcpNameTests : IAsyncLifetime, IAsyncDisposable
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    private readonly ListeningLogger _logger = new();
    private readonly FakeTimeProvider _time = new();
    private readonly TcpHarness _world = new();

    public Task InitializeAsync() => Task.CompletedTask;

    // The test framework calls only this method.
    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [TheoryOn(Systems.Linux)]
    [InlineData("")]
    [InlineData("HTTP/1.1 400 Bad Request\r\n\r\n")]
    public async Task Next_address_of_a_name_is_tried(string result)
    {
        TransportEndpoint server = await _world.StartAsync();
        IPEndPoint good = IPEndPoint.Parse(server.Address.Value);
        byte[] neighbour = good.Address.GetAddressBytes();
        // No test uses this address, so its port is free.
        neighbour[^1] = 254;
        using RawListener stale = new(new IPEndPoint(new IPAddress(neighbour), good.Port));
        await using TcpTransport sender = Start(() => Task.FromResult<IPAddress[]>([new IPAddress(neighbour), good.Address]));
        ServerAddress name = new($"server.example:{good.Port}");
        Assert.True(sender.TrySend(Pings.To(name)));
        using RawPeer peer = await stale.AcceptAsync();
        Assert.Equal("RaftSim 2 control\n", await peer.ReadAsync());
        await peer.SendAsync(result);
        if (result.Length == 0)
        {
            _time.Advance(ConnectTimeout / 2);
        }

        await Wait.UntilAsync(() => server.Count == 1);

        Task<RawPeer> again = stale.AcceptAsync();
        Assert.True(sender.TrySend(Pings.To(name, lane: Lane.Bulk)));
        await Wait.UntilAsync(() => server.Count == 2);
        Assert.False(again.IsCompleted);
        Assert.DoesNotContain(_logger.Lines, static line => line.StartsWith("Warning", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Every_address_that_failed_is_reported()
    {
        using RawListener mute = new();
        int port = IPEndPoint.Parse(mute.Address.Value).Port;
        await using TcpTransport sender = Start(
            () => Task.FromResult<IPAddress[]>([IPAddress.Loopback, IPAddress.Parse("127.0.0.2")]));
        Assert.True(sender.TrySend(Pings.To(new($"server.example:{port}"))));
        using RawPeer peer = await mute.AcceptAsync();
        Assert.Equal("RaftSim 2 control\n", await peer.ReadAsync());
        _time.Advance(ConnectTimeout / 2);
        string line = await _logger.LineWithAsync("Cannot reach");
        Assert.Contains("127.0.0.1: no response within 1s; 127.0.0.2: ", line);
    }

    [Theory]
    [InlineData("0.0.0.0", "::1", true)]
    [InlineData("0.0.0.0", "::1,127.0.0.1", false)]
    [InlineData("::", "::1", false)]
    public async Task A_refusal_at_a_name_with_only_IPv6_addresses_names_the_wildcard_that_accepts_them(
        string listen, string records, bool isExplained)
    {
        await using TcpTransport sender = Start(
            () => Task.FromResult<IPAddress[]>([.. records.Split(',').Select(IPAddress.Parse)]), IPAddress.Parse(listen));

        Assert.True(sender.TrySend(Pings.To(new($"server.example:{Cli.ChildServer.FreePorts(1)[0]}"))));

        string line = await _logger.LineWithAsync("Cannot reach");
        Assert.Equal(isExplained, line.Contains("Bind (--rpc) must be [::]:PORT", StringComparison.Ordinal));
    }

    // If resolving a name takes longer than the connection timeout, only the first message is delayed.
    [Fact]
    public async Task Slow_lookup_serves_the_next_attempt()
    {
        TransportEndpoint server = await _world.StartAsync();
        IPEndPoint good = IPEndPoint.Parse(server.Address.Value);
        TaskCompletionSource<IPAddress[]> lookup = new(TaskCreationOptions.RunContinuationsAsynchronously);
        SemaphoreSlim lookups = new(0);
        await using TcpTransport sender = Start(() =>
        {
            lookups.Release();
            return lookup.Task;
        });
        ServerAddress name = new($"server.example:{good.Port}");
        Assert.True(sender.TrySend(Pings.To(name)));
        await lookups.WaitAsync().DefaultTimeout();
        _time.Advance(ConnectTimeout);
        Assert.Contains("its name was not resolved within 2s", await _logger.LineWithAsync("Cannot reach"));
        lookup.SetResult([good.Address]);
        _time.Advance(TcpHarness.Defaults.BackoffMax);
        Assert.True(sender.TrySend(Pings.To(name)));
        await Wait.UntilAsync(() => server.Count == 1);
        Assert.Equal(0, lookups.CurrentCount);
    }

    private TcpTransport Start(Func<Task<IPAddress[]>> resolve, IPAddress? listen = null)
    {
        TcpTransport transport = new(
            TcpHarness.Defaults with
            {
                Listen = new(listen ?? IPAddress.Loopback, 0), ConnectTimeout = ConnectTimeout, Resolve = _ => resolve(),
            },
            _ => { },
            logger: _logger,
            time: _time);
        transport.Start();
        return transport;
    }
}
