using System.Net;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Integration.Tests.Tls;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests that a transport does not blame a peer for its own pause, which is a jump of the system clock here.</summary>
public sealed class PausedTransportTests
{
    private static readonly TimeSpan _pause = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider _system = new();
    private readonly ListeningLogger _log = new();

    [Fact]
    public void A_timeout_is_suspended_by_a_pause_and_expires_afterwards()
    {
        ListeningTime time = new(_system);
        using CancellationTokenSource timeout = new(TimeSpan.FromSeconds(2), time);
        _system.Advance(_pause);
        Listen(tenths: 15);
        Assert.False(timeout.IsCancellationRequested);
        Listen(tenths: 5);
        Assert.True(timeout.IsCancellationRequested);

        void Listen(int tenths)
        {
            for (int i = 0; i < tenths; i++)
            {
                _system.Advance(TimeSpan.FromMilliseconds(100));
                _ = time.RunTimers();
            }
        }
    }

    [Fact]
    public void A_disposed_timer_cannot_be_started_again()
    {
        ListeningTime time = new(_system);
        bool hasFired = false;
        ITimer timer = time.CreateTimer(_ => hasFired = true, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        timer.Dispose();

        Assert.False(timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan));
        _ = time.RunTimers();
        Assert.False(hasFired);
    }

    [Fact]
    public async Task Handshakes_and_incomplete_frames_outlast_a_pause()
    {
        await using TcpHarness world = new(TcpHarness.Defaults with { SystemTime = _system }, _log);
        TransportEndpoint a = await world.StartAsync();
        using RawListener listener = new();
        using RawPeer dialed = await DialAsync(a, listener);
        using RawPeer inHandshake = await RawPeer.ConnectAsync(IPEndPoint.Parse(a.Address.Value));
        using RawPeer inFrame = await RawPeer.IntroducedAsync(IPEndPoint.Parse(a.Address.Value));
        byte[] frame = RawPeer.Frame(RawPeer.Body(a.Address, round: 1));
        await inFrame.SendAsync(frame[..10]);

        _system.Advance(_pause);

        await dialed.SendAsync("RaftSim 2 ok\n");
        Assert.Equal(a.Id, (await dialed.ReadFrameAsync()).From);
        await inHandshake.SendAsync("RaftSim 2 bulk\n");
        Assert.Equal("RaftSim 2 ok\n", await inHandshake.ReadAsync());
        await inFrame.SendAsync(frame[10..]);
        await Wait.UntilAsync(() => a.Count == 1);
        Assert.Empty(_log.Lines);
    }

    [Fact]
    public async Task A_dial_that_the_peer_ended_meanwhile_names_the_pause()
    {
        await using TcpHarness world = new(TcpHarness.Defaults with { SystemTime = _system }, _log);
        using RawListener listener = new();
        using (await DialAsync(await world.StartAsync(), listener))
        {
            _system.Advance(_pause);
        }

        Assert.Contains("this server stalled while connecting", await _log.LineWithAsync("Cannot reach"));
    }

    [Theory]
    [InlineData(new byte[0])]
    [InlineData(new byte[] { TcpChannel.TlsHandshake, 3, 1 })]
    public async Task A_peer_that_gives_up_its_handshake_causes_no_warning(byte[] sent)
    {
        using TestAuthority authority = new();
        await using TcpHarness world =
            new(TcpHarness.Defaults with { SystemTime = _system, Certificates = authority.Open() }, _log);
        TransportEndpoint a = await world.StartAsync();
        using (RawPeer peer = await RawPeer.ConnectAsync(IPEndPoint.Parse(a.Address.Value)))
        {
            await peer.SendAsync(sent);
        }

        Assert.StartsWith("Debug: ", await _log.LineWithAsync("connection from"));
    }

    private static async Task<RawPeer> DialAsync(TransportEndpoint from, RawListener to)
    {
        Assert.True(from.Send(to.Address, default, Lane.Control, Pings.Small()));
        RawPeer peer = await to.AcceptAsync();
        Assert.Equal("RaftSim 2 control\n", await peer.ReadAsync());
        return peer;
    }
}
