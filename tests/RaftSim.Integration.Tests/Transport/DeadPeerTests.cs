using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests the keepalives through a proxy, whose own TCP stack acknowledges everything.</summary>
public sealed class DeadPeerTests
{
    [Fact]
    public async Task Every_lane_and_both_ends_of_a_stream_detect_a_silent_path()
    {
        ListeningLogger log = new();
        await using TcpHarness world = new(logger: log);
        TransportEndpoint a = await world.StartAsync();
        TransportEndpoint b = await world.StartAsync();
        using TcpProxy proxy = new(b.Address);
        (Stream outgoing, Stream incoming) = await OpenStreamAsync(a, b, proxy);
        SendOnEveryLane(a, proxy);
        await Wait.UntilAsync(() => b.Count == 3);

        proxy.Silence();

        await Task.WhenAll(Enum.GetValues<Lane>().Select(lane =>
            log.LineWithAsync($"The {lane} connection to {proxy.Address} ended: no keepalive arrived for 5 s")));
        await Assert.ThrowsAsync<IOException>(() => outgoing.ReadAsync(new byte[1]).AsTask().DefaultTimeout());
        await Assert.ThrowsAsync<IOException>(() => incoming.ReadAsync(new byte[1]).AsTask().DefaultTimeout());
        SendOnEveryLane(a, proxy);
        await Wait.UntilAsync(() => b.Count == 6);
    }

    // The message takes twice the timeout. Meanwhile the other connections are idle, and nobody reads the stream.
    [Fact]
    [Slow]
    public async Task A_slow_link_and_idle_connections_outlast_the_timeouts()
    {
        ListeningLogger log = new();
        await using TcpHarness world = new(logger: log);
        TransportEndpoint a = await world.StartAsync();
        TransportEndpoint b = await world.StartAsync();
        using TcpProxy proxy = new(b.Address) { BytesPerSecond = 100_000, IdleTimeout = TimeSpan.FromSeconds(4) };
        (Stream outgoing, Stream incoming) = await OpenStreamAsync(a, b, proxy);
        SendOnEveryLane(a, proxy);

        Assert.True(a.Send(proxy.Address, b.Id, Lane.Bulk, Pings.Large(1_000_000)));

        await Wait.UntilAsync(() => b.Count == 4);
        SendOnEveryLane(a, proxy);
        await outgoing.WriteAsync(new byte[] { 7 });
        Assert.Equal(7, await TestBed.OnThreadAsync(incoming.ReadByte).DefaultTimeout());
        await Wait.UntilAsync(() => b.Count == 7);
        Assert.True(proxy.Connections == 4, string.Join('\n', log.Lines));
    }

    [Fact]
    public async Task What_is_written_before_a_stream_is_disposed_arrives_on_a_slow_link()
    {
        await using TcpHarness world = new();
        TransportEndpoint a = await world.StartAsync();
        TransportEndpoint b = await world.StartAsync();
        using TcpProxy proxy = new(b.Address) { BytesPerSecond = 100_000 };
        (Stream outgoing, Stream incoming) = await OpenStreamAsync(a, b, proxy);
        byte[] written = [.. Enumerable.Range(0, 300_000).Select(static number => (byte)(number % 251))];
        await using MemoryStream read = new();
        Task reading = incoming.CopyToAsync(read);

        await outgoing.WriteAsync(written);
        await outgoing.DisposeAsync();

        await reading.DefaultTimeout();
        Assert.Equal(written, read.ToArray());
    }

    [Fact]
    public async Task The_backoff_does_not_grow_while_a_proxy_closes_working_connections()
    {
        await using TcpHarness world = new(TcpHarness.Defaults with { BackoffMax = TimeSpan.FromDays(1) });
        using RawListener proxy = new();
        TransportEndpoint a = await world.StartAsync();
        for (int reload = 0; reload < 20; reload++)
        {
            using RawPeer lane = await proxy.AcceptAsync(() => a.Send(proxy.Address, default, Lane.Bulk, Pings.Small()));
            await lane.ReadAsync();
            await lane.SendAsync("RaftSim 2 ok\n");
            await lane.ReadAsync();
            await lane.SendAsync([KeepAliveResponder.Ack]);
        }
    }

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    [Slow]
    public async Task A_cluster_on_WebSockets_recovers_when_all_its_connections_fall_silent(string engine)
    {
        await using WebHosts hosts = new(engine: engine);
        TcpProxy[] proxies = hosts.AddProxies();
        await hosts.StartAllAsync(WebHostSetup.BehindPlainProxy);

        Array.ForEach(proxies, static proxy => proxy.Silence());

        await hosts.WriteThroughAllAsync();
        await hosts.Log.LineWithAsync("ended: no keepalive arrived for 5 s");
    }

    private static void SendOnEveryLane(TransportEndpoint from, TcpProxy to) =>
        AssertEach(Enum.GetValues<Lane>(), lane => Assert.True(from.Send(to.Address, default, lane, Pings.Small())));

    private static async Task<(Stream Outgoing, Stream Incoming)> OpenStreamAsync(
        TransportEndpoint from, TransportEndpoint to, TcpProxy proxy)
    {
        TaskCompletionSource<Stream> accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        ((IStreamTransport)to.Transport!).TakeStreams(accepted.SetResult);
        return (await ((IStreamTransport)from.Transport!).OpenStreamAsync(proxy.Address), await accepted.Task.DefaultTimeout());
    }
}
