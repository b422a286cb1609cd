using Microsoft.AspNetCore.Server.Kestrel.Core;
using RaftSim.Cli.Api;
using RaftSim.Client;
using RaftSim.Grpc;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests that a redirect cannot choose the receiver of a secret.</summary>
public sealed class RedirectTests
{
    private const string Rule = "a token or data is sent only to a configured address";

    [Theory]
    [InlineData(302, "hush", null)]
    [InlineData(303, "hush", "lock")]
    [InlineData(307, null, "lock")]
    [InlineData(308, null, "lock")]
    public async Task No_secret_follows_a_redirect_to_another_origin(int status, string? token, string? body)
    {
        await using RedirectingServer first = await RedirectingServer.StartAsync(), other = await RedirectingServer.StartAsync();
        first.Origin = other.Url;
        first.Status = status;

        ClusterException refusal = (await SendAsync(first.Url, token, body)).ToException();

        Assert.Empty(other.Requests);
        Assert.Equal((ClusterErrorKind.Refused, $"{Refusal(first)}: {Rule}"), (refusal.Kind, refusal.Message));
    }

    // The response to the read that a 303 asks for does not acknowledge the write.
    [Theory]
    [InlineData(307, "PUT|hush|Basic YTpi|lock", 200)]
    [InlineData(303, "GET|hush|Basic YTpi|", ApiResponse.Unrecognized)]
    public async Task A_redirect_within_the_origin_is_followed(int status, string request, int result)
    {
        await using RedirectingServer server = await RedirectingServer.StartAsync();
        server.Status = status;

        Assert.Equal(result, (await SendAsync(WithLogin(server.Url), "hush", "lock")).Status);
        Assert.Equal([request], server.Requests);
    }

    // Basic credentials belong to one address, so they never follow.
    [Theory]
    [InlineData("configured", "hush", "lock", "PUT|hush||lock")]
    [InlineData("https", "hush", "lock", "PUT|hush||lock")]
    [InlineData("unknown", null, null, "GET|||")]
    public async Task A_harmless_redirect_to_another_origin_is_followed(string kind, string? token, string? body, string request)
    {
        await using RedirectingServer first = await RedirectingServer.StartAsync();
        await using RedirectingServer other = await RedirectingServer.StartAsync(isSecure: kind is "https");
        first.Origin = other.Url;

        string addresses = WithLogin(first.Url) + (kind is "configured" ? $",{other.Url}" : "");
        Assert.Equal(200, (await SendAsync(addresses, token, body)).Status);
        Assert.Equal([request], other.Requests);
    }

    [Fact]
    public async Task A_redirect_from_https_to_http_is_refused()
    {
        await using RedirectingServer first = await RedirectingServer.StartAsync(isSecure: true);
        await using RedirectingServer other = await RedirectingServer.StartAsync();
        first.Origin = other.Url;

        ApiResponse response = await SendAsync($"{first.Url},{other.Url}", "hush", null);

        Assert.Empty(other.Requests);
        Assert.Equal($"{Refusal(first)}: it must use https", response.ErrorMessage);
    }

    [Fact]
    public async Task A_redirect_loop_ends()
    {
        await using RedirectingServer server = await RedirectingServer.StartAsync();
        server.Origin = "/again";
        Assert.Equal(307, (await SendAsync(server.Url, null, null)).Status);
    }

    [Fact]
    public async Task An_archive_follows_no_redirect_to_another_origin()
    {
        await using RedirectingServer first = await RedirectingServer.StartAsync(), other = await RedirectingServer.StartAsync();
        first.Origin = other.Url;
        using OperatorClient client = new(new() { Address = first.Url });
        await using MemoryStream archive = new([1]);

        Exception? refusal = await Record.ExceptionAsync(() => client.TransferAsync(
            "/v1/operator/snapshot", archive, "", static _ => Task.FromResult<string?>(null), CancellationToken.None));

        Assert.Empty(other.Requests);
        Assert.Equal($"{Refusal(first)}: {Rule}", refusal?.Message);
    }

    [Fact]
    public async Task A_gRPC_call_follows_no_redirect_to_another_origin()
    {
        await using RedirectingServer first = await RedirectingServer.StartAsync(protocols: HttpProtocols.Http2);
        await using RedirectingServer other = await RedirectingServer.StartAsync(protocols: HttpProtocols.Http2);
        first.Origin = other.Url;
        await using RemoteServer remote = new(first.Url) { Token = "hush" };

        ServerReply reply = await remote.RequestAsync(new QueryRequest(new byte[1])).DefaultTimeout();

        Assert.Empty(other.Requests);
        Assert.Equal($"{Refusal(first)}: {Rule}", Assert.IsType<ErrorReply>(reply).Text);
    }

    [Fact]
    public async Task A_gRPC_call_follows_a_redirect_within_the_origin()
    {
        await using RedirectingServer server = await RedirectingServer.StartAsync(protocols: HttpProtocols.Http2);
        await using RemoteServer remote = new(server.Url) { Token = "hush" };

        await remote.RequestAsync(new QueryRequest(new byte[1])).DefaultTimeout();

        Assert.Equal(["POST|hush||"], server.Requests);
    }

    private static string Refusal(RedirectingServer server) =>
        $"{server.Url} cannot be reached: its redirect to {server.Origin} is refused";

    private static string WithLogin(string url) => url.Replace("//", "//a:b@", StringComparison.Ordinal);

    private static async Task<ApiResponse> SendAsync(string addresses, string? token, string? body)
    {
        using ServerPool servers = new(new() { Address = addresses, Token = token, TlsSkipVerify = true });
        return await servers.SendAsync(
            body is null ? HttpMethod.Get : HttpMethod.Put, "/v1/var/a", body, RetryPolicy.Once(Wait.Timeout), default);
    }
}
