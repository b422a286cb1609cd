using Microsoft.AspNetCore.Server.Kestrel.Core;
using RaftSim.Integration.Tests.Client;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the export of metrics with a proxy. It needs a process, because .NET's default proxy is global.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class MetricsProxyTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("grpc", "HTTP_PROXY")]
    [InlineData("http/protobuf", "HTTP_PROXY")]
    [InlineData("http/protobuf", "ALL_PROXY")]
    public async Task A_collector_on_loopback_is_reached_directly(string protocol, string variable)
    {
        await using Collector collector = await Collector.StartAsync(isGrpc: protocol is "grpc");
        await using ForwardProxy proxy = new();
        await using ChildServer server = Start(collector.Url, protocol, variable, $"http://{proxy.Address}");

        await collector.WaitForAsync(static _ => true);

        Assert.Empty(proxy.Requests);
    }

    [Theory]
    [InlineData("grpc", "CONNECT {0}")]
    [InlineData("http/protobuf", "POST http://{0}/v1/metrics")]
    public async Task Another_collector_is_reached_through_the_proxy(string protocol, string request)
    {
        await using Collector collector = await Collector.StartAsync(isGrpc: protocol is "grpc");
        await using ForwardProxy proxy = new("ann:secret");
        string url = ForwardProxy.Behind(collector.Url);
        await using ChildServer server = Start(url, protocol, "HTTP_PROXY", $"ann:secret@{proxy.Address}");

        await collector.WaitForAsync(static _ => true);

        Assert.Equal(request.Replace("{0}", new Uri(url).Authority, StringComparison.Ordinal), proxy.Requests[0]);
    }

    [Theory]
    [InlineData("grpc", HttpProtocols.Http2)]
    [InlineData("http/protobuf", HttpProtocols.Http1)]
    public async Task A_redirect_sends_the_headers_nowhere(string protocol, HttpProtocols served)
    {
        await using RedirectingServer first = await RedirectingServer.StartAsync(protocols: served);
        await using RedirectingServer second = await RedirectingServer.StartAsync(protocols: served);
        await using ForwardProxy proxy = new();
        first.Origin = second.Url;
        await using ChildServer server = Start(ForwardProxy.Behind(first.Url), protocol, "HTTP_PROXY", proxy.Address);

        await Wait.UntilAsync(() => second.Requests.Length > 0 || server.Error.Text.Contains(" 307 ", StringComparison.Ordinal));

        Assert.Empty(second.Requests);
    }

    [Fact]
    public async Task An_unusable_proxy_is_reported()
    {
        await using ChildServer server = Start($"http://{ForwardProxy.Host}", "grpc", "HTTP_PROXY", "ftp://127.0.0.1");

        Assert.Equal(1, await server.EndAsync());
        Assert.Equal("error: HTTP_PROXY: must be a URL such as http://proxy:3128\n", server.Error.Text);
    }

    private ChildServer Start(string collector, string protocol, string variable, string proxy)
    {
        Dictionary<string, string> environment = new(StringComparer.Ordinal)
        {
            ["OTEL_METRIC_EXPORT_INTERVAL"] = "100",
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = protocol,
            ["NO_PROXY"] = "other.example.test",
            [variable] = proxy,
        };
        return ChildServer.Start(
            _directory.Path, environment,
            "cluster", "--ephemeral", "--servers", "1", "--base-port", "0", "--otlp", collector);
    }
}
