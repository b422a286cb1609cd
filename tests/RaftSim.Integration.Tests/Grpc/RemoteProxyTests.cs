using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RaftSim.Grpc;
using RaftSim.Integration.Tests.Client;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Grpc;

/// <summary>Tests a <see cref="RemoteServer"/> whose environment names a proxy.</summary>
public sealed class RemoteProxyTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_plain_address_is_reached_directly_or_through_a_tunnel(bool isBehindProxy)
    {
        await using ServerHost host = TestBed.Single(new SumMachine());
        await host.StartAsync();
        await using GrpcPort port = await GrpcPort.StartAsync(host);
        await using ForwardProxy proxy = new("ann:p@ss");
        string url = isBehindProxy ? ForwardProxy.Behind(port.Url) : port.Url;
        await using RemoteServer remote = RemoteOf(url, "HTTP_PROXY", $"ann:p%40ss@{proxy.Address}");

        await TestBed.ReplyAsync<CommandReply>(remote, SumMachine.Add(7));

        Assert.Equal(7, SumMachine.SumOf(await TestBed.ReplyAsync<QueryReply>(remote, new QueryRequest(new byte[] { 1 }))));
        Assert.Equal(isBehindProxy ? [$"CONNECT {new Uri(url).Authority}"] : [], proxy.Requests);
    }

    [Theory]
    [InlineData("127.0.0.1", 0)]
    [InlineData(ForwardProxy.Host, 1)]
    public async Task A_secure_address_is_reached_directly_or_through_a_tunnel(string host, int tunnels)
    {
        await using RedirectingServer server = await RedirectingServer.StartAsync(isSecure: true, HttpProtocols.Http2);
        await using ForwardProxy proxy = new("ann:secret");
        await using RemoteServer remote =
            RemoteOf($"https://{host}:{new Uri(server.Url).Port}", "HTTPS_PROXY", $"ann:secret@{proxy.Address}");

        await remote.RequestAsync(new QueryRequest(new byte[1])).DefaultTimeout();

        Assert.Single(server.Requests);
        Assert.Equal(tunnels, proxy.Requests.Length);
    }

    [Fact]
    public async Task A_redirect_to_https_takes_the_other_proxy_with_its_own_credentials()
    {
        await using RedirectingServer plain = await RedirectingServer.StartAsync(protocols: HttpProtocols.Http2);
        await using RedirectingServer secure = await RedirectingServer.StartAsync(isSecure: true, HttpProtocols.Http2);
        await using ForwardProxy httpProxy = new("ann:1"), httpsProxy = new("bob:2");
        plain.Origin = ForwardProxy.Behind(secure.Url);
        await using RemoteServer remote = RemoteOf(ForwardProxy.Behind(plain.Url), name => name switch
        {
            "HTTP_PROXY" => $"ann:1@{httpProxy.Address}",
            "HTTPS_PROXY" => $"bob:2@{httpsProxy.Address}",
            _ => null,
        });

        await remote.RequestAsync(new QueryRequest(new byte[1])).DefaultTimeout();

        Assert.Single(secure.Requests);
        Assert.Equal([$"CONNECT {new Uri(ForwardProxy.Behind(plain.Url)).Authority}"], httpProxy.Requests);
        Assert.Equal([$"CONNECT {new Uri(plain.Origin).Authority}"], httpsProxy.Requests);
    }

    [Fact]
    public async Task A_refused_tunnel_names_the_proxy()
    {
        await using ForwardProxy proxy = new("ann:secret");
        await using RemoteServer remote = RemoteOf($"http://{ForwardProxy.Host}", "HTTP_PROXY", proxy.Address);

        ServerReply reply = await remote.RequestAsync(new QueryRequest(new byte[1])).DefaultTimeout();

        Assert.Matches($"cannot be reached: .*{proxy.Address}.*407", Assert.IsType<ErrorReply>(reply).Text);
    }

    // The proxy has an IP address, for which no name is sent.
    [Fact]
    public async Task An_https_proxy_is_not_asked_for_the_certificate_of_the_server()
    {
        using TcpListener proxy = new(IPAddress.Loopback, 0);
        proxy.Start();
        await using RemoteServer remote = RemoteOf($"http://{ForwardProxy.Host}", "HTTP_PROXY", $"https://{proxy.LocalEndpoint}");
        Task<ServerReply> reply = remote.RequestAsync(new QueryRequest(new byte[1]));

        await using (SslStream tls = new(new NetworkStream(await proxy.AcceptSocketAsync().DefaultTimeout(), ownsSocket: true)))
        {
            IOException asked = await Assert.ThrowsAsync<IOException>(() => tls.AuthenticateAsServerAsync(
                static (_, hello, _, _) => throw new IOException($"SNI: {hello.ServerName}"), state: null, default));
            Assert.Equal("SNI: ", asked.Message);
        }

        Assert.IsType<ErrorReply>(await reply.DefaultTimeout());
    }

    [Fact]
    public void An_unusable_proxy_is_refused() => Assert.StartsWith(
        "HTTP_PROXY: must be a URL",
        Assert.Throws<ArgumentException>(() => RemoteOf($"http://{ForwardProxy.Host}", "HTTP_PROXY", "ftp://proxy")).Message,
        StringComparison.Ordinal);

    private static RemoteServer RemoteOf(string url, string variable, string proxy) =>
        RemoteOf(url, name => name == variable ? proxy : null);

    private static RemoteServer RemoteOf(string url, Func<string, string?> getEnv)
    {
        SslClientAuthenticationOptions tls = new()
        {
            RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate?.Subject is "CN=server",
        };
        return new(url, tls, getEnv);
    }
}
