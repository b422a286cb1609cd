using System.Buffers.Binary;
using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests that many unverified connections use few resources, and that servers still get through.</summary>
public sealed class TcpLimitTests : IAsyncLifetime, IAsyncDisposable
{
    private static readonly TimeSpan Step = TimeSpan.FromSeconds(1);

    private readonly ListeningLogger _logger = new();
    private readonly FakeTimeProvider _time = new();
    private readonly TcpHarness _world = new();
    private readonly List<RawPeer> _peers = [];
    private readonly ConcurrentQueue<Envelope> _arrived = new();

    public Task InitializeAsync() => Task.CompletedTask;

    // The test framework calls only this method.
    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        _peers.ForEach(peer => peer.Dispose());
        await _world.DisposeAsync();
    }

    [Fact]
    public async Task Incomplete_frames_of_unverified_peers_are_evicted_for_those_of_servers()
    {
        await using TcpTransport server = Start(TcpHarness.Defaults with { IncomingFrameBytesMax = Limits.MessageBytesMax });
        RawPeer first = await IntroduceAsync(server);
        await first.SendAsync(Beginning(Limits.MessageBytesMax, sent: 9 << 20));
        RawPeer second = await IntroduceAsync(server);
        await second.SendAsync(Beginning(Limits.MessageBytesMax, sent: Limits.MessageBytesMax - 1));
        Assert.Equal("", await first.ReadAsync());
        Assert.Contains("incomplete frame", await _logger.LineWithAsync("Closed a connection"));

        TransportEndpoint other = await _world.StartAsync();
        Assert.True(other.Send(server.Address, default, Lane.Bulk, Pings.Large()));
        await Wait.UntilAsync(() => !_arrived.IsEmpty);
        Assert.Equal(other.Id, Assert.Single(_arrived).From);
    }

    [Fact]
    public async Task An_incomplete_frame_times_out_and_ends_the_connection()
    {
        await using TcpTransport server = Start(TcpHarness.Defaults);
        RawPeer peer = await IntroduceAsync(server);
        await peer.SendAsync([.. RawPeer.Frame(RawPeer.Body(server.Address, round: 1)), .. Beginning(length: 100, sent: 50)]);
        await Wait.UntilAsync(() => !_arrived.IsEmpty);
        await EndsAsync(peer);
        Assert.Contains("did not arrive within 10 s", await _logger.LineWithAsync("Closed a connection"));
    }

    [Theory]
    [InlineData("control")]
    [InlineData("datagram")]
    public async Task Connection_that_delivers_nothing_expires(string lane)
    {
        await using TcpTransport server = Start(TcpHarness.Defaults);
        await EndsAsync(await IntroduceAsync(server, lane));
        Assert.Contains("no message arrived within 10 s", await _logger.LineWithAsync("Closed a connection"));
    }

    [Fact]
    public async Task Connection_of_a_quiet_server_stays()
    {
        await using TcpTransport server = Start(TcpHarness.Defaults);
        RawPeer peer = await IntroduceAsync(server);
        for (int round = 0; round < 2; round++)
        {
            await DeliverAsync(peer, server);
            for (int minutes = 0; minutes < 200; minutes++)
            {
                _time.Advance(TimeSpan.FromMinutes(1));
            }
        }

        Assert.Empty(_logger.Lines);
    }

    [Fact]
    public async Task Unverified_peers_never_lock_out_a_server()
    {
        await using TcpTransport server = Start(TcpHarness.Defaults with { IncomingMax = 8 });
        RawPeer early = await IntroduceAsync(server);
        await DeliverAsync(early, server);
        for (int peers = 0; peers < 30; peers++)
        {
            _ = await IntroduceAsync(server);
        }

        RawPeer late = await IntroduceAsync(server);
        await DeliverAsync(early, server);
        await DeliverAsync(late, server);
    }

    [Fact]
    public async Task Silent_connections_are_evicted_for_new_ones()
    {
        await using TcpTransport server = Start(TcpHarness.Defaults with { IncomingMax = 4 });
        for (int connections = 0; connections < 12; connections++)
        {
            await DeliverAsync(await IntroduceAsync(server), server);
        }
    }

    // The few reader threads are reserved for servers, so that unverified peers cannot slow those down.
    [Fact]
    public async Task Unverified_peers_get_no_thread()
    {
        TaskCompletionSource onThread = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TcpTransport server = Start(TcpHarness.Defaults with { ReaderThreadsMax = 1 }, _ =>
        {
            if (Thread.CurrentThread.Name?.EndsWith(" rc", StringComparison.Ordinal) == true)
            {
                onThread.TrySetResult();
            }
        });
        _ = await IntroduceAsync(server);
        TransportEndpoint other = await _world.StartAsync();
        await Repeat.UntilAsync(
            () => other.Send(server.Address, default, Lane.Control, Pings.Small()), () => onThread.Task.IsCompleted);
    }

    [Fact]
    public async Task Refusals_of_one_cause_share_a_line()
    {
        await using TcpTransport server = Start(TcpHarness.Defaults);
        for (int peers = 0; peers < 40; peers++)
        {
            RawPeer peer = await ConnectAsync(server);
            await peer.SendAsync("GET / HTTP/1.1\r\n\r\n");
            Assert.Equal("", await peer.ReadAsync());
        }

        RawPeer newer = await ConnectAsync(server);
        await newer.SendAsync("RaftSim 3 control\n");
        Assert.Equal("RaftSim 2 refused\n", await newer.ReadAsync());
        Assert.Contains("uses transport version 3", await _logger.LineWithAsync("uses transport version"));
        _time.Advance(TimeSpan.FromMinutes(2));
        Assert.Contains("Closed 39 more connections", await _logger.LineWithAsync("more connections"));
        Assert.Equal(3, _logger.Lines.Count);
    }

    // Wrong reply addresses from unverified peers do not use up resources that servers need.
    [Fact]
    public async Task Queues_of_unreachable_addresses_are_evicted_for_reachable_ones()
    {
        await using TcpTransport sender = Start(TcpHarness.Defaults with { PeersMax = 3 });
        TransportEndpoint other = await _world.StartAsync();
        for (int wrong = 0; wrong < 10; wrong++)
        {
            _ = sender.TrySend(Pings.To(LoopbackAddresses.Next()));
        }

        await Repeat.UntilAsync(() => sender.TrySend(Pings.To(other.Address)), () => other.Count > 0);
    }

    [Fact]
    public void The_largest_cluster_has_a_queue_for_every_server() =>
        Assert.True(TcpHarness.Defaults.PeersMax > Limits.ConfigurationServersMax);

    // A process that may open only a few files reserves some for itself, because it would fail without them.
    [Theory]
    [InlineData(100, 16)]
    [InlineData(1_024, 274)]
    [InlineData(4_096, 1_024)]
    [InlineData(ulong.MaxValue, 1_024)]
    public void Connections_leave_file_descriptors_for_the_server(ulong filesMax, int connectionsMax) =>
        Assert.Equal(connectionsMax, OpenFileLimit.ConnectionsMax(1_024, filesMax));

    // Returns the beginning of a frame.
    private static byte[] Beginning(int length, int sent)
    {
        byte[] bytes = new byte[8 + sent];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, length);
        return bytes;
    }

    private TcpTransport Start(TcpTransportOptions options, Action<Envelope>? received = null)
    {
        TcpTransport transport = new(
            options with { WriteTimeout = RawPeer.WriteTimeout }, received ?? _arrived.Enqueue, logger: _logger, time: _time);
        transport.Start();
        return transport;
    }

    private async Task<RawPeer> ConnectAsync(TcpTransport server)
    {
        _peers.Add(await RawPeer.ConnectAsync(server.BoundEndPoint));
        return _peers[^1];
    }

    private async Task<RawPeer> IntroduceAsync(TcpTransport server, string lane = "control")
    {
        _peers.Add(await RawPeer.IntroducedAsync(server.BoundEndPoint, lane));
        return _peers[^1];
    }

    private async Task DeliverAsync(RawPeer peer, TcpTransport server)
    {
        int before = _arrived.Count;
        await peer.SendAsync(RawPeer.Frame(RawPeer.Body(server.Address, round: 1)));
        await Wait.UntilAsync(() => _arrived.Count > before);
    }

    // Lets time advance until the server closes the connection.
    private async Task EndsAsync(RawPeer peer)
    {
        Task<string> hearing = peer.ReadAsync();
        await Repeat.UntilAsync(() => _time.Advance(Step), () => hearing.IsCompleted);
        Assert.Equal("", await hearing);
    }
}
