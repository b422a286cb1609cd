using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Variables;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests the limits for callers, and the replies when a caller exceeds them.</summary>
public sealed class LimitTests
{
    private const string Regions = "GET /v1/regions HTTP/1.1\r\nHost: test\r\n";
    private const string Put = "PUT /v1/operator/autopilot/configuration HTTP/1.1\r\nHost: test\r\n";

    private readonly FakeOperator _cluster = new();

    // Goal: a request that is too large or too slow gets the documented reply. Its connection is closed, and the
    // cluster gets no request.
    [Theory]
    [InlineData("GET / HTTP/1.1\r\nHost: test\r\nX: {2000}\r\n\r\n", "431 Request Header Fields Too Large", "")]
    [InlineData("GET /{9000} HTTP/1.1\r\nHost: test\r\n\r\n", "414 URI Too Long", "")]
    [InlineData("GET / HTTP/1.1\r\nHost: te", "408 Request Timeout", "")]
    [InlineData(Put + "Content-Length: 9\r\n\r\n{", "408 Request Timeout",
        "Error parsing autopilot config: Request body did not arrive within 200ms")]
    [InlineData(Put + "Content-Length: 300\r\nConnection: close\r\n\r\n\"{299}", "413 Payload Too Large",
        "Error parsing autopilot config: Request body is larger than 200 bytes")]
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

    // Goal: idle connections keep no caller out: a new one takes the place of the oldest.
    [Fact]
    public async Task A_new_connection_replaces_an_idle_one()
    {
        await using WebApplication app = await StartAsync(
            limits => (limits.ConnectionsMax, limits.RequestTimeout) = (1, Duration.Seconds(3_600)));
        using TcpClient silent = await ConnectAsync(app), other = await ConnectAsync(app);
        Task<string>[] ends = [AskAsync(silent, "GET / HTTP/1.1\r\n"), AskAsync(other, "GET / HTTP/1.1\r\n")];
        await Task.WhenAny(ends);

        Assert.StartsWith("HTTP/1.1 200", await SendAsync(app, Regions + "Connection: close\r\n\r\n"), StringComparison.Ordinal);
        Assert.Equal(["", ""], await Task.WhenAll(ends));
    }

    // Goal: reads without a token may wait on half of the connections, and all reads on most. Further ones get a status, and
    // other requests get through.
    [Fact]
    public async Task Waiting_reads_leave_room()
    {
        const string Token = "a-manager-with-more-than-16-characters";
        await using ServerHost host = await VariableApiTests.AloneAsync();
        WaitingServer waiting = new(host);
        await using WebApplication app = OperatorWebHost.Create(waiting, "127.0.0.1:0", builder =>
            builder.Services.Configure<OperatorApiOptions>(options =>
            {
                (options.Limits.ConnectionsMax, options.Access.Enabled) = (16, true);
                options.Access.Tokens.Add(new AccessToken { Secret = Token, IsManagement = true });
            }));
        app.MapVariables(waiting);
        await app.StartAsync();
        foreach ((string token, int count, string refusal) in (IEnumerable<(string, int, string)>)
            [("", 8, "8 reads without a token are waiting"), (Token, 6, "14 reads are waiting")])
        {
            string read = $"GET /v1/vars?index=9 HTTP/1.0\r\nX-Nomad-Token: {token}\r\n\r\n";
            List<Task<string>> reads = [.. Enumerable.Range(0, count).Select(_ => SendAsync(app, read))];
            await Task.WhenAll(reads.Select(_ => waiting.NextWaitAsync()));

            Assert.Matches($"^HTTP/1.1 429 [\\s\\S]*{refusal}", await SendAsync(app, read));
        }

        Assert.StartsWith("HTTP/1.1 200", await SendAsync(app, Regions + "Connection: close\r\n\r\n"), StringComparison.Ordinal);
        await app.StopAsync();
    }

    // Goal: a connection on which the caller sends nothing is soon closed, although connections that have served a
    // request are kept.
    [Fact]
    public async Task A_connection_without_a_byte_is_closed()
    {
        await using WebApplication app = await StartAsync(limits => limits.RequestTimeout = Duration.Milliseconds(200));
        Assert.Equal("", await SendAsync(app, ""));
    }

    // Goal: the web server gets the configured limits, including those that would take too long to test.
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

    // Goal: an invalid limit prevents the start, and is reported with its rule.
    [Fact]
    public async Task A_wrong_limit_is_reported()
    {
        OptionsValidationException wrong = await Assert.ThrowsAsync<OptionsValidationException>(
            () => StartAsync(limits => limits.IdleTimeout = Duration.Zero));
        Assert.Equal(["IdleTimeout 0s: must be from 1ms to 24h"], wrong.Failures);
    }

    // Goal: incomplete large bodies share a limited amount of memory, and release it. Small bodies do not need it.
    [Fact]
    public async Task Large_bodies_share_their_memory()
    {
        BodyReader bodies = new(new HttpLimits { RequestTimeout = Duration.Seconds(600) }, largeBytesMax: 500_000);
        Pipe slow = new(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        Task<Body> first = ReadAsync(bodies, slow.Reader);

        // The write completes once the reader has consumed the data.
        await slow.Writer.WriteAsync(new byte[500_000]);
        Body second = await ReadAsync(bodies, Whole(100_000));
        Body small = await ReadAsync(bodies, Whole(1_000));
        await slow.Writer.CompleteAsync();

        Assert.Equal(500_000, (await first).Bytes.Length);
        Assert.Equal((503, null), (second.Failure?.Status, small.Failure?.Status));
        Assert.Null((await ReadAsync(bodies, Whole(100_000))).Failure);
    }

    private static PipeReader Whole(int length) => PipeReader.Create(new ReadOnlySequence<byte>(new byte[length]));

    private static Task<Body> ReadAsync(BodyReader bodies, PipeReader body)
    {
        DefaultHttpContext context = new();
        context.Features.Set<IRequestBodyPipeFeature>(new SentBody(body));
        context.Request.Headers.TransferEncoding = "chunked";
        return bodies.ReadAsync(context, static read => read);
    }

    // Replaces {n} by n letters.
    private static string Padded(string request)
    {
        int start = request.LastIndexOf('{');
        int end = request.IndexOf('}', start + 1);
        return end < 0 ? request
            : request[..start] + new string('x', int.Parse(request[(start + 1)..end], null)) + request[(end + 1)..];
    }

    private async Task<WebApplication> StartAsync(Action<HttpLimits> limit)
    {
        WebApplication app = OperatorWebHost.Create(_cluster, "127.0.0.1:0", builder =>
        {
            ApiServer.StopClock(builder);
            builder.Services.Configure<OperatorApiOptions>(options => limit(options.Limits));
        });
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
                int count = await stream.ReadAsync(buffer).AsTask().WaitAsync(Quick.SafetyNet);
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

    private sealed record SentBody(PipeReader Reader) : IRequestBodyPipeFeature;
}
