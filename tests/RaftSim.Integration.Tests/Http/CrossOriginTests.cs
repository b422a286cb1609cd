using Microsoft.Extensions.Options;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests requests that browsers send for web pages. Source: Fetch standard, "Origin" and "Sec-Fetch-Site".</summary>
public sealed class CrossOriginTests
{
    private const string Transfer = "POST /v1/operator/raft/transfer-leadership?address=127.0.0.1:4647";
    private const string Remove = "DELETE /v1/operator/raft/peer?id=e349749b-3303-3ddf-959c-000000000001";
    private const string Health = "GET /v1/operator/autopilot/health";
    private const string Browser = "User-Agent: Mozilla/5.0";

    // A page of another origin cannot change or read anything, even if it points its own host name at this server.
    [Theory]
    [InlineData(Transfer, "127.0.0.1:4646", "Origin: http://evil.example", "origin \"http://evil.example\" is not allowed")]
    [InlineData(Remove, "127.0.0.1:4646", "Origin: http://127.0.0.1:8080", "origin \"http://127.0.0.1:8080\" is not allowed")]
    [InlineData(Transfer, "127.0.0.1:4646", "Origin: null", "origin \"null\" is not allowed")]
    [InlineData(Health, "127.0.0.1:4646", "Origin: http://evil.example", "origin \"http://evil.example\" is not allowed")]
    [InlineData(Health, "localhost:4646", "Sec-Fetch-Site: cross-site;Sec-Fetch-Mode: no-cors", "pages of other origins")]
    [InlineData(Transfer, "evil.example:4646", "Origin: http://evil.example:4646", "host \"evil.example\" is not an address")]
    [InlineData(Health, "evil.example:4646", Browser, "host \"evil.example\" is not an address or name of this server")]
    [InlineData(Health, "evil.example:4646", "Accept-Language: en", "host \"evil.example\" is not an address")]
    [Vetted]
    public async Task Foreign_page_is_rejected(string request, string host, string headers, string reason)
    {
        FakeOperator cluster = new();
        Reply reply = await SendAsync(cluster, request, host, headers);
        Assert.Equal(403, reply.Status);
        Assert.StartsWith(reason, reply.Text, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', reply.Text);
        Assert.Empty(cluster.Requests);
    }

    [Theory]
    [InlineData(Transfer, "nomad.service.example:4646", "User-Agent: curl/8.5.0")]
    [InlineData(Health, "nomad.service.example:4646", "Accept-Language: *;Sec-Fetch-Mode: cors;User-Agent: node")]
    [InlineData(Transfer, "127.0.0.1:4646", "Origin: http://127.0.0.1:4646")]
    [InlineData(Transfer, "[::1]:4646", "Origin: http://[::1]:4646")]
    [InlineData(Transfer, "LOCALHOST:4646", "Origin: http://localhost:4646")]
    [InlineData(Transfer, "s1:4646", "Origin: http://s1:4646;Sec-Fetch-Site: same-origin")]
    [InlineData(Health, "127.0.0.1:4646", Browser)]
    [InlineData(Health, "127.0.0.1:4646", "Sec-Fetch-Site: cross-site;Sec-Fetch-Mode: navigate;Sec-Fetch-Dest: document")]
    public async Task Own_pages_and_programs_are_served(string request, string host, string headers)
    {
        FakeOperator cluster = new();
        Reply reply = await SendAsync(cluster, request, host, headers);
        Assert.Equal(200, reply.Status);
        Assert.Null(reply.Header("Access-Control-Allow-Origin"));
        Assert.Single(cluster.Requests);
    }

    [Theory]
    [InlineData("https://ops.example", "127.0.0.1:4646")]
    [InlineData("https://ops.example", "ops.example")]
    [InlineData("*", "any.example")]
    public async Task Allowed_origin_is_served(string allowed, string host)
    {
        const string Page = "Origin: https://ops.example";
        FakeOperator cluster = new();
        Reply preflight = await SendAsync(
            cluster, Remove.Replace("DELETE", "OPTIONS", StringComparison.Ordinal), host,
            Page + ";Access-Control-Request-Method: DELETE", allowed);
        Assert.Equal(204, preflight.Status);
        Assert.Contains("DELETE", preflight.Header("Access-Control-Allow-Methods"), StringComparison.Ordinal);
        Assert.Empty(cluster.Requests);

        Reply reply = await SendAsync(cluster, Remove, host, Page, allowed);
        Assert.Equal((200, "https://ops.example"), (reply.Status, reply.Header("Access-Control-Allow-Origin")));
        Assert.Equal("Origin, Accept-Encoding", reply.Header("Vary"));
    }

    [Theory]
    [InlineData("ops.example")]
    [InlineData("https://ops.example/")]
    [InlineData("ftp://ops.example")]
    public async Task Wrong_origin_is_refused(string origin)
    {
        OptionsValidationException fault = await Assert.ThrowsAsync<OptionsValidationException>(
            () => ApiServer.StartAsync(new FakeOperator(), origin));
        Assert.Equal(
            $"AllowedOrigins \"{origin}\": must be * or SCHEME://HOST[:PORT] such as https://ops.example", fault.Message);
    }

    private static async Task<Reply> SendAsync(
        FakeOperator cluster, string request, string host, string headers, params string[] allowed)
    {
        await using ApiServer server = await ApiServer.StartAsync(cluster, allowed);
        string[] line = request.Split(' ');
        using HttpRequestMessage message = new(new HttpMethod(line[0]), line[1]);
        message.Headers.Host = host;
        foreach (string header in headers.Split(';'))
        {
            string[] pair = header.Split(": ", 2);
            Assert.True(message.Headers.TryAddWithoutValidation(pair[0], pair[1]));
        }

        return await server.SendAsync(message);
    }
}
