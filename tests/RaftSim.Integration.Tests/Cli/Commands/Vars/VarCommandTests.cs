using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the <c>var</c> commands with <c>raftsim cluster</c>.</summary>
public sealed class VarCommandTests : IDisposable
{
    private const string Value = "é\e[31m\r\0\u2028";

    private readonly TempDirectory _directory = new();
    private string _address = "";

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Vetted]
    public async Task Variables_are_written_read_listed_and_purged()
    {
        await using InProcess cluster = await StartAsync("builtin");
        await using FakeScreen screen = new();

        await RunAsync(0, "put", "app/db", $"k={Value}");
        await RunAsync(0, "put", "app/web", "k=v");
        Assert.Equal(Value, await RunAsync(0, "get", "-item", "k", "app/db"));
        (string shown, _) = await InProcess.EndAsync(
            0, _directory.Path, terminal => screen.Connect(terminal) with { Out = terminal.Out }, Line("get", "app/db"));
        Assert.EndsWith("\n\nItems\nk = é\\u001b[31m\\u000d\\u0000\n", shown, StringComparison.Ordinal);

        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "db.hcl"), await RunAsync(0, "get", "-out=hcl", "app/db"));
        Assert.Equal(Value, (string?)JsonNode.Parse(await RunAsync(0, "put", "@db.hcl", "more=1"))!["Items"]!["k"]);
        Assert.StartsWith("Check-and-Set conflict: ", await RunAsync(1, "put", "@db.hcl"), StringComparison.Ordinal);

        JsonNode page = JsonNode.Parse(await RunAsync(0, "list", "-per-page=1", "app/"))!;
        Assert.Equal("app/web\n", await RunAsync(0, "list", "-out=terse", $"-page-token={page["QueryMeta"]!["NextToken"]}"));
        await RunAsync(1, "purge", "-check-index=1", "app/db");
        await RunAsync(0, "purge", "app/db");
        Assert.Equal("Variable not found\n", await RunAsync(1, "get", "app/db"));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task All_commands_outlast_the_leader(string engine)
    {
        await using InProcess cluster = await StartAsync(engine);
        await RunAsync(0, "put", "a", "k=before");
        await RunAsync(0, "put", "job", "k=kept");
        await using InProcess watch = InProcess.Start(_directory.Path, Line("watch", "-item=k", "a"));
        await using InProcess first = InProcess.Start(
            _directory.Path,
            Line("lock", "-verbose", "-ttl=1h", "job", ShellLines.ThenCreate(ShellLines.WaitFor("end"), "ended")));
        await watch.Out.WaitForAsync("before");
        await first.Error.WaitForAsync("Holding the lock");
        await using InProcess second = InProcess.Start(
            _directory.Path, Line("lock", "-verbose", "job", ShellLines.Require("ended")));
        await second.Error.WaitForAsync("is locked; waiting");
        await RunAsync(0, "lock", "-early-return", "job", "exit 1");

        await TestWeb.LeadWithFirstAsync(_address);
        await TestWeb.RequireAsync("POST", $"{_address}/ui/lab", """{"Action":"kill","Server":"s1"}""");

        Assert.Equal("before", await RunAsync(0, "get", "-item=k", "a"));
        await RunAsync(0, "put", "-force", "a", "k=after");
        await watch.Out.WaitForAsync("after");
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "end"), "");
        Assert.Equal((0, 0), (await first.EndAsync(), await second.EndAsync()));
        Assert.Equal("kept", await RunAsync(0, "get", "-item=k", "job"));
        Assert.Equal((0, "before\nafter\n"), (await watch.InterruptAsync(), watch.Out.Text));
    }

    private async Task<InProcess> StartAsync(string engine)
    {
        InProcess cluster = InProcess.Start(
            _directory.Path, ["cluster", "--ephemeral", "--engine", engine, .. ClusterCommandTests.Timings]);
        _address = await cluster.Out.WaitForUrlAsync();
        return cluster;
    }

    private string[] Line(params string[] words) => ["var", words[0], "-address", _address, .. words[1..]];

    // Returns the output of a success, or the error of a failure.
    private async Task<string> RunAsync(int exit, params string[] words)
    {
        (string output, string error) = await InProcess.EndAsync(exit, _directory.Path, null, Line(words));
        return exit == 0 ? output : error;
    }
}
