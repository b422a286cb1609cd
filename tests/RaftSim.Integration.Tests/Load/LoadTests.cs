using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using Xunit.Abstractions;

namespace RaftSim.Integration.Tests.Load;

/// <summary>
/// Tests three servers in a separate process under more load than they accept. It prints what the callers got.
/// </summary>
public sealed class LoadTests(ITestOutputHelper output) : IAsyncLifetime, IAsyncDisposable
{
    private const int Callers = 10_000;
    private const long MemoryMax = 512 << 20;
    private const string Configuration = "/v1/operator/autopilot/configuration";

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _client = new();
    private ChildServer _cluster = null!;
    private IPEndPoint[] _http = [];
    private IPEndPoint[] _raft = [];

    public async Task InitializeAsync()
    {
        // Short limits disconnect slow callers sooner. The election timeout is long, so that only the load can cause
        // elections, and not a busy machine.
        _cluster = ChildServer.Start(_folder.Path, "cluster", "--ephemeral", "--base-port", "0",
            "--election-timeout", "5s", "--http-request-timeout", "5s");
        string[][] rows = [await RowAsync("s1"), await RowAsync("s2"), await RowAsync("s3")];
        _http = [.. rows.Select(row => IPEndPoint.Parse(new Uri(row[1]).Authority))];
        _raft = [.. rows.Select(row => IPEndPoint.Parse(row[2]))];
        await _cluster.Out.WaitForAsync("autopilot configuration written");

        async Task<string[]> RowAsync(string name) =>
            (await _cluster.Out.WaitForAsync(name + " ")).Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }

    // The test framework calls only this method.
    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _client.Dispose();
        _folder.Dispose();
    }

    // Goal: ten thousand simultaneous requests, as many slow callers, and garbage on every port cause no election, and
    // the use of memory stays limited. The cluster accepts writes before and after each crowd.
    [Fact]
    public async Task Many_callers_cause_no_election()
    {
        string term = await TermAsync();
        byte[] read = Encoding.ASCII.GetBytes($"GET {Configuration} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n");
        byte[] slowHeader = Encoding.ASCII.GetBytes("GET / HTTP/1.1\r\nHost: te");
        byte[] slowBody = Encoding.ASCII.GetBytes($"PUT {Configuration} HTTP/1.1\r\nHost: test\r\nContent-Length: 300\r\n\r\n{{");
        byte[] hugeFrame = [.. "RaftSim 1 control\n"u8, 0xff, 0xff, 0xff, 0x00, 1, 2, 3, 4, 5];
        Random random = new(1);
        byte[][] garbage = [.. Enumerable.Range(0, 100).Select(i =>
        {
            byte[] bytes = new byte[i * i];
            random.NextBytes(bytes);
            return bytes;
        })];

        SortedDictionary<string, int> replies = await MeasureAsync("requests at once", _http, _ => read);
        Assert.True(replies.GetValueOrDefault("HTTP/1.1 200 OK") >= 1_000);
        await MeasureAsync("slow callers", _http, i => i % 2 == 0 ? slowHeader : slowBody);
        await MeasureAsync("callers with garbage on the HTTP port", _http, i => garbage[i % garbage.Length]);
        await MeasureAsync("callers with garbage on the Raft port", _raft, i =>
            i % 2 == 0 ? hugeFrame : garbage[i % garbage.Length]);

        Assert.Equal("true", await WriteAsync(0));
        Assert.Equal(term, await TermAsync());

        // Each server warns per cause, not per caller. There are three causes, and a warning may be repeated.
        output.WriteLine(_cluster.Error.Text);
        Assert.InRange(_cluster.Error.Text.Split('\n').Length, 1, 20);
        Assert.InRange(_cluster.PeakMemory, 0, MemoryMax);
    }

    private async Task<SortedDictionary<string, int>> MeasureAsync(
        string what, IReadOnlyList<IPEndPoint> addresses, Func<int, byte[]> request)
    {
        // An operator with a connection from before the crowd uses every server.
        for (int i = 0; i < _http.Length; i++)
        {
            Assert.Equal("true", await WriteAsync(i));
        }

        Stopwatch time = Stopwatch.StartNew();
        Task<SortedDictionary<string, int>> crowd = Crowd.AskAsync(Callers, addresses, request);
        TimeSpan longest = TimeSpan.Zero;
        int writes = 0;
        int done = 0;
        while (!crowd.IsCompleted)
        {
            Stopwatch write = Stopwatch.StartNew();
            done += await WriteAsync(writes++ % _http.Length) is "true" ? 1 : 0;
            longest = write.Elapsed > longest ? write.Elapsed : longest;
        }

        SortedDictionary<string, int> replies = await crowd;
        string counts = string.Join(
            ", ", replies.Select(reply => $"{(reply.Key.Length > 0 ? reply.Key : "none")}: {reply.Value}"));
        output.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{Callers} {what}: {time.Elapsed.TotalSeconds:F1} s, peak memory {_cluster.PeakMemory >> 20} MiB, "
            + $"{done} of {writes} writes done meanwhile, the longest {longest.TotalMilliseconds:F0} ms; replies: {counts}"));
        return replies;
    }

    private async Task<string> WriteAsync(int server)
    {
        using StringContent body = new("""{"LastContactThreshold":"5s","MaxTrailingLogs":250}""");
        using HttpResponseMessage reply = await _client.PutAsync(new Uri($"http://{_http[server]}{Configuration}"), body);
        return await reply.Content.ReadAsStringAsync();
    }

    private async Task<string> TermAsync()
    {
        string self = await _client.GetStringAsync(new Uri($"http://{_http[0]}/v1/agent/self"));
        return JsonNode.Parse(self)!["stats"]!["raft"]!["term"]!.ToString();
    }
}
