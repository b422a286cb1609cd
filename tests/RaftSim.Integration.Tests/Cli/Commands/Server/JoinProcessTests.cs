using System.Net;
using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests servers in separate processes that join a running cluster and leave it.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class JoinProcessTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task Servers_join_and_leave_while_the_others_run(string engine)
    {
        ServerHost.InitCluster(Path.Combine(_directory.Path, "s1"));
        await using Running first = await StartAsync(engine, "s1", "--cleanup-dead-servers", "false");
        await using Running second = await StartAsync(engine, "s2", "--join", first.Raft);
        await WaitForVotersAsync(first, "s1, s2");
        await using Running third = await StartAsync(engine, "s3", "--join", second.Raft);
        await WaitForVotersAsync(third, "s1, s2, s3");

        Assert.Equal("", await PutAsync(third, "leave"));
        await WaitForVotersAsync(first, "s1, s2");
        Assert.Equal(0, await third.Server.EndAsync());

        await using Running fourth = await StartAsync(engine, "s4", "--join", "none");
        Assert.StartsWith(
            """{"error":"","num_joined":1,""", await PutAsync(second, $"join?address={fourth.Raft}"), StringComparison.Ordinal);
        await WaitForVotersAsync(first, "s1, s2, s4");

        await fourth.Server.KillAsync();
        Assert.Equal("", await PutAsync(second, "force-leave?node=s4.global"));
        await WaitForVotersAsync(first, "s1, s2");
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

    private async Task<Running> StartAsync(string engine, string name, params string[] more)
    {
        ChildServer server = ChildServer.Start(_directory.Path,
        [
            "server", "--engine", engine, "--name", name, "--data-dir", Path.Combine(_directory.Path, name),
            "--http", "127.0.0.1:0", "--rpc", "127.0.0.1:0", "--rpc-hold-timeout", "60s",
            "--request-timeout", "70s", .. ChildServer.Timings, .. more,
        ]);
        try
        {
            // The columns are name, HTTP, Raft and data.
            string[] row = (await server.Out.WaitForAsync("http://")).Split(' ', StringSplitOptions.RemoveEmptyEntries);
            return new Running(server, row[1], row[2]);
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    // Waits for the line that the server prints after each new configuration.
    private static Task<string> WaitForVotersAsync(Running server, string voters) => server.Server.Out.WaitForAsync(
        line => Regex.IsMatch(line, $" configuration .*: {voters}$"), $"a configuration with {voters}");

    private static async Task<string> PutAsync(Running server, string path)
    {
        (HttpStatusCode status, string text) = await Wait.UntilAsync(
            () => TestWeb.SendAsync("PUT", $"{server.Http}/v1/agent/{path}"), static reply => ChildServer.HasLeader(reply.Text));
        Assert.True(status is HttpStatusCode.OK, text);
        return text;
    }

    private sealed record Running(ChildServer Server, string Http, string Raft) : IAsyncDisposable
    {
        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }
}
