using System.Net;
using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Does what the page for .NET developers says, with its program, its settings and its commands.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed partial class FirstHourTests : IAsyncLifetime, IAsyncDisposable
{
    private const string Page = "docs/guides/LIBRARY.md";
    private const string Run = "dotnet run --no-build ";

    // The ports on the page: three for Raft, and three for the web.
    private static readonly string[] _shown = ["4651", "4652", "4653", "5001", "5002", "5003"];

    private readonly TempDirectory _directory = new();
    private readonly HttpClient _client = new();
    private readonly ChildServer?[] _servers = new ChildServer?[3];
    private readonly string[] _ports = [.. ChildServer.FreePorts(6).Select(static port => $"{port}")];

    public Task InitializeAsync() => Task.CompletedTask;

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await StopAllAsync();
        _client.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task Three_processes_replicate_the_store()
    {
        new PageCode(Page).Write(0, Path.Combine(_directory.Path, "Page.dll"));
        await StartAllAsync();

        await PutAsync(0, "blue");
        Assert.Equal("blue", await GetAsync(1, "values/sky"));
        string leader = await GetAsync(0, "v1/status/leader");
        int first = Array.FindIndex(_ports, port => leader.EndsWith($":{port}\"", StringComparison.Ordinal));
        await _servers[first]!.KillAsync();
        await PutAsync((first + 1) % 3, "red");
        await _servers[first]!.DisposeAsync();
        Start(first);
        await _servers[first]!.Out.WaitForAsync("Now listening");
        await GetAsync(first, "ready");

        Assert.Equal("red", await GetAsync(first, "values/sky"));
        await GetAsync(first, "values/sea", HttpStatusCode.NotFound);
    }

    [Theory]
    [InlineData(Page, 1, null)]
    [InlineData("docs/guides/LOCK_SERVICE.md", 0, null)]
    [InlineData("docs/guides/SIMULATION.md", 1, "`CrashEnumeration`")]
    public async Task The_examples_run(string page, int firstBlock, string? end)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(stateMachine: _ => new SumMachine());
        GivenValues.raft = new RaftClient(cluster.Servers[0]);
        GivenValues.command = SumMachine.Add(1).Payload;
        GivenValues.query = new byte[] { 1 };
        PageCode code = new(page);
        int count = end is null ? code.Count : PageBlock.Read(page).Split(end)[0].AsSpan().Count("```csharp");
        for (int block = firstBlock; block < count; block++)
        {
            // A simulation ends without help, but how soon depends on the machine.
            await code.RunAsync(block);
        }
    }

    private async Task StartAllAsync()
    {
        string settings = WithPorts(Assert.Single(PageCode.Texts(Page, "json")));
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "appsettings.json"), settings);
        for (int i = 0; i < _servers.Length; i++)
        {
            Start(i);
        }

        await Task.WhenAll(_servers.Select(static server => server!.Out.WaitForAsync("Now listening")));
    }

    private void Start(int i)
    {
        string[] commands =
        [
            .. PageCode.Texts(Page, "").SelectMany(static text => text.Split('\n'))
                .Where(static line => line.StartsWith(Run, StringComparison.Ordinal)),
        ];
        Assert.Equal(_servers.Length, commands.Length);
        string[] args = WithPorts(commands[i][Run.Length..]).Split(' ');
        _servers[i] = ChildServer.Start(
            "RaftSim.Integration.Tests.dll",
            _directory.Path,
            new Dictionary<string, string>(StringComparer.Ordinal),
            [HostingProgram.OtherProgram, Path.Combine(_directory.Path, "Page.dll"), .. args]);
    }

    private async Task StopAllAsync()
    {
        foreach (ChildServer? server in _servers)
        {
            if (server is not null)
            {
                await server.DisposeAsync();
            }
        }
    }

    private Task<string> PutAsync(int through, string value) => AskAsync(HttpStatusCode.OK, async () =>
    {
        using StringContent content = new(value);
        return await _client.PutAsync(Url(through, "values/sky"), content);
    });

    private Task<string> GetAsync(int through, string path, HttpStatusCode status = HttpStatusCode.OK) =>
        AskAsync(status, () => _client.GetAsync(Url(through, path)));

    // Waits for the answer of a leader. A server holds a request while it knows none, so this need not pause.
    private static async Task<string> AskAsync(HttpStatusCode status, Func<Task<HttpResponseMessage>> ask)
    {
        using CancellationTokenSource net = new(Wait.Timeout);
        while (true)
        {
            using HttpResponseMessage response = await ask().WaitAsync(net.Token);
            if (response.StatusCode < HttpStatusCode.InternalServerError)
            {
                Assert.Equal(status, response.StatusCode);
                return await response.Content.ReadAsStringAsync(net.Token);
            }
        }
    }

    private string Url(int server, string path) => $"http://127.0.0.1:{_ports[3 + server]}/{path}";

    private string WithPorts(string text) =>
        Number().Replace(text, found => Array.IndexOf(_shown, found.Value) is >= 0 and var at ? _ports[at] : found.Value);

    [GeneratedRegex(@"\b\d+\b")]
    private static partial Regex Number();
}
