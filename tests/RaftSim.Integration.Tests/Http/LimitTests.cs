using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http.Access;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Integration.Tests.Variables;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests the limits for clients, and the replies when a client exceeds them.</summary>
public sealed class LimitTests
{
    private const string Regions = "GET /v1/regions HTTP/1.1\r\nHost: test\r\n";
    private const string LastRequest = Regions + "Connection: close\r\n\r\n";
    private const string Put = "PUT /v1/operator/autopilot/configuration HTTP/1.1\r\nHost: test\r\n";

    private readonly FakeOperator _cluster = new();
    private readonly FakeTimeProvider _clock = new();
    private readonly ListeningLogger _log = new();

    [Theory]
    [InlineData("GET / HTTP/1.1\r\nHost: test\r\nX: {2000}\r\n\r\n", "431 Request Header Fields Too Large", "")]
    [InlineData("GET /{9000} HTTP/1.1\r\nHost: test\r\n\r\n", "414 URI Too Long", "")]
    [InlineData("GET / HTTP/1.1\r\nHost: te", "408 Request Timeout", "")]
    [InlineData(Put + "Content-Length: 9\r\n\r\n{", "408 Request Timeout",
        "Error parsing autopilot config: Request body did not arrive within 200ms")]
    [InlineData(Put + "Content-Length: 300\r\nConnection: close\r\n\r\n\"{299}", "413 Payload Too Large",
        "Error parsing autopilot config: Request body is larger than 200 bytes")]
    [Slow]
    public async Task Oversized_or_slow_requests_are_refused(string request, string status, string body)
    {
        await using WebApplication app = await StartAsync(limits =>
        {
            limits.HeaderBytesMax = 1_024;
            limits.BodyBytesMax = 200;
            limits.RequestTimeout = status is "408 Request Timeout" ? Duration.Milliseconds(200) : limits.RequestTimeout;
        });

        string reply = await SendAsync(app, Padded(request));

        Assert.Equal("HTTP/1.1 " + status, reply.Split("\r\n")[0]);
        Assert.Equal(body, reply.Split("\r\n\r\n")[1]);
        Assert.Empty(_cluster.Requests);
    }

    [Fact]
    public async Task A_new_connection_replaces_a_silent_one()
    {
        await using WebApplication app = await StartAsync(Connections(1));
        using TcpClient silent = await ConnectAsync(app);
        Task<string> unfinished = AskAsync(silent, Regions), next = SendAsync(app, LastRequest);
        await _log.LineWithAsync("all 1 connections are in use");

        await AdvanceUntilAsync(next);

        Assert.StartsWith("HTTP/1.1 200", await next, StringComparison.Ordinal);
        Assert.Equal("", await unfinished);
    }

    [Fact]
    public async Task An_early_caller_keeps_its_connection()
    {
        await using WebApplication app = await StartAsync(Connections(32));
        using TcpClient early = await ConnectAsync(app);
        await AskAsync(early, Regions + "\r\n", "]");
        TcpClient[] crowd = await Task.WhenAll(Enumerable.Range(0, 31).Select(_ => ConnectAsync(app)));
        Task<string> next = SendAsync(app, LastRequest);
        await _log.LineWithAsync("all 32 connections are in use");

        await AdvanceUntilAsync(next);

        Assert.StartsWith("HTTP/1.1 200", await next, StringComparison.Ordinal);
        Assert.StartsWith("HTTP/1.1 200", await AskAsync(early, LastRequest), StringComparison.Ordinal);
        Array.ForEach(crowd, static client => client.Dispose());
    }

