using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Http.Access;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>Tests blocking queries that are sent after a restore, with the index of a change that it has undone.</summary>
public sealed class RestoredReadTests
{
    private const string Index = "X-Nomad-Index";

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_read_of_variables_returns_at_once_even_after_a_restart(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            servers: 1, directory: directory.Path, stateMachine: _ => new VariableStore(), engine: engine);
        LocalServer server = (await cluster.StabilizeAsync()).Leader;
        await using ApiServer api = await ApiServer.StartAsync(server);
        await api.SendAsync("PUT", "/v1/var/a", """{"Items":{"sky":"blue"}}""");
        await using MemoryStream archive = new();
        await new RaftClient(server).SaveAsync(archive);
        string[] paths = ["/v1/var/a?", "/v1/var/b?", "/v1/vars?", "/v1/var/a?stale&"];
        Reply[] saved = await Task.WhenAll(paths.Select(path => api.SendAsync("GET", path)));
        await api.SendAsync("PUT", "/v1/var/a", """{"Items":{"sky":"grey"}}""");
        string undone = (await api.SendAsync("PUT", "/v1/var/b", """{"Items":{"sea":"grey"}}""")).Header(Index)!;
        await new RaftClient(server).RestoreAsync(archive);
        LogIndex restored = server.Status.Commit;

        Reply[] before = await ReadAllAsync();
        await Wait.UntilAsync(() => server.Status.Snapshot.Index >= restored);
        await server.StopAsync().DefaultTimeout();
        await server.StartAsync().DefaultTimeout();
        await cluster.StabilizeAsync();
        Reply[] after = await ReadAllAsync();

        Assert.Equal(saved.Select(static reply => reply.Text), before.Select(static reply => reply.Text));
        Assert.Equal(before.Select(Describe), after.Select(Describe));

        Task<Reply[]> ReadAllAsync() =>
            Task.WhenAll(paths.Select(path => api.SendAsync("GET", $"{path}index={undone}"))).DefaultTimeout();

        static (string, string?) Describe(Reply reply) => (reply.Text, reply.Header(Index));
    }

    [Fact]
    public async Task A_read_with_the_index_of_a_restore_waits_on_a_follower_that_lacks_it()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new VariableStore(), configure: TestBed.KeepDeadServers);
        (LocalServer leader, LocalServer[] followers) = await cluster.StabilizeAsync();
        WaitingServer waiting = new(followers[0]);
        await using ApiServer api = await ApiServer.StartAsync(leader);
        await using ApiServer lagging = await ApiServer.StartAsync(waiting);
        await using MemoryStream archive = new();
        await new RaftClient(leader).SaveAsync(archive);
        followers[0].CutOff();
        await new RaftClient(leader).RestoreAsync(archive);
        string restored = (await api.SendAsync("GET", "/v1/var/a")).Header(Index)!;

        Task<Reply> watch = lagging.SendAsync("GET", $"/v1/var/a?stale&index={restored}");
        await waiting.NextWaitAsync();
        followers[0].Reconnect();
        await cluster.StabilizeAsync();
        Reply written = await api.SendAsync("PUT", "/v1/var/a", """{"Items":{"sky":"blue"}}""");

        Assert.Equal(written.Text, (await watch.DefaultTimeout()).Text);
    }

    // No policy is left whose index would show the restore.
    [Fact]
    public async Task A_read_of_tokens_or_policies_returns_at_once()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: TestBed.KeepLeader);
        LocalServer server = (await cluster.StabilizeAsync()).Others[0];
        await using GuardedApi api = await GuardedApi.OfAsync(server);
        await api.BootstrapAsync();
        await using MemoryStream archive = new();
        await new RaftClient(server).SaveAsync(archive);
        await api.PutPolicyAsync("ops");
        (string accessor, _) = await api.NewTokenAsync();
        string undone = (await api.GetAsync("tokens")).Header(Index)!;
        await new RaftClient(server).RestoreAsync(archive);
        string[] paths = ["policies", "policy/ops", "tokens", $"token/{accessor}"];

        Reply[] replies = await Task.WhenAll(paths.Select(path => api.GetAsync($"{path}?index={undone}"))).DefaultTimeout();

        Assert.Equal([200, 404, 200, 404], replies.Select(static reply => reply.Status));
        Assert.Equal(("", "management"), (GuardedApi.AllOf(replies[0]), GuardedApi.AllOf(replies[2], "Type")));
    }
}
