using System.Threading.Channels;
using RaftSim.Integration.Tests.Tls;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests the trial connections of the TCP transport.</summary>
public sealed class TcpTrialTests
{
    [Fact]
    public async Task A_trial_sends_only_a_handshake_that_the_last_release_accepts()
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
        await using TcpTransport dialer = Start(TcpHarness.Defaults);
        await PingAsync(1);

        Assert.Equal("", await TryAsync(dialer, proxy.Address));
        await PingAsync(2);

        Assert.Equal(2, proxy.Connections);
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

    private static Task<string> TryAsync(TcpTransport transport, ServerAddress address)
    {
        TaskCompletionSource<string> completed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        transport.StartTrial(address, completed.SetResult);
        return completed.Task.DefaultTimeout();
    }
}
