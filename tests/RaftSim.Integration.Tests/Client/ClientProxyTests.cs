using RaftSim.Client;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests that each request of the client takes the proxy that the environment names for its URL.</summary>
public sealed class ClientProxyTests
{
    [Theory]
    [InlineData("127.0.0.1", 0)]
    [InlineData("0.0.0.0", 0)]
    [InlineData("nomad.localhost", 0)]
    [InlineData(ForwardProxy.Host, 1)]
    public async Task A_host_is_reached_directly_or_through_the_proxy(string host, int proxied)
    {
        await using RedirectingServer server = await RedirectingServer.StartAsync();
        await using ForwardProxy proxy = new();
        using ClusterClient client = ClientOf($"http://{host}:{new Uri(server.Url).Port}", proxy.Address);

        await client.GetVariableAsync("a");

        Assert.Single(server.Requests);
        Assert.Equal(proxied, proxy.Requests.Length);
    }

    [Fact]
    public async Task A_redirect_to_loopback_leaves_the_proxy()
    {
        await using RedirectingServer first = await RedirectingServer.StartAsync();
        await using RedirectingServer second = await RedirectingServer.StartAsync();
        await using ForwardProxy proxy = new();
        first.Origin = second.Url;
        using ClusterClient client = ClientOf(ForwardProxy.Behind(first.Url), proxy.Address);

        await client.GetVariableAsync("a");

        Assert.Single(second.Requests);
        Assert.Equal([$"GET {ForwardProxy.Behind(first.Url)}/v1/var/a"], proxy.Requests);
    }

    [Fact]
    public async Task A_redirect_to_https_takes_the_other_proxy_with_its_own_credentials()
    {
        await using RedirectingServer plain = await RedirectingServer.StartAsync();
        await using RedirectingServer secure = await RedirectingServer.StartAsync(isSecure: true);
        await using ForwardProxy httpProxy = new("ann:p@ss:1"), httpsProxy = new("bob:");
        plain.Origin = ForwardProxy.Behind(secure.Url);
        using ClusterClient client = ClientOf(
            ForwardProxy.Behind(plain.Url), $"http://ann:p%40ss:1@{httpProxy.Address}", $"bob@{httpsProxy.Address}");

        await client.GetVariableAsync("a");

        Assert.Single(secure.Requests);
        Assert.Equal([$"GET {ForwardProxy.Behind(plain.Url)}/v1/var/a"], httpProxy.Requests);
        Assert.Equal([$"CONNECT {new Uri(plain.Origin).Authority}"], httpsProxy.Requests);
    }

    [Fact]
    public async Task A_refused_tunnel_names_the_proxy_without_its_password()
    {
        await using ForwardProxy proxy = new("ann:right");
        using ClusterClient client = ClientOf($"https://{ForwardProxy.Host}", null, $"ann:secret@{proxy.Address}");

        ClusterException failure = await Assert.ThrowsAsync<ClusterException>(() => client.GetVariableAsync("a"));

        Assert.Contains($"cannot be reached through the proxy {proxy.Address}: ", failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", failure.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void An_unusable_proxy_is_refused() => Assert.Equal(
        "HTTP_PROXY: must be a URL such as http://proxy:3128",
        Assert.ThrowsAny<ArgumentException>(() => ClientOf($"http://{ForwardProxy.Host}", "ftp://ann:secret@proxy")).Message);

    private static ClusterClient ClientOf(string address, string? httpProxy, string? httpsProxy = null) =>
        new(new ClusterClientOptions
        {
            Address = address,
            TlsSkipVerify = true,
            RetryTime = TimeSpan.Zero,
            LookupEnv = name => (name switch { "HTTP_PROXY" => httpProxy, "HTTPS_PROXY" => httpsProxy, _ => null }) is { } value
                ? new(name, value)
                : null,
        });
}
