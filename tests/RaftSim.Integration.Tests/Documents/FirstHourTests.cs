using System.Net;
using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Does what the page for .NET developers says, with its program, its settings and its commands.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed partial class FirstHourTests : IAsyncLifetime, IDisposable
{
    private const string Page = "docs/guides/LIBRARY.md";
    private const string Run = "dotnet run --no-build ";

    // The ports on the page: three for Raft, and three for the web.
    private static readonly string[] _shown = ["4651", "4652", "4653", "5001", "5002", "5003"];

    private readonly TempDirectory _directory = new();
    private readonly ChildServer?[] _servers = new ChildServer?[3];
    private readonly string[] _ports = [.. ChildServer.FreePorts(6).Select(static port => $"{port}")];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() =>
        Task.WhenAll(_servers.OfType<ChildServer>().Select(static server => server.DisposeAsync().AsTask()));

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Three_processes_replicate_the_store()
    {
        new PageCode(Page).Write(0, Path.Combine(_directory.Path, "Page.dll"));
        await StartAllAsync();

        await SendAsync(0, "values/sky", put: "blue");
        Assert.Equal("blue", await SendAsync(1, "values/sky"));
        string leader = await SendAsync(0, "v1/status/leader");
        int first = Array.FindIndex(_ports, port => leader.EndsWith($":{port}\"", StringComparison.Ordinal));
        await KillAsync(first);
        await SendAsync((first + 1) % 3, "values/sky", put: "red");
        Start(first);
        await _servers[first]!.Out.WaitForAsync("Now listening");
        await SendAsync(first, "ready");

        Assert.Equal("red", await SendAsync(first, "values/sky"));
        await SendAsync(first, "values/sea", expected: HttpStatusCode.NotFound);
    }

    [Fact]
    public async Task Servers_keep_their_addresses_when_a_disk_is_replaced()
    {
        new PageCode(Page).Write(0, Path.Combine(_directory.Path, "Page.dll"));
        await StartAllAsync();
        await SendAsync(0, "values/sky", put: "blue");
        await Task.WhenAll(Enumerable.Range(0, _servers.Length).Select(i => SendAsync(i, "ready")));

        await KillAsync(2);
        Directory.Move(Path.Combine(_directory.Path, ".data", "s3"), Path.Combine(_directory.Path, "s3.old"));
        await WriteSettingsAsync(withJoin: true);
        Start(2, withJoin: true);
        await _servers[2]!.Out.WaitForAsync("Now listening");
        await SendAsync(2, "ready");
        await Task.WhenAll(Enumerable.Range(0, _servers.Length).Select(KillAsync));
        await StartAllAsync(withJoin: true);

        await Task.WhenAll(Enumerable.Range(0, _servers.Length).Select(i => SendAsync(i, "ready")));
        Assert.Equal("blue", await SendAsync(2, "values/sky"));
        string peers = await SendAsync(2, "v1/status/peers");
        AssertEach(_ports[..3], port => Assert.Contains($":{port}\"", peers, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("README.md", 0, "## Host a service")]
    [InlineData(Page, 1, null)]
    [InlineData("docs/guides/LOCK_SERVICE.md", 0, null)]
    [InlineData("docs/guides/SIMULATION.md", 0, "`CrashEnumeration`")]
    public async Task The_examples_run(string page, int firstBlock, string? end)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(stateMachine: _ => new SumMachine());
        GivenValues.raft = new RaftClient(cluster.Servers[0]);
        GivenValues.command = SumMachine.Add(1).Payload;
        GivenValues.query = new byte[] { 1 };
        PageCode code = new(page);
        int count = end is null ? code.Count : PageBlock.Read(page).Split(end)[0].AsSpan().Count("```csharp");
        foreach (int block in NonEmpty(Enumerable.Range(firstBlock, count - firstBlock)))
        {
            // A simulation ends without help, but how soon depends on the machine.
            await code.RunAsync(block);
        }
    }

    // The page first shows the settings and commands with Peers, and then those with Join.
    private Task WriteSettingsAsync(bool withJoin) => File.WriteAllTextAsync(
        Path.Combine(_directory.Path, "appsettings.json"), WithPorts(PageCode.Texts(Page, "json")[withJoin ? 1 : 0]));

    private async Task KillAsync(int i)
    {
        await _servers[i]!.KillAsync();
        await _servers[i]!.DisposeAsync();
        _servers[i] = null;
    }

    private async Task StartAllAsync(bool withJoin = false)
    {
        await WriteSettingsAsync(withJoin);
        for (int i = 0; i < _servers.Length; i++)
        {
            Start(i, withJoin);
        }

        await Task.WhenAll(_servers.Select(static server => server!.Out.WaitForAsync("Now listening")));
    }

    private void Start(int i, bool withJoin = false)
    {
        string[] commands =
        [
            .. PageCode.Texts(Page, withJoin ? "sh" : "").SelectMany(static text => text.Split('\n'))
                .Where(static line => line.StartsWith(Run, StringComparison.Ordinal)),
        ];
        Assert.Equal(_servers.Length, commands.Length);
        string[] args = WithPorts(commands[i][Run.Length..]).Split(' ');
        _servers[i] = ChildServer.Start(
            "RaftSim.Integration.Tests.dll", _directory.Path, null,
            [HostingProgram.OtherProgram, Path.Combine(_directory.Path, "Page.dll"), .. args]);
    }

    // Waits for the response of a leader.
    private async Task<string> SendAsync(
        int through, string path, string? put = null, HttpStatusCode expected = HttpStatusCode.OK)
    {
        (HttpStatusCode status, string text) = await Wait.UntilAsync(
            () => TestWeb.SendAsync(put is null ? "GET" : "PUT", $"http://127.0.0.1:{_ports[3 + through]}/{path}", put),
            static response => response.Status < HttpStatusCode.InternalServerError);
        Assert.Equal(expected, status);
        return text;
    }

    private string WithPorts(string text) =>
        Number().Replace(text, found => Array.IndexOf(_shown, found.Value) is >= 0 and var at ? _ports[at] : found.Value);

    [GeneratedRegex(@"\b\d+\b")]
    private static partial Regex Number();
}