    // In a burst of far more connections than the limit, every caller gets its reply, even if it connects before it sends.
    [Fact]
    public async Task A_burst_of_connections_is_answered()
    {
        await using WebApplication app = await StartAsync(Connections(2));
        TcpClient[] clients = await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => ConnectAsync(app)));

        string[] replies = await Task.WhenAll(clients.Select(static client => AskAsync(client, LastRequest)));

        Array.ForEach(clients, static client => client.Dispose());
        AssertEach(replies, static reply => Assert.StartsWith("HTTP/1.1 200", reply, StringComparison.Ordinal));
    }

    // A connection that is never idle gets its reply, and is then closed in favour of a waiting one.
    [Fact]
    public async Task A_busy_connection_is_closed_for_a_waiting_one()
    {
        await using WebApplication app = await StartAsync(Connections(1));
        using TcpClient busy = await ConnectAsync(app);
        Task<string> next = SendAsync(app, LastRequest);
        await _log.LineWithAsync("all 1 connections are in use");

        Assert.Matches(@"^HTTP/1.1 200 [\s\S]*Connection: close", await AskAsync(busy, Regions + "\r\n"));
        Assert.StartsWith("HTTP/1.1 200", await next, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Slow_queries_do_not_starve_other_requests()
    {
        await using ServerHost host = await VariableApiTests.SingleAsync();
        TaskCompletionSource answered = new();
        await using WebApplication app = await StartAsync(
            Connections(16), new WaitingServer(host) { QueriesWaitFor = answered.Task });
        Task<string>[] reads = [.. Enumerable.Range(0, 16).Select(_ => SendAsync(app, "GET /v1/var/a HTTP/1.0\r\n\r\n"))];

        Assert.Matches(@"^HTTP/1.1 429 [\s\S]*15 reads are in progress", await await Task.WhenAny(reads));
        Assert.StartsWith("HTTP/1.1 200", await SendAsync(app, LastRequest), StringComparison.Ordinal);
        answered.SetResult();
        Assert.Equal(15, (await Task.WhenAll(reads)).Count(reply => reply.StartsWith("HTTP/1.1 404", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_fifth_restore_is_refused()
    {
        const string Restore = "PUT /v1/operator/snapshot HTTP/1.0\r\nContent-Length: 9\r\n\r\n";
        await using WebApplication app = await StartAsync(limits => limits.BytesPerSecondMin = 0);
        TcpClient[] clients = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => ConnectAsync(app)));

        string first = await await Task.WhenAny(clients.Select(static client => AskAsync(client, Restore, "this server")));

        Array.ForEach(clients, static client => client.Dispose());
        Assert.Contains("4 other archives are being restored", first, StringComparison.Ordinal);
    }

    // Reads without a token may wait on half of the connections, and all reads and live pages on most. Further ones get a
    // status, and other requests get through.
    [Fact]
    public async Task Blocking_queries_do_not_starve_other_requests()
    {
        const string Token = GuardedApi.Manager;
        await using ServerHost host = await VariableApiTests.SingleAsync();
        await using GuardedApi api = await GuardedApi.OfAsync(host);
        await api.BootstrapAsync();
        await using WebApplication app = await StartAsync(Connections(16), host, needsTokens: true);
        using TcpClient page = await ConnectAsync(app);

        Assert.Matches(@"^HTTP/1.1 429 [\s\S]*8 reads without a token are waiting", await ReadAfterAsync(8, ""));
        string open = $"GET /ui/state HTTP/1.0\r\nAccept: text/event-stream\r\nX-Nomad-Token: {Token}\r\n\r\n";
        Assert.StartsWith("HTTP/1.1 200", await AskAsync(page, open, "\n\n"), StringComparison.Ordinal);
        Assert.Matches(@"^HTTP/1.1 429 [\s\S]*14 reads are waiting", await ReadAfterAsync(5, Token));
        Assert.StartsWith("HTTP/1.1 200", await SendAsync(app, LastRequest), StringComparison.Ordinal);
        await app.StopAsync();

        async Task<string> ReadAfterAsync(int waiters, string token)
        {
            string read = $"GET /v1/vars?index=9 HTTP/1.0\r\nX-Nomad-Token: {token}\r\n\r\n";
            return await await Task.WhenAny(Enumerable.Range(0, waiters + 1).Select(_ => SendAsync(app, read)));
        }
    }

    [Fact]
    public async Task A_connection_without_a_byte_is_closed()
    {
        await using WebApplication app = await StartAsync(
            limits => limits.RequestTimeout = Duration.Milliseconds(200), time: RunningTime.Clock);
        Assert.Equal("", await SendAsync(app, ""));
    }

    // The web server gets the configured limits, including those that would take too long to test.
    [Fact]
    public async Task Limits_reach_the_web_server()
    {
        await using WebApplication app = await StartAsync(limits =>
        {
            limits.IdleTimeout = Duration.Seconds(7);
            limits.BytesPerSecondMin = 8;
        });
        KestrelServerLimits set = app.Services.GetRequiredService<IOptions<KestrelServerOptions>>().Value.Limits;
        Assert.Equal(
            (TimeSpan.FromSeconds(7), 8, 8),
            (set.KeepAliveTimeout, set.MinRequestBodyDataRate?.BytesPerSecond, set.MinResponseDataRate?.BytesPerSecond));
        await using WebApplication free = await StartAsync(limits => limits.BytesPerSecondMin = 0);
        set = free.Services.GetRequiredService<IOptions<KestrelServerOptions>>().Value.Limits;
        Assert.Equal((null, null), (set.MinRequestBodyDataRate, set.MinResponseDataRate));
    }

    [Fact]
    public async Task A_wrong_limit_is_reported()
    {
        OptionsValidationException wrong = await Assert.ThrowsAsync<OptionsValidationException>(
            () => StartAsync(limits => limits.IdleTimeout = Duration.Zero));
        Assert.Equal(["IdleTimeout 0s: must be from 1ms to 24h"], wrong.Failures);
    }

    private static Action<HttpLimits> Connections(int count) => limits =>
    {
        limits.ConnectionsMax = count;
        limits.RequestTimeout = Duration.Seconds(3_600);
    };

    // Replaces {n} by n letters.
    private static string Padded(string request)
    {
        int start = request.LastIndexOf('{');
        int end = request.IndexOf('}', start + 1);
        return end < 0 ? request
            : request[..start] + new string('x', int.Parse(request[(start + 1)..end], null)) + request[(end + 1)..];
    }

    // A connection is idle only once the server has read its bytes, which raises no event.
    private Task AdvanceUntilAsync(Task done) =>
        Repeat.UntilAsync(() => _clock.Advance(TimeSpan.FromMilliseconds(100)), () => done.IsCompleted);

    private async Task<WebApplication> StartAsync(
        Action<HttpLimits> limit, IOperator? server = null, bool needsTokens = false, TimeProvider? time = null)
    {
        WebApplication app = OperatorWebHost.Create(server ?? _cluster, "127.0.0.1:0", builder =>
        {
            ApiServer.AllowAnonymous(builder);
            builder.Services.AddSingleton(time ?? _clock).AddSingleton(_log.AsProvider());
            builder.Services.Configure<OperatorApiOptions>(options => limit(options.Limits));
            builder.Services.Configure<OperatorApiOptions>(options => options.Access.Enabled = needsTokens);
        });
        app.MapVariables(server ?? _cluster);
        await app.StartAsync();
        return app;
    }

    private static async Task<string> SendAsync(WebApplication app, string request)
    {
        using TcpClient client = await ConnectAsync(app);
        return await AskAsync(client, request);
    }

    private static async Task<TcpClient> ConnectAsync(WebApplication app)
    {
        TcpClient client = new();
        await client.ConnectAsync(IPEndPoint.Parse(new Uri(app.Urls.Single()).Authority));
        return client;
    }

    // Returns everything that arrives until the server closes the connection, or until the reply has the given end.
    private static async Task<string> AskAsync(TcpClient client, string request, string? end = null)
    {
        StringBuilder reply = new();
        byte[] buffer = new byte[4096];
        try
        {
            NetworkStream stream = client.GetStream();
            await stream.WriteAsync(Encoding.ASCII.GetBytes(request));
            while (end is null || !reply.ToString().EndsWith(end, StringComparison.Ordinal))
            {
                int count = await stream.ReadAsync(buffer).AsTask().DefaultTimeout();
                if (count == 0)
                {
                    break;
                }

                reply.Append(Encoding.ASCII.GetString(buffer, 0, count));
            }
        }
        catch (IOException)
        {
            // The server closed the connection before it had read all bytes.
        }

        return reply.ToString();
    }
}
