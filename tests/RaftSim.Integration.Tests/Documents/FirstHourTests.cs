using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using FsCheck;
using FsCheck.Fluent;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Does what the first pages for .NET developers say, with their program, settings and commands.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed partial class FirstHourTests : IAsyncLifetime, IDisposable
{
    private const string Page = "docs/guides/GETTING_STARTED.md";
    private const string Library = "docs/guides/LIBRARY.md";
    private const int Initial = 3;
    private const string Run = "dotnet run --no-build ";

    // The ports on the pages: four for Raft, and four for the web.
    private static readonly string[] _shown = ["4651", "4652", "4653", "4654", "5001", "5002", "5003", "5004"];

    private readonly TempDirectory _directory = new();
    private readonly ChildServer?[] _servers = new ChildServer?[Initial + 1];
    private readonly string[] _ports = [.. ChildServer.FreePorts(_shown.Length).Select(static port => $"{port}")];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() =>
        Task.WhenAll(_servers.OfType<ChildServer>().Select(static server => server.DisposeAsync().AsTask()));

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Three_processes_replicate_the_store()
    {
        new PageCode(Page).Write(0, Path.Combine(_directory.Path, "Page.dll"));
        await FormAsync();

        await SendAsync(0, "values/sky", put: "blue");
        Assert.Equal("blue", await SendAsync(1, "values/sky"));
        Assert.Contains("\"Engine\":\"dotnext\"", await SendAsync(0, "v1/agent/self"), StringComparison.Ordinal);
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
    [Slow]
    public async Task The_store_applies_a_retried_request_once_and_gives_the_reason_of_a_refusal()
    {
        await StartAloneAsync();
        await SendAsync(0, "values/sky", put: new string('x', Limits.IdempotencyResultBytesMax + 1));
        Assert.Equal((HttpStatusCode.OK, ""), await PutAsync("blue", "k"));
        await SendAsync(0, "values/sky", put: "red");

        Assert.Equal((HttpStatusCode.OK, ""), await PutAsync("blue", "k", "k"));
        Assert.Equal((HttpStatusCode.OK, ""), await PutAsync("blue", "k"));
        await RequireRefusalAsync(HttpStatusCode.UnprocessableEntity, "another command", "k");
        await RequireRefusalAsync(HttpStatusCode.BadRequest, "different values", "a", "b");
        await RequireRefusalAsync(HttpStatusCode.BadRequest, "too long", new string('k', Limits.IdempotencyKeyBytesMax));
        Assert.Equal("red", await SendAsync(0, "values/sky"));

        async Task RequireRefusalAsync(HttpStatusCode expected, string reason, params string[] keys)
        {
            (HttpStatusCode status, string text) = await PutAsync("green", keys);
            Assert.Equal(expected, status);
            Assert.Contains(reason, $"{JsonNode.Parse(text)!["detail"]}", StringComparison.Ordinal);
        }

        async Task<(HttpStatusCode, string)> PutAsync(string value, params string[] keys)
        {
            using HttpClient client = new(new SocketsHttpHandler { UseProxy = false });
            using HttpRequestMessage request = new(HttpMethod.Put, WithPorts("http://127.0.0.1:5001/values/sky"));
            request.Headers.Add("Idempotency-Key", keys);
            request.Content = new StringContent(value);
            using HttpResponseMessage response = await client.SendAsync(request).DefaultTimeout();
            return (response.StatusCode, await response.Content.ReadAsStringAsync());
        }
    }

    // Only in a process of its own has no other test scraped before.
    [Fact]
    [Slow]
    public async Task The_first_scrape_has_the_earlier_writes()
    {
        await StartAloneAsync();
        await SendAsync(0, "values/sky", put: "blue");
        await SendAsync(0, "values/sea", put: "green");

        Assert.Contains(
            """raftsim_raftsim_requests{kind="ProposeRequest",outcome="Done",server="s1"} 2""",
            (await SendAsync(0, "v1/metrics?format=prometheus")).Split('\n'));
    }

    [Fact]
    [Slow]
    public async Task Servers_keep_their_addresses_when_a_disk_is_replaced()
    {
        new PageCode(Page).Write(0, Path.Combine(_directory.Path, "Page.dll"));
        await FormAsync();
        await SendAsync(0, "values/sky", put: "blue");
        await Task.WhenAll(Enumerable.Range(0, Initial).Select(i => SendAsync(i, "ready")));

        await KillAsync(2);
        Directory.Move(Path.Combine(_directory.Path, ".data", "s3"), Path.Combine(_directory.Path, "s3.old"));
        Start(2);
        await _servers[2]!.Out.WaitForAsync("Now listening");
        await SendAsync(2, "ready");
        await Task.WhenAll(Enumerable.Range(0, Initial).Select(KillAsync));
        await StartAllAsync();

        await Task.WhenAll(Enumerable.Range(0, Initial).Select(i => SendAsync(i, "ready")));
        Assert.Equal("blue", await SendAsync(2, "values/sky"));
        string peers = await SendAsync(2, "v1/status/peers");
        AssertEach(_ports[..3], port => Assert.Contains($":{port}\"", peers, StringComparison.Ordinal));
    }

    [Fact]
    [Slow]
    public async Task A_fourth_server_joins_and_gets_a_vote()
    {
        new PageCode(Page).Write(0, Path.Combine(_directory.Path, "Page.dll"));
        await FormAsync();
        await SendAsync(0, "values/sky", put: "blue");

        Start(3, Assert.Single(Commands(Library, "sh")));
        await _servers[3]!.Out.WaitForAsync("Now listening");

        Assert.Equal("Healthy", await SendAsync(3, "ready"));
        Assert.Equal("blue", await SendAsync(3, "values/sky"));
        string configuration = await SendAsync(3, "v1/operator/raft/configuration");
        Assert.Equal(4, configuration.AsSpan().Count("\"Voter\":true"));
        Assert.Contains($":{_ports[3]}\"", configuration, StringComparison.Ordinal);
    }

    [Fact]
    [Slow]
    public async Task The_background_service_writes_the_time()
    {
        const string Registration = "builder.Services.AddHostedService<Clock>();";
        Assert.Contains(Registration, PageBlock.Read(Library), StringComparison.Ordinal);
        string clock = PageCode.Texts(Library, "csharp")
            .Single(static code => code.Contains("class Clock", StringComparison.Ordinal));
        PageCode code = new(Page, code =>
            code.Replace("var app =", Registration + "var app =", StringComparison.Ordinal)
            + clock[clock.IndexOf("public ", StringComparison.Ordinal)..]);
        code.Write(0, Path.Combine(_directory.Path, "Page.dll"));
        await FormAsync();

        (_, string time) = await Wait.UntilAsync(
            () => TestWeb.SendAsync("GET", WithPorts("http://127.0.0.1:5001/values/time"), null),
            static response => response.Status is HttpStatusCode.OK);

        Assert.EndsWith("Z", time, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_test_of_the_store_passes()
    {
        Type tests = new PageCode(Page).Load("StoreTests");
        await (Task)tests.GetMethod("A_value_survives_the_loss_of_the_leader")!.Invoke(Activator.CreateInstance(tests), null)!;
    }

    [Fact]
    public void The_fault_test_of_the_store_passes() => CheckFaultTest(new PageCode(Page));

    [Fact]
    [Slow]
    public void The_fault_test_of_the_store_passes_on_DotNext()
    {
        const string Test = "new FaultTest<Store>(() => new Store())";
        const string Target = "{ Target = FaultTarget.DotNext(TestTransports.Tcp) }";
        Assert.Contains($"`{Target}` after\n`{Test}`", PageBlock.Read(Page), StringComparison.Ordinal);

        CheckFaultTest(new(Page, static code => code.Replace(Test, Test + Target, StringComparison.Ordinal)), schedules: 1);
    }

    [Fact]
    [Slow]
    public void The_fault_test_finds_a_wrong_result()
    {
        PageCode wrong =
            new(Page, static code => code.Replace("return previous;", "return put.Value;", StringComparison.Ordinal));

        Exception failure = Assert.ThrowsAny<Exception>(() => CheckFaultTest(wrong));

        Assert.Contains("test.Command(new Put(", failure.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("public sealed record Put")]
    [InlineData("public sealed class StoreFaultTests")]
    public void The_README_shows_the_tested_code(string start)
    {
        string code =
            Assert.Single(PageCode.Texts("README.md", "csharp"), text => text.Contains(start, StringComparison.Ordinal));
        Assert.Contains(code[code.IndexOf(start, StringComparison.Ordinal)..], PageBlock.Read(Page), StringComparison.Ordinal);
    }

    [Fact]
    [Slow]
    public async Task The_operator_api_gets_a_port_of_its_own()
    {
        const string Security = "docs/guides/SECURITY.md";
        (int program, _) = Assert.Single(
            PageCode.Texts(Security, "csharp").Index(),
            static block => block.Item.StartsWith("using Raft", StringComparison.Ordinal));
        new PageCode(Security, code => code.Replace(":4646", WithPorts(":5002"), StringComparison.Ordinal))
            .Write(program, Path.Combine(_directory.Path, "Page.dll"));
        Start(0, Run + "--urls http://127.0.0.1:5001 --Raft:Name s1 --Raft:Ephemeral true");
        await _servers[0]!.Out.WaitForAsync("Now listening");

        // The second web server starts later, and logs nothing.
        await Wait.UntilAsync(() => IsListeningAsync(WithPorts("http://127.0.0.1:5002/ui/")), static isListening => isListening);

        Assert.Contains("127.0.0.1:", await SendAsync(1, "v1/status/leader"), StringComparison.Ordinal);
        Assert.Equal("public", await SendAsync(0, ""));
        await SendAsync(0, "v1/status/leader", expected: HttpStatusCode.NotFound);
    }

    [Theory]
    [InlineData("README.md", null)]
    [InlineData("examples/lock-service/LOCK_SERVICE.md", null)]
    [InlineData("docs/guides/SIMULATION.md", "`CrashEnumeration`")]
    [Slow]
    public async Task The_examples_run(string page, string? end)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(stateMachine: _ => new SumMachine());
        GivenValues.raft = new RaftClient(cluster.Servers[0]);
        GivenValues.command = SumMachine.Add(1).Payload;
        GivenValues.query = new byte[] { 1 };
        PageCode code = new(page);
        int count = end is null ? code.Count : PageBlock.Read(page).Split(end)[0].AsSpan().Count("```csharp");
        foreach (int block in NonEmpty(Enumerable.Range(0, count)))
        {
            // A simulation ends without help, but how soon depends on the machine.
            await code.RunAsync(block);
        }
    }

    private static void CheckFaultTest(PageCode code, int schedules = 5)
    {
        Type tests = code.Load("StoreFaultTests");
        Property property =
            (Property)tests.GetMethod("Each_key_has_its_last_value")!.Invoke(Activator.CreateInstance(tests), null)!;
        property.Check(Config.QuickThrowOnFailure.WithMaxTest(schedules).WithReplay(1, 7));
    }

    private async Task KillAsync(int i)
    {
        await _servers[i]!.KillAsync();
        await _servers[i]!.DisposeAsync();
        _servers[i] = null;
    }

    private async Task StartAloneAsync()
    {
        new PageCode(Page).Write(0, Path.Combine(_directory.Path, "Page.dll"));
        Start(0, Run + "--urls http://127.0.0.1:5001 --Raft:Name s1 --Raft:Ephemeral true");
        await _servers[0]!.Out.WaitForAsync("Now listening");
    }

    private async Task FormAsync()
    {
        string command = Assert.Single(Commands(Page, ""), static line => line.Contains(" init ", StringComparison.Ordinal));
        await using (ChildServer init = RunPage(command))
        {
            Assert.Equal(0, await init.EndAsync());
        }

        await StartAllAsync();
    }

    private async Task StartAllAsync()
    {
        await File.WriteAllTextAsync(
            Path.Combine(_directory.Path, "appsettings.json"), WithPorts(Assert.Single(PageCode.Texts(Page, "json"))));
        for (int i = 0; i < Initial; i++)
        {
            Start(i);
        }

        await Task.WhenAll(_servers[..Initial].Select(static server => server!.Out.WaitForAsync("Now listening")));
    }

    private static string[] Commands(string page, string language) =>
    [
        .. PageCode.Texts(page, language)
            .SelectMany(static text => text.Split('\n'))
            .Select(static line => line.Trim())
            .Where(static line => line.StartsWith(Run, StringComparison.Ordinal)),
    ];

    private static async Task<bool> IsListeningAsync(string url)
    {
        try
        {
            await TestWeb.SendAsync("GET", url, null);
            return true;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private void Start(int i) => Start(i, Assert.Single(
        Commands(Page, ""), command => command.Contains($"Name s{i + 1}", StringComparison.Ordinal)));

    private void Start(int i, string command) => _servers[i] = RunPage(command);

    private ChildServer RunPage(string command)
    {
        string[] args = WithPorts(command[Run.Length..]).Split(' ', StringSplitOptions.RemoveEmptyEntries);

        // dotnet run selects this environment.
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { ["ASPNETCORE_ENVIRONMENT"] = "Development" };
        return ChildServer.Start(
            "RaftSim.Integration.Tests.dll", _directory.Path, environment,
            [HostingProgram.OtherProgram, Path.Combine(_directory.Path, "Page.dll"), .. args]);
    }

    // Waits for the response of a leader.
    private async Task<string> SendAsync(
        int through, string path, string? put = null, HttpStatusCode expected = HttpStatusCode.OK)
    {
        string url = $"http://127.0.0.1:{_ports[_servers.Length + through]}/{path}";
        (HttpStatusCode status, string text) = await Wait.UntilAsync(
            () => TestWeb.SendAsync(put is null ? "GET" : "PUT", url, put),
            static response => response.Status < HttpStatusCode.InternalServerError);
        Assert.Equal(expected, status);
        return text;
    }

    private string WithPorts(string text) =>
        Number().Replace(text, found => Array.IndexOf(_shown, found.Value) is >= 0 and var at ? _ports[at] : found.Value);

    [GeneratedRegex(@"\b\d+\b")]
    private static partial Regex Number();
}
