using System.Buffers.Binary;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests how a listening transport treats connections from other programs and from defective servers.</summary>
public sealed class TcpInvalidPeerTests : IAsyncLifetime, IAsyncDisposable
{
    private readonly ListeningLogger _logger = new();
    private TcpHarness _world = null!;
    private TransportEndpoint _server = null!;

    private TcpTransport Transport => (TcpTransport)_server.Transport!;

    public Task InitializeAsync() => StartAsync(TcpHarness.Defaults);

    private async Task StartAsync(TcpTransportOptions options)
    {
        _world = new(options with { WriteTimeout = RawPeer.WriteTimeout }, _logger);
        _server = await _world.StartAsync();
    }

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    [Theory]
    [InlineData("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")]
    [InlineData("\n")]
    [InlineData("\u0016\u0003\u0001\u0002\u0001 nothing that ends, nothing that ends, nothing that ends, nothing that ends")]
    [InlineData("RaftSim\n")]
    [InlineData("RaftSim 2 control\nand more")]
    public async Task Invalid_input_is_refused(string nonsense)
    {
        using RawPeer peer = await RawPeer.ConnectAsync(Transport.BoundEndPoint);
        await peer.SendAsync(nonsense);
        Assert.Equal("", await peer.ReadAsync());
        Assert.Contains("not a RaftSim server", await _logger.LineWithAsync("Warning: Closed a connection"));
        await StillServesAsync();
    }

    [Fact]
    public async Task A_silent_connection_is_closed()
    {
        await _world.DisposeAsync();
        await StartAsync(TcpHarness.Defaults with { ConnectTimeout = TimeSpan.FromSeconds(2) });
        using RawPeer peer = await RawPeer.ConnectAsync(Transport.BoundEndPoint);
        Assert.Equal("", await peer.ReadAsync());
        Assert.Contains("it sent no data", await _logger.LineWithAsync("Closed a connection"));
        await StillServesAsync();
    }

    [Theory]
    [InlineData("RaftSim 1 control\n", "too old for this server: upgrade the cluster to 0.14.0 first, or stop all servers")]
    [InlineData("RaftSim 3 control\n", "uses transport version 3")]
    [InlineData("RaftSim 2 express\n", "asks for express, which this server does not accept")]
    public async Task Other_version_is_refused_with_an_answer(string hello, string reason)
    {
        for (int attempt = 0; attempt < 3; attempt++)
        {
            using RawPeer other = await RawPeer.ConnectAsync(Transport.BoundEndPoint);
            await other.SendAsync(hello);
            Assert.Equal("RaftSim 2 refused\n", await other.ReadAsync());
            Assert.Equal("", await other.ReadAsync());
        }

        Assert.Contains(reason, Assert.Single(_logger.Lines));
        await StillServesAsync();
    }

    // If a server opens a stream to one that does not accept streams yet, it is refused without a warning,
    // because it will try again.
    [Fact]
    public async Task A_stream_that_arrives_too_early_causes_no_warning()
    {
        using RawPeer early = await RawPeer.ConnectAsync(Transport.BoundEndPoint);
        await early.SendAsync("RaftSim 2 stream\n");
        Assert.Equal("RaftSim 2 refused\n", await early.ReadAsync());
        Assert.StartsWith("Debug: ", await _logger.LineWithAsync("asks for stream"), StringComparison.Ordinal);
        await StillServesAsync();
    }

    [Theory]
    [InlineData(Limits.MessageBytesMax + 1)]
    [InlineData(int.MaxValue)]
    [InlineData(-1)]
    public async Task Frame_of_impossible_size_ends_the_connection(int length)
    {
        using RawPeer peer = await RawPeer.IntroducedAsync(Transport.BoundEndPoint);
        byte[] header = new byte[8];
        BinaryPrimitives.WriteInt32LittleEndian(header, length);
        await peer.SendAsync(header);
        Assert.Equal("", await peer.ReadAsync());
        Assert.Contains($"a frame of {(uint)length} bytes", await _logger.LineWithAsync("Closed a connection"));
        await StillServesAsync();
    }

    // A message that was corrupted in transit is never delivered (ITransport: never changes one).
    [Fact]
    public async Task A_corrupt_frame_ends_the_connection()
    {
        using RawPeer peer = await RawPeer.IntroducedAsync(Transport.BoundEndPoint);
        byte[] frame = RawPeer.Frame(RawPeer.Body(_server.Address, round: 1));
        frame[^1] ^= 4;
        await peer.SendAsync(frame);
        Assert.Equal("", await peer.ReadAsync());
        Assert.Contains("wrong checksum", await _logger.LineWithAsync("Closed a connection"));
        Assert.Equal(0, _server.Count);
        await StillServesAsync();
    }

    // During an upgrade, a server skips messages that only newer servers understand, and handles the others.
    [Fact]
    public async Task A_message_of_a_newer_format_is_skipped()
    {
        using RawPeer peer = await RawPeer.IntroducedAsync(Transport.BoundEndPoint);
        byte[] newer = RawPeer.Body(_server.Address, round: 1);
        newer[0] = 2;
        await peer.SendAsync([.. RawPeer.Frame(newer), .. RawPeer.Frame(newer)]);
        await peer.SendAsync(RawPeer.Frame(RawPeer.Body(_server.Address, round: 5)));
        await Wait.UntilAsync(() => _server.Count == 1);
        Assert.Equal(5UL, Pings.RoundOf(_server.Arrived[0]));
        Assert.Single(_logger.Lines, line => line.Contains("format version 2 is newer than 1", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Frames_arrive_byte_by_byte()
    {
        using RawPeer peer = await RawPeer.IntroducedAsync(Transport.BoundEndPoint, "datagram");
        byte[] stream =
        [
            .. RawPeer.Frame(RawPeer.Body(_server.Address, round: 1)),
            .. RawPeer.Frame(RawPeer.Body(_server.Address, round: 2)),
        ];
        foreach (byte one in stream)
        {
            await peer.SendAsync([one]);
        }

        await Wait.UntilAsync(() => _server.Count == 2);
    }

    [Fact]
    public async Task Failing_receiver_ends_the_connection_only()
    {
        await using TcpTransport transport = new(
            TcpHarness.Defaults, _ => throw new InvalidOperationException("planted"), logger: _logger);
        transport.Start();
        using RawPeer peer = await RawPeer.IntroducedAsync(transport.BoundEndPoint);
        await peer.SendAsync(RawPeer.Frame(RawPeer.Body(transport.Address, round: 1)));
        Assert.Equal("", await peer.ReadAsync());
        await _logger.LineWithAsync("The receiver failed");
        using RawPeer again = await RawPeer.IntroducedAsync(transport.BoundEndPoint);
    }

    [Fact]
    public async Task Connections_beyond_the_limit_are_closed()
    {
        await using TcpTransport transport = new(TcpHarness.Defaults with { IncomingMax = 1 }, _ => { }, logger: _logger);
        transport.Start();
        using RawPeer first = await RawPeer.IntroducedAsync(transport.BoundEndPoint);
        using RawPeer second = await RawPeer.IntroducedAsync(transport.BoundEndPoint);
        Assert.Equal("", await first.ReadAsync());
        Assert.Contains("too many connections", await _logger.LineWithAsync("Closed a connection"));
    }

    private async Task StillServesAsync()
    {
        int before = _server.Count;
        TransportEndpoint other = await _world.StartAsync();
        Assert.True(other.Send(_server, Lane.Control, Pings.Small(9)));
        await Wait.UntilAsync(() => _server.Count == before + 1);
    }
}
