using System.Net;
using System.Threading.Channels;
using RaftSim.Integration.Tests.Tls;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests the trial connections of the TCP transport.</summary>
public sealed class TcpTrialTests
{
    private static readonly DiskId Disk = new(1, 2);

    [Theory]
    [InlineData("ok 00000000000000010000000000000002 {0}", "^$")]
    [InlineData("ok 00000000000000010000000000000003 {0}", "advertises the same address, but has another data directory$")]
    [InlineData("ok 00000000000000010000000000000002 clone%3A1", "^it leads to the server that advertises clone:1;")]
    [InlineData("refused", "does not tell its identity")]
    [InlineData("ok", "does not tell its identity")]
    public async Task A_trial_with_a_disk_id_passes_only_with_that_identity(string response, string failure)
    {
        using RawListener listener = new();
        await using TcpTransport transport = Start(TcpHarness.Defaults);
        Task<string> trial = TryAsync(transport, listener.Address, Disk);
        using RawPeer peer = await listener.AcceptAsync();

        Assert.Equal("RaftSim 2 trial\n", await peer.ReadAsync());
        await peer.SendAsync($"RaftSim 2 {response.Replace("{0}", listener.Address.Value, StringComparison.Ordinal)}\n");

        Assert.Matches(failure, await trial);
    }

    [Fact]
    public async Task A_server_tells_its_identity_once_it_knows_it_even_with_the_longest_name()
    {
        ListeningLogger log = new();
        await using TcpTransport acceptor = new(TcpHarness.Defaults, static _ => { }, logger: log);
        acceptor.Start();
        await using TcpTransport dialer = Start(
            TcpHarness.Defaults with { Resolve = static _ => Task.FromResult<IPAddress[]>([IPAddress.Loopback]) });
        ServerAddress name = new($"{string.Join('.', Enumerable.Repeat(new string('a', 62), 4))}:{acceptor.BoundEndPoint.Port}");
        Assert.Contains("does not tell its identity", await TryAsync(dialer, name, Disk), StringComparison.Ordinal);

        acceptor.FindIdentity = () => new(Disk, new(name.Value.ToUpperInvariant()));

        Assert.Equal("", await TryAsync(dialer, name, Disk));
        Assert.Null(log.Find("Warning"));
    }

    [Fact]
    public async Task A_trial_follows_no_redial_even_without_a_disk_id()
    {
        using RawListener meant = new();
        using RawListener other = new();
        int dials = 0;
        await using TcpTransport transport = Start(TcpHarness.Defaults with
        {
            UpgradeToWebSocket = (_, _, _) =>
                throw new RedialException($"dial {Interlocked.Increment(ref dials)}") { Address = other.Address },
        });

        Assert.Equal("dial 1", await TryAsync(transport, meant.Address));
    }

    [Fact]
    public async Task A_trial_without_a_disk_id_sends_only_an_ordinary_handshake()
    {
        using RawListener listener = new();
        await using TcpTransport transport = Start(TcpHarness.Defaults);
        Task<string> trial = TryAsync(transport, listener.Address);
        using RawPeer peer = await listener.AcceptAsync();

        Assert.Equal("RaftSim 2 datagram\n", await peer.ReadAsync());
        await peer.SendAsync("RaftSim 2 ok\n");

        Assert.Equal(("", ""), (await trial, await peer.ReadAsync()));
    }

    [Fact]
    public async Task A_trial_replaces_no_open_connection_and_logs_no_warning()
    {
        Channel<Envelope> received = Channel.CreateUnbounded<Envelope>();
        ListeningLogger log = new();
        await using TcpTransport acceptor = new(TcpHarness.Defaults, one => received.Writer.TryWrite(one), logger: log);
        acceptor.Start();
        using TcpProxy proxy = new(acceptor.Address);
        acceptor.FindIdentity = () => new(Disk, proxy.Address);
        await using TcpTransport dialer = Start(TcpHarness.Defaults);
        await PingAsync(1);

        Assert.Equal("", await TryAsync(dialer, proxy.Address));
        Assert.Equal("", await TryAsync(dialer, proxy.Address, Disk));
        await PingAsync(2);

        Assert.Equal(3, proxy.Connections);
        Assert.Null(log.Find("Warning"));

        async Task PingAsync(ulong round)
        {
            Assert.True(dialer.TrySend(Pings.To(proxy.Address, round, Lane.Datagram)));
            Assert.Equal(round, Pings.RoundOf(await received.Reader.ReadAsync().AsTask().DefaultTimeout()));
        }
    }

    [Fact]
    public async Task A_trial_fails_if_only_the_accepting_side_rejects_the_certificate()
    {
        using TestAuthority old = new("old");
        using TestAuthority renewed = new("renewed");
        TlsOptions files = renewed.Issue();
        await File.AppendAllTextAsync(files.CaFile, await File.ReadAllTextAsync(old.CaFile));
        using TlsCertificates trustsBoth = TlsCertificates.Open(files);
        using TlsCertificates trustsOld = old.Open();
        await using TcpTransport dialer = Start(TcpHarness.Defaults with { Certificates = trustsBoth });
        await using TcpTransport acceptor = Start(TcpHarness.Defaults with { Certificates = trustsOld });

        // TLS 1.2 reports the rejection within its own handshake.
        Assert.Matches("does not accept the certificate|TLS failed", await TryAsync(dialer, acceptor.Address));
    }

    [Fact]
    public async Task A_trial_ends_with_its_transport()
    {
        using RawListener listener = new();
        await using TcpTransport transport = Start(TcpHarness.Defaults with { ConnectTimeout = TimeSpan.FromDays(1) });
        Task<string> trial = TryAsync(transport, listener.Address);
        using RawPeer peer = await listener.AcceptAsync();

        await transport.DisposeAsync();

        Assert.NotEmpty(await trial);
    }

    private static TcpTransport Start(TcpTransportOptions options) =>
        TcpHarness.Open(options, new("127.0.0.1:0"), static _ => { });

    private static Task<string> TryAsync(TcpTransport transport, ServerAddress address, DiskId? disk = null)
    {
        TaskCompletionSource<string> completed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        transport.StartTrial(address, disk, completed.SetResult);
        return completed.Task.DefaultTimeout();
    }
}
