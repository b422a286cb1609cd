using System.Net.Security;
using System.Net.Sockets;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>Tests which connections a server with TLS refuses, and how both sides report it.</summary>
public sealed class TlsRefusalTests : IAsyncLifetime, IAsyncDisposable
{
    private readonly TestAuthority _authority = new();
    private readonly TestAuthority _foreign = new("foreign authority");
    private readonly ListeningLogger _logger = new();
    private readonly ListeningLogger _dialer = new();
    private readonly TaskCompletionSource<Envelope> _received = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TcpTransport _server = null!;

    public Task InitializeAsync()
    {
        _server = new(
            TcpHarness.Defaults with { Certificates = _authority.Open() },
            message => _received.TrySetResult(message),
            logger: _logger);
        _server.Start();
        return Task.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _authority.Dispose();
        _foreign.Dispose();
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    [Theory]
    [InlineData("server.global.nomad", 0, 10, null)]
    [InlineData("client.global.nomad", 0, 10, "for client.global.nomad, localhost, not for server.global.nomad")]
    [InlineData("server.west.nomad", 0, 10, "for server.west.nomad, localhost, not for server.global.nomad")]
    [InlineData("server.global.nomad", -9, -2, "its certificate expired at ")]
    [InlineData("server.global.nomad", 2, 9, "its certificate is valid only from ")]
    public async Task The_certificate_decides_whether_a_peer_is_accepted(string name, int fromDay, int toDay, string? reason)
    {
        TlsOptions options = _authority.Issue(name, TimeSpan.FromDays(fromDay), TimeSpan.FromDays(toDay));
        await SendAsync(options, reason);
    }

    // A certificate of another authority is refused, even if the other side trusts both.
    [Fact]
    [Vetted]
    public async Task Other_authority_is_refused()
    {
        TlsOptions options = _foreign.Issue();
        await File.AppendAllTextAsync(options.CaFile, await File.ReadAllTextAsync(_authority.CaFile));
        await SendAsync(options, $"its certificate is not signed by a CA in {_authority.CaFile}");
    }

    [Fact]
    [Vetted]
    public async Task A_server_of_another_authority_gets_no_message()
    {
        TlsOptions options = _foreign.Issue();
        await File.AppendAllTextAsync(options.CaFile, await File.ReadAllTextAsync(_authority.CaFile));
        using TlsCertificates certificates = TlsCertificates.Open(options);
        await using TcpTransport other = new(
            TcpHarness.Defaults with { Certificates = certificates }, message => _received.TrySetResult(message));
        other.Start();

        Assert.True(_server.TrySend(Pings.To(other.Address)));

        Assert.Contains("is not signed by a CA", await _logger.LineWithAsync("Cannot reach"), StringComparison.Ordinal);
        Assert.False(_received.Task.IsCompleted);
    }

    [Fact]
    [Vetted]
    public async Task Client_without_certificate_is_refused()
    {
        using TcpClient client = new();
        await client.ConnectAsync(_server.BoundEndPoint);
        await using SslStream tls = new(client.GetStream());
        await tls.AuthenticateAsClientAsync(_authority.Trusted("server.global.nomad"));
        await Assert.ThrowsAnyAsync<IOException>(() => tls.ReadExactlyAsync(new byte[1]).AsTask().DefaultTimeout());
        Assert.EndsWith(": it has no certificate", await _logger.LineWithAsync("Closed a connection"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Plain_text_is_refused_without_a_flood()
    {
        int attempts = 0;
        await using TcpTransport plain = new(TcpHarness.Defaults, _ => { }, _ => Interlocked.Increment(ref attempts), _dialer);
        plain.Start();
        await Repeat.UntilAsync(() => plain.TrySend(Pings.To(_server.Address)), () => Volatile.Read(ref attempts) >= 20);

        Assert.Contains("it accepts only connections with TLS", Assert.Single(_dialer.Lines), StringComparison.Ordinal);
        Assert.EndsWith(
            ": the other side does not use TLS, which this server requires",
            Assert.Single(_logger.Lines), StringComparison.Ordinal);
    }

    // The same for a server with TLS that meets one without.
    [Fact]
    [Vetted]
    public async Task Server_without_tls_is_not_used()
    {
        await using TcpTransport plain = new(TcpHarness.Defaults, _ => { }, logger: _dialer);
        plain.Start();
        Assert.True(_server.TrySend(Pings.To(plain.Address)));
        Assert.Contains("TLS failed", await _logger.LineWithAsync("Cannot reach"), StringComparison.Ordinal);
        Assert.Contains(
            "uses TLS, for which this server has no certificate", await _dialer.LineWithAsync("Closed a connection"),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_incomplete_handshake_times_out()
    {
        using RawPeer peer = await RawPeer.ConnectAsync(_server.BoundEndPoint);
        await peer.SendAsync([22, 3, 1, 0, 200, 1]);
        Assert.Equal("", await peer.ReadAsync());
        Assert.Contains("it sent no data", await _logger.LineWithAsync("Closed a connection"), StringComparison.Ordinal);
    }

    // Sends a message with this certificate. It arrives, or both sides say why not.
    private async Task SendAsync(TlsOptions options, string? reason)
    {
        options.VerifyServerHostname = false;
        using TlsCertificates certificates = TlsCertificates.Open(options);
        await using TcpTransport other = new(TcpHarness.Defaults with { Certificates = certificates }, _ => { }, logger: _dialer);
        other.Start();
        Assert.True(other.TrySend(Pings.To(_server.Address)));
        if (reason is null)
        {
            Assert.Equal("sender", (await _received.Task.DefaultTimeout()).From.Value);
            return;
        }

        Assert.Contains(reason, await _logger.LineWithAsync("Closed a connection"), StringComparison.Ordinal);
        Assert.Contains(
            "it does not accept the certificate of this server",
            await _dialer.LineWithAsync("Cannot reach"),
            StringComparison.Ordinal);
        Assert.False(_received.Task.IsCompleted);
    }
}
