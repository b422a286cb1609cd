using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests servers in separate processes that join a running cluster and leave it.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class JoinProcessTests : IAsyncLifetime, IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly HttpClient _client = new();
    private readonly List<ChildServer> _servers = [];
    private string _engine = Engines.Builtin;

    public Task InitializeAsync() => Task.CompletedTask;

    // The test framework calls only this method. Without it, every test would leave its processes running.
    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        foreach (ChildServer server in _servers)
        {
            await server.DisposeAsync();
        }

        _client.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Servers_join_and_leave_while_the_others_run(string engine)
    {
        _engine = engine;
        Running first = await StartAsync("s1", "--cleanup-dead-servers", "false");
        Running second = await StartAsync("s2", "--join", first.Raft);
        await AwaitVotersAsync(first, "s1, s2");
        Running third = await StartAsync("s3", "--join", second.Raft);
        await AwaitVotersAsync(third, "s1, s2, s3");

        Assert.Equal("", await PutAsync(third, "leave"));
        await AwaitVotersAsync(first, "s1, s2");
        Assert.Equal(0, await third.Server.EndAsync());

        Running fourth = await StartAsync("s4", "--join", "none");
        Assert.StartsWith(
            """{"error":"","num_joined":1,""", await PutAsync(second, $"join?address={fourth.Raft}"), StringComparison.Ordinal);
        await AwaitVotersAsync(first, "s1, s2, s4");

        await fourth.Server.KillAsync();
        Assert.Equal("", await PutAsync(second, "force-leave?node=s4.global"));
        await AwaitVotersAsync(first, "s1, s2");
        Assert.Equal("", await PutAsync(second, "force-leave?node=s4.global"));
    }

    [Fact]
    public async Task A_server_listens_before_it_forms_a_cluster()
    {
        await using ChildServer server = ChildServer.Start(
            _directory.Path, "server", "--name", "s1", "--ephemeral", "--http", "127.0.0.1:0",
            "--rpc", $"127.0.0.1:{ChildServer.FreePorts(1)[0]}");
        await server.Out.WaitForAsync("s1 listens for 3s before it forms a cluster");
        await server.Out.WaitForAsync("s1 forms the cluster");
    }

    private async Task<Running> StartAsync(string name, params string[] more)
    {
        ChildServer server = ChildServer.Start(_directory.Path,
        [
            "server", "--engine", _engine, "--name", name, "--data-dir", Path.Combine(_directory.Path, name),
            "--http", "127.0.0.1:0", "--rpc", "127.0.0.1:0", "--rpc-hold-timeout", "60s",
            "--request-timeout", "70s", .. ChildServer.Timings, .. more,
        ]);
        _servers.Add(server);

        // The columns are name, HTTP, Raft and data.
        string[] row = (await server.Out.WaitForAsync("http://")).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return new Running(server, row[1], row[2]);
    }

    // Waits for the line that the server prints after each new configuration.
    private static async Task AwaitVotersAsync(Running server, string voters)
    {
        string line;
        do
        {
            line = await server.Server.Out.WaitForAsync(" configuration ");
        }
        while (!line.EndsWith($": {voters}", StringComparison.Ordinal));
    }

    private async Task<string> PutAsync(Running server, string path)
    {
        (bool isSuccess, string body) = await Wait.UntilAsync(
            async () =>
            {
                using HttpResponseMessage reply = await _client.PutAsync(new Uri($"{server.Http}/v1/agent/{path}"), null);
                return (reply.IsSuccessStatusCode, Body: await reply.Content.ReadAsStringAsync());
            },
            static reply => ChildServer.HasLeader(reply.Body));
        Assert.True(isSuccess, body);
        return body;
    }

    private sealed record Running(ChildServer Server, string Http, string Raft);
}
