using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>Tests the operator API over HTTPS.</summary>
public sealed class HttpsTests : IDisposable
{
    private const string Path = "/v1/regions";

    private readonly TestAuthority _authority = new();
    private readonly ListeningLogger _logger = new();

    public void Dispose() => _authority.Dispose();

    // The API answers over TLS in both versions of HTTP, so that gRPC clients can use the same port.
    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task Both_versions_of_http_are_served(string version)
    {
        using TlsCertificates certificates = _authority.Open();
        await using WebApplication web = await StartAsync(certificates);
        using HttpClient client = NewClient();
        client.DefaultRequestVersion = new Version(version);
        client.DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        using HttpResponseMessage reply = await client.GetAsync(web.Urls.Single() + Path);
        Assert.Equal((HttpStatusCode.OK, new Version(version)), (reply.StatusCode, reply.Version));
        Assert.StartsWith("https://", web.Urls.Single(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1.1", "raft.example", HttpStatusCode.OK)]
    [InlineData("2.0", "RAFT.example:4646", HttpStatusCode.OK)]
    [InlineData("1.1", "other.example", HttpStatusCode.Forbidden)]
    public async Task A_browser_may_use_the_names_of_the_certificate(string version, string host, HttpStatusCode status)
    {
        TlsOptions options = _authority.Issue("raft.example");
        options.VerifyServerHostname = false;
        using TlsCertificates certificates = TlsCertificates.Open(options);
        await using WebApplication web = await StartAsync(certificates);
        SslClientAuthenticationOptions tls = _authority.Trusted("127.0.0.1");
        tls.RemoteCertificateValidationCallback = static (_, _, _, errors) =>
            errors is SslPolicyErrors.None or SslPolicyErrors.RemoteCertificateNameMismatch;
        using HttpClient client = new(new SocketsHttpHandler { SslOptions = tls });
        client.DefaultRequestVersion = new Version(version);
        client.DefaultRequestHeaders.Host = host;
        client.DefaultRequestHeaders.Add("User-Agent", "Mozilla/5.0");
        using HttpResponseMessage reply = await client.GetAsync(web.Urls.Single() + Path);
        Assert.Equal(status, reply.StatusCode);
    }

    [Fact]
    [Vetted]
    public async Task Clients_may_need_a_certificate()
    {
        TlsOptions options = _authority.Issue();
        options.VerifyHttpsClient = true;
        using TlsCertificates certificates = TlsCertificates.Open(options);
        await using WebApplication web = await StartAsync(certificates);
        using HttpClient anonymous = NewClient();
        await Assert.ThrowsAsync<HttpRequestException>(() => anonymous.GetAsync(web.Urls.Single() + Path));
        Assert.EndsWith(": it has no certificate", await _logger.LineWithAsync("Closed a connection"), StringComparison.Ordinal);

        TlsOptions cli = _authority.Issue("cli.global.nomad");
        using X509Certificate2 certificate = TestAuthority.Load(cli);
        using HttpClient known = NewClient(certificate);
        Assert.Equal("[\"global\"]", await known.GetStringAsync(web.Urls.Single() + Path));
    }

    [Fact]
    public async Task A_remote_server_is_used_with_settings_for_tls()
    {
        TlsOptions options = _authority.Issue();
        options.VerifyHttpsClient = true;
        using TlsCertificates certificates = TlsCertificates.Open(options);
        await using ServerHost host = TestBed.Single(new SumMachine());
        await host.StartAsync();
        await using GrpcPort port = await GrpcPort.StartAsync(host, api => api.Certificates = certificates);
        TlsOptions cli = _authority.Issue("cli.global.nomad");
        using X509Certificate2 certificate = TestAuthority.Load(cli);
        SslClientAuthenticationOptions tls = _authority.Trusted("127.0.0.1");
        tls.ClientCertificates = [certificate];
        await using RemoteServer remote = new(port.Url, tls);

        Assert.IsType<CommandReply>(await remote.RequestAsync(SumMachine.Add(1)).DefaultTimeout());
        Assert.IsType<ErrorReply>(await port.Remote.RequestAsync(SumMachine.Add(1)).DefaultTimeout());
    }

    [Fact]
    public async Task Wrong_scheme_is_explained()
    {
        using TlsCertificates certificates = _authority.Open();
        await using WebApplication secure = await StartAsync(certificates);
        await using WebApplication plain = await StartAsync(null);
        using HttpClient client = NewClient();
        for (int i = 0; i < 3; i++)
        {
            using HttpResponseMessage reply = await client.GetAsync(
                secure.Urls.Single().Replace("https", "http", StringComparison.Ordinal) + Path);
            Assert.Equal(HttpStatusCode.BadRequest, reply.StatusCode);
            Assert.Equal("Client sent an HTTP request to an HTTPS server.\n", await reply.Content.ReadAsStringAsync());
            await Assert.ThrowsAsync<HttpRequestException>(
                () => client.GetAsync(plain.Urls.Single().Replace("http", "https", StringComparison.Ordinal) + Path));
        }

        Assert.Single(_logger.Lines, line => line.Contains("it uses no TLS, which this port requires", StringComparison.Ordinal));
        Assert.Single(_logger.Lines, line => line.Contains("it uses TLS, and this port has no", StringComparison.Ordinal));
    }

    private async Task<WebApplication> StartAsync(TlsCertificates? certificates)
    {
        WebApplication web = OperatorWebHost.Create(new FakeOperator(), "127.0.0.1:0", builder =>
        {
            ApiServer.AllowAnonymous(builder);
            builder.Services.Configure<OperatorApiOptions>(api => api.Certificates = certificates);
            builder.Logging.AddProvider(_logger.AsProvider(typeof(OperatorWebHost).FullName!));
        });
        await web.StartAsync();
        return web;
    }

    private HttpClient NewClient(X509Certificate2? certificate = null)
    {
        SslClientAuthenticationOptions options = _authority.Trusted("127.0.0.1");
        options.ClientCertificates = certificate is null ? null : [certificate];
        return new(new SocketsHttpHandler { SslOptions = options });
    }
}
