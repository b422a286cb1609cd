using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using Xunit.Abstractions;

namespace RaftSim.Integration.Tests.Load;

/// <summary>
/// Tests three servers in a separate process under more load than they accept. It prints what the callers got.
/// </summary>
[TestGroup(TestGroup.Exclusive)]
[Slow]
public sealed class LoadTests(ITestOutputHelper output) : IDisposable
{
    private const long MemoryMax = 512 << 20;
    private const string Configuration = "/v1/operator/autopilot/configuration";

    private static readonly int _callers = OpenFileLimit.ConnectionsMax(10_000);

    private readonly TempDirectory _directory = new();
    private readonly HttpClient _client = new();
    private IPEndPoint[] _http = [];

    public void Dispose()
    {
        _client.Dispose();
        _directory.Dispose();
    }

    // Ten thousand simultaneous requests, as many slow clients, and garbage on every port cause no election, and the use of
    // memory stays limited. The cluster accepts writes before and after each burst.
    [Fact]
    public async Task Many_clients_cause_no_election()
    {
        long start = Stopwatch.GetTimestamp();

        // Short limits disconnect slow callers sooner. The election timeout is long, so that only the load can cause
        // elections, and not a busy machine.
        await using ChildServer cluster = ChildServer.Start(
            _directory.Path, "cluster", "--ephemeral", "--base-port", "0", "--election-timeout", "5s",
            "--http-request-timeout", "5s");
        string[][] rows = [await RowAsync(cluster, "s1"), await RowAsync(cluster, "s2"), await RowAsync(cluster, "s3")];
        _http = [.. rows.Select(row => IPEndPoint.Parse(new Uri(row[1]).Authority))];
        IPEndPoint[] raft = [.. rows.Select(row => IPEndPoint.Parse(row[2]))];
        await cluster.Out.WaitForAsync("autopilot configuration written");
        string term = await TermAsync();
        byte[] read = Encoding.ASCII.GetBytes($"GET {Configuration} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n");
        byte[] slowHeader = Encoding.ASCII.GetBytes("GET / HTTP/1.1\r\nHost: te");
        byte[] slowBody = Encoding.ASCII.GetBytes($"PUT {Configuration} HTTP/1.1\r\nHost: test\r\nContent-Length: 300\r\n\r\n{{");
        byte[] hugeFrame = [.. "RaftSim 2 control\n"u8, 0xff, 0xff, 0xff, 0x00, 1, 2, 3, 4, 5];
        Random random = new(1);
        byte[][] garbage = [.. Enumerable.Range(0, 100).Select(i =>
        {
            byte[] bytes = new byte[i * i];
            random.NextBytes(bytes);
            return bytes;
        })];

        SortedDictionary<string, int> replies = await MeasureAsync(cluster, "requests at once", _http, _ => read);

        // How many are served before they give up depends on the machine, so only the long checks require a rate.
        Assert.InRange(replies.GetValueOrDefault("HTTP/1.1 200 OK"), Repeats.Of(quick: 1, full: _callers / 10), _callers);
        await MeasureAsync(cluster, "slow callers", _http, i => i % 2 == 0 ? slowHeader : slowBody);
        await MeasureAsync(cluster, "callers with garbage on the HTTP port", _http, i => garbage[i % garbage.Length]);
        await MeasureAsync(cluster, "callers with garbage on the Raft port", raft, i =>
            i % 2 == 0 ? hugeFrame : garbage[i % garbage.Length]);

        Assert.Equal("true", await Wait.UntilAsync(() => WriteAsync(0), ChildServer.HasLeader));
        Assert.Equal(term, await TermAsync());

        // Each server warns per cause, not per caller. There are three causes, and a warning is repeated each minute.
        output.WriteLine(cluster.Error.Text);
        int minutes = (int)Stopwatch.GetElapsedTime(start).TotalMinutes;
        Assert.InRange(cluster.Error.Text.Split('\n').Length, 1, 20 + (9 * minutes));
        Assert.InRange(cluster.PeakMemory, 0, MemoryMax);
    }

    private static async Task<string[]> RowAsync(ChildServer cluster, string name) =>
        (await cluster.Out.WaitForAsync(name + " ")).Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private async Task<SortedDictionary<string, int>> MeasureAsync(
        ChildServer cluster, string what, IReadOnlyList<IPEndPoint> addresses, Func<int, byte[]> request)
    {
        // An operator with a connection from before the burst uses every server.
        for (int i = 0; i < _http.Length; i++)
        {
            Assert.Equal("true", await Wait.UntilAsync(() => WriteAsync(i), ChildServer.HasLeader));
        }

        Stopwatch time = Stopwatch.StartNew();
        Task<SortedDictionary<string, int>> crowd = ClientBurst.AskAsync(_callers, addresses, request);
        TimeSpan longest = TimeSpan.Zero;
        int writes = 0;
        int done = 0;
        while (!crowd.IsCompleted)
        {
            Stopwatch write = Stopwatch.StartNew();
            try
            {
                done += await WriteAsync(writes++ % _http.Length) is "true" ? 1 : 0;
            }
            catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
            {
                // A full server may close any connection that has been silent.
            }

            longest = write.Elapsed > longest ? write.Elapsed : longest;
        }

        SortedDictionary<string, int> replies = await crowd;
        string counts = string.Join(
            ", ", replies.Select(reply => $"{(reply.Key.Length > 0 ? reply.Key : "none")}: {reply.Value}"));
        output.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{_callers} {what}: {time.Elapsed.TotalSeconds:F1} s, peak memory {cluster.PeakMemory >> 20} MiB, "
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
