using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests how a transport opens, breaks and closes connections.</summary>
public sealed class TcpTransportTests
{
    // A port that is in use is reported in one line with its address, which the command line can print.
    [Fact]
    public async Task A_port_in_use_is_reported_with_its_address()
    {
        await using TcpTransport first = new(TcpHarness.Defaults, _ => { });
        first.Start();
        await using TcpTransport second = new(TcpHarness.Defaults with { Listen = first.BoundEndPoint }, _ => { });
        TransportStartException fault = Assert.Throws<TransportStartException>(second.Start);
        Assert.Equal($"cannot listen at {first.Address}: the port is in use", fault.Message);
        Assert.Equal(first.Address, fault.Address);
    }

    [Fact]
    public async Task An_address_of_another_machine_is_reported()
    {
        await using TcpTransport transport = new(
            TcpHarness.Defaults with { Listen = new(IPAddress.Parse("192.0.2.1"), 0) }, _ => { });
        TransportStartException fault = Assert.Throws<TransportStartException>(transport.Start);
        Assert.Equal("cannot listen at 192.0.2.1:0: this machine does not have that address", fault.Message);
    }

    [Fact]
    public async Task Sending_before_the_start_and_after_the_end_is_refused()
    {
        TcpTransport transport = new(TcpHarness.Defaults, _ => { });
        Assert.False(transport.TrySend(Pings.To(new("127.0.0.1:1"))));
        transport.Start();
        ServerAddress self = transport.Address;
        Assert.True(transport.TrySend(Pings.To(self)));
        await transport.DisposeAsync();
        await transport.DisposeAsync();
        Assert.False(transport.TrySend(Pings.To(self)));
        Assert.False(transport.TrySend(Pings.To(new("127.0.0.1:1"))));
    }

    [Fact]
    public async Task Message_that_cannot_be_written_is_refused()
    {
        ListeningLogger logger = new();
        await using TcpHarness world = new(logger: logger);
        TransportEndpoint a = await world.StartAsync();
        TransportEndpoint b = await world.StartAsync();
        Assert.False(a.Send(b, Lane.Control, ServerMessage.Of(default(RaftMessage))));
        Assert.False(a.Send(b, (Lane)9, Pings.Small()));
        await logger.LineWithAsync("cannot be written");
        Assert.True(a.Send(b, Lane.Control, Pings.Small(2)));
        await Wait.UntilAsync(() => b.Count == 1);
    }

    [Fact]
    public async Task Unreachable_server_is_reported_and_logged_once()
    {
        ListeningLogger logger = new();
        await using TcpHarness world = new(logger: logger);
        TransportEndpoint b = await world.StartAsync();
        await TransportHarness.CloseAsync(b);
        int reports = 0;
        await using TcpTransport a = new(
            TcpHarness.Defaults, _ => { }, address => Interlocked.Add(ref reports, address == b.Address ? 1 : 100), logger);
        a.Start();
        await Repeat.UntilAsync(() => a.TrySend(Pings.To(b.Address)), () => Volatile.Read(ref reports) >= 3);
        Assert.InRange(Volatile.Read(ref reports), 3, 99);
        await world.OpenAsync(b);
        await Repeat.UntilAsync(() => a.TrySend(Pings.To(b.Address)), () => b.Count >= 1);
        await logger.LineWithAsync($"Information: Reached {b.Address} again");
        Assert.Single(logger.Lines, line => line.StartsWith("Warning: Cannot reach", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_former_peer_that_is_only_inquired_causes_no_warning()
    {
        ListeningLogger logger = new();
        await using TcpHarness world = new();
        TransportEndpoint former = await world.StartAsync();
        await TransportHarness.CloseAsync(former);
        int reports = 0;
        await using TcpTransport a = new(TcpHarness.Defaults, _ => { }, _ => Interlocked.Increment(ref reports), logger);
        a.Start();
        Announcement any = (Announcement)new EnvelopeSamples(1).Envelope(ServerMessageKind.Announcement).Message.Body!;
        ServerMessage message = ServerMessage.Of(any with { InquiringCluster = new(1, 2) });
        Envelope inquiry = Pings.To(former.Address) with { Message = message };

        await Repeat.UntilAsync(() => a.TrySend(inquiry), () => Volatile.Read(ref reports) >= 2);
        Assert.Null(logger.Find("Cannot reach"));

        await Repeat.UntilAsync(() => a.TrySend(Pings.To(former.Address)), () => logger.Find("Cannot reach") is not null);
    }

    [Fact]
    public async Task Another_reason_is_logged_too()
    {
        ListeningLogger logger = new();
        await using TcpHarness world = new(logger: logger);
        TransportEndpoint b = await world.StartAsync();
        await TransportHarness.CloseAsync(b);
        await using TcpTransport a = new(TcpHarness.Defaults, _ => { }, _ => { }, logger);
        a.Start();
        await Repeat.UntilAsync(() => a.TrySend(Pings.To(b.Address)), () => logger.Lines.Any(IsWarning));

        using RawListener other = new(IPEndPoint.Parse(b.Address.Value));
        _ = Task.Run(async () =>
        {
            while (true)
            {
                using RawPeer caller = await other.AcceptAsync();
                await caller.SendAsync("220 another program\r\n");
            }
        });
        await Repeat.UntilAsync(() => a.TrySend(Pings.To(b.Address)), () => logger.Lines.Where(IsWarning).Distinct().Count() > 1);

        static bool IsWarning(string line) => line.StartsWith("Warning: Cannot reach", StringComparison.Ordinal);
    }

    // After a failed attempt, old messages are dropped, because they are useless to Raft by then.
    [Fact]
    public async Task Failed_attempt_drops_what_waited_for_it()
    {
        await using TcpHarness world = new();
        using RawListener listener = new();
        TransportEndpoint a = await world.StartAsync();
        Assert.True(a.Send(listener.Address, default, Lane.Control, Pings.Small()));
        using (RawPeer first = await listener.AcceptAsync())
        {
            Assert.Equal("RaftSim 2 control\n", await first.ReadAsync());
        }

        using RawPeer second = await listener.AcceptAsync(() => a.Send(listener.Address, default, Lane.Control, Pings.Small(2)));
        await second.WelcomeAsync();
        Assert.Equal(2UL, Pings.RoundOf(await second.ReadFrameAsync()));
    }

    [Fact]
    public async Task A_server_that_has_returned_gets_its_reply_despite_the_backoff()
    {
        TimeSpan backoff = TimeSpan.FromHours(1);
        await using TcpHarness world = new(TcpHarness.Defaults with { BackoffMin = backoff, BackoffMax = backoff });
        TransportEndpoint leader = await world.StartAsync();
        TransportEndpoint follower = await world.StartAsync();
        ServerMessage message = Pings.Small();
        await TransportHarness.CloseAsync(follower);
        await Wait.UntilAsync(() => !leader.Send(follower, Lane.Bulk, message));

        await world.OpenAsync(follower);
        Assert.True(follower.Send(leader, Lane.Control, message));
        await Wait.UntilAsync(() => leader.Count == 1);

        Assert.True(leader.Send(follower, Lane.Bulk, message));
        await Wait.UntilAsync(() => follower.Count == 1);
    }

    [Theory]
    [InlineData("HTTP/1.1 400 Bad Request\r\n\r\n", "the program at that address is not a RaftSim server")]
    [InlineData("RaftSim 3 refused\n", "it uses transport version 3, but this server uses 2")]
    [InlineData("RaftSim 3 ok\n", "it uses transport version 3, but this server uses 2")]
    public async Task A_program_that_is_not_a_server_is_reported(string response, string reason)
    {
        ListeningLogger logger = new();
        await using TcpHarness world = new(logger: logger);
        using RawListener listener = new();
        TransportEndpoint a = await world.StartAsync();
        Assert.True(a.Send(listener.Address, default, Lane.Bulk, Pings.Small()));
        using RawPeer peer = await listener.AcceptAsync();
        Assert.Equal("RaftSim 2 bulk\n", await peer.ReadAsync());
        await peer.SendAsync(response);
        Assert.Equal($"Warning: Cannot reach {listener.Address}: {reason}", await logger.LineWithAsync("Cannot reach"));
    }

    [Fact]
    public async Task A_server_that_is_too_old_is_reported_once_and_not_offered_its_version()
    {
        ListeningLogger logger = new();
        await using TcpHarness world = new(logger: logger);
        using RawListener old = new();
        TransportEndpoint a = await world.StartAsync();
        for (int attempt = 0; attempt < 4; attempt++)
        {
            using RawPeer peer = await old.AcceptAsync(() => a.Send(old.Address, default, Lane.Bulk, Pings.Small()));
            Assert.Equal("RaftSim 2 bulk\n", await peer.ReadAsync());
            await peer.SendAsync("RaftSim 1 refused\n");
            Assert.Equal("", await peer.ReadAsync());
        }

        Assert.Equal(
            $"Warning: Cannot reach {old.Address}: it runs RaftSim 0.13.0 or earlier, which is too old for this server: upgrade "
            + "the cluster to 0.14.0 first, or stop all servers and upgrade them together",
            Assert.Single(logger.Lines));
    }

    [Fact]
    public async Task A_stuck_connection_is_closed_and_reopened()
    {
        ListeningLogger logger = new();
        await using TcpHarness world = new(logger: logger);
        using RawListener listener = new();
        TransportEndpoint a = await world.StartAsync();
        ServerMessage large = Pings.Large();
        Assert.True(a.Send(listener.Address, default, Lane.Bulk, large));
        using RawPeer stuck = await listener.AcceptAsync();
        await stuck.WelcomeAsync();
        (await listener.AcceptAsync(() => a.Send(listener.Address, default, Lane.Bulk, large))).Dispose();
        await logger.LineWithAsync($"The Bulk connection to {listener.Address} ended");
    }

    [Fact]
    public async Task Corruption_in_transit_is_survived()
    {
        await using TcpHarness world = new();
        TransportEndpoint a = await world.StartAsync();
        TransportEndpoint b = await world.StartAsync();
        using TcpProxy relay = new(b.Address) { CorruptByte = 100 };
        ulong round = 0;
        await Repeat.UntilAsync(() => a.Send(relay.Address, b.Id, Lane.Control, Pings.Small(++round)), () => b.Count >= 5);
        Assert.InRange(relay.Connections, 2, int.MaxValue);
        ulong[] rounds = [.. b.Arrived.Select(Pings.RoundOf)];
        Assert.Equal(rounds.Order().Distinct(), rounds);
        AssertEach(b.Arrived, envelope => Assert.Equal(a.Id, envelope.From));
    }

    [Theory]
    [InlineData("127.0.0.1", "localhost")]
    [InlineData("::1", "[::1]")]
    public async Task Server_is_reached_by_name_and_by_ipv6(string listen, string host)
    {
        IPAddress address = IPAddress.Parse(listen);
        if (address.AddressFamily == AddressFamily.InterNetworkV6 && !NetworkInterface.GetAllNetworkInterfaces()
            .Any(one => one.GetIPProperties().UnicastAddresses.Any(own => own.Address.Equals(address))))
        {
            return;
        }

        await using TcpHarness world = new(TcpHarness.Defaults with { Listen = new(address, 0) }, isolated: false);
        TransportEndpoint a = await world.StartAsync();
        TcpTransport transport = (TcpTransport)a.Transport!;
        ServerAddress name = new($"{host}:{transport.BoundEndPoint.Port}");
        Assert.True(a.Send(name, a.Id, Lane.Control, Pings.Small()));
        await Wait.UntilAsync(() => a.Count == 1);
    }

    [Fact]
    public async Task An_idle_connection_is_closed_and_reopened()
    {
        await using TcpHarness world = new(
            TcpHarness.Defaults with { IdleTimeout = TimeSpan.FromMilliseconds(40), WriteTimeout = RawPeer.WriteTimeout });
        using RawListener listener = new();
        TransportEndpoint a = await world.StartAsync();
        for (int round = 0; round < 2; round++)
        {
            using RawPeer server =
                await listener.AcceptAsync(() => a.Send(listener.Address, default, Lane.Control, Pings.Small()));
            await server.WelcomeAsync();
            while (await server.ReadAsync() != "")
            {
                // Reads until the connection is closed.
            }
        }
    }

    [Fact]
    public async Task Disposal_leaks_nothing()
    {
        await using TcpHarness world = new();
        TransportEndpoint a = await world.StartAsync();
        TransportEndpoint b = await world.StartAsync();
        foreach (Lane lane in Enum.GetValues<Lane>())
        {
            Assert.True(a.Send(b, lane, Pings.Small()));
            Assert.True(b.Send(a, lane, Pings.Small()));
        }

        await Wait.UntilAsync(() => a.Count == 3 && b.Count == 3);
        TcpTransport transport = (TcpTransport)a.Transport!;
        using RawPeer peer = await RawPeer.IntroducedAsync(transport.BoundEndPoint);
        using RawPeer silent = await RawPeer.ConnectAsync(transport.BoundEndPoint);
        Assert.NotEqual(0, ThreadsOf(transport));
        await TransportHarness.CloseAsync(a);
        // A joined thread has ended for this process, but the system may list it for a moment longer.
        await Wait.UntilAsync(() => ThreadsOf(transport) is null or 0);
        Assert.Equal("", await peer.ReadAsync());
        Assert.Equal("", await silent.ReadAsync());
        await world.OpenAsync(a);
    }

    [Fact]
    public async Task Disposal_does_not_wait_for_a_stuck_peer()
    {
        await using TcpHarness world = new(TcpHarness.Defaults with
        {
            WriteTimeout = TimeSpan.FromMinutes(10),
            ConnectTimeout = TimeSpan.FromMinutes(10),
        });
        TransportEndpoint a = await world.StartAsync();
        using RawListener listener = new();
        using RawListener mute = new();
        ServerMessage large = Pings.Large();
        Assert.True(a.Send(mute.Address, default, Lane.Control, Pings.Small()));
        Assert.True(a.Send(listener.Address, default, Lane.Bulk, large));
        using RawPeer stuck = await listener.AcceptAsync();
        await stuck.WelcomeAsync();
        await Wait.UntilAsync(() => !a.Send(listener.Address, default, Lane.Bulk, large));
        await TransportHarness.CloseAsync(a).DefaultTimeout();
    }

    [Fact]
    public async Task Many_threads_send_while_the_receiver_comes_and_goes()
    {
        await using TcpHarness world = new();
        TransportEndpoint a = await world.StartAsync();
        TransportEndpoint b = await world.StartAsync();
        ITransport transport = a.Transport!;
        ServerAddress address = b.Address;
        using StopSignal stop = new();
        Task[] senders = [.. Enumerable.Range(0, 4).Select(sender => Task.Factory.StartNew(
            () =>
            {
                while (!stop.IsSet)
                {
                    _ = transport.TrySend(Pings.To(address, lane: (Lane)(sender % 3)));
                    Thread.Yield();
                }
            },
            TaskCreationOptions.LongRunning))];
        for (int restarts = 0; restarts < 5; restarts++)
        {
            int before = b.Count;
            await Wait.UntilAsync(() => b.Count > before + 20);
            await TransportHarness.CloseAsync(b);
            await world.OpenAsync(b);
        }

        await TransportHarness.CloseAsync(a);
        stop.Set();
        await Task.WhenAll(senders).DefaultTimeout();
        AssertEach(b.Arrived, envelope => Assert.Equal(ServerMessageKind.StatsRequest, envelope.Message.Kind));
    }

    [Fact]
    public void Options_out_of_range_are_refused()
    {
        ArgumentException fault = Assert.Throws<ArgumentException>(
            () => new TcpTransport(TcpHarness.Defaults with { QueueMessagesMax = 0 }, _ => { }));
        Assert.Equal("QueueMessagesMax 0: must be positive (Parameter 'QueueMessagesMax')", fault.Message);
    }

    // Returns the number of threads of a transport, or null if the system does not show their names.
    private static int? ThreadsOf(TcpTransport transport)
    {
        const string Tasks = "/proc/self/task";
        string mark = $"raft:{transport.BoundEndPoint.Port} ";
        return OperatingSystem.IsLinux()
            ? Directory.GetDirectories(Tasks).Count(task => NameOf(task).StartsWith(mark, StringComparison.Ordinal))
            : null;
    }

    private static string NameOf(string task)
    {
        try
        {
            return File.ReadAllText(Path.Combine(task, "comm"));
        }
        catch (IOException)
        {
            return "";
        }
    }
}
