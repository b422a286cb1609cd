using RaftSim.Integration.Tests.Cli;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that servers of different engines refuse each other, and work together once the setting is corrected.</summary>
public sealed class MixedEngineTests : IAsyncLifetime, IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly ManualCluster _cluster;

    public MixedEngineTests() => _cluster = new(_directory.Path);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.DisposeAsync().AsTask();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Engines.Builtin, Engines.DotNext, true)]
    [InlineData(Engines.DotNext, Engines.Builtin, true)]
    [InlineData(Engines.Builtin, Engines.DotNext, false)]
    [InlineData(Engines.DotNext, Engines.Builtin, false)]
    public async Task A_server_of_the_other_engine_is_not_admitted(string engine, string other, bool joins)
    {
        _cluster.Init("s1");
        ServerHost first = await StartAsync("s1", engine);
        await RequireVotersAsync(first);
        if (!joins)
        {
            await first.StopAsync();
            first = await StartAsync("s1", engine, ListPeers);
            await RequireVotersAsync(first);
        }

        Action<RaftServerOptions> configure = joins ? Join : ListPeers;
        ServerHost second = await StartAsync("s2", other, configure);

        string advice = $"start s2 with Engine (--engine) set to {engine}";
        Assert.Equal(
            $"s2 at s2:1 runs the engine {other}, and s1 runs the engine {engine}: {advice}",
            await RefusalAsync(first));
        Assert.Equal(
            $"{(joins ? "cannot join: " : "")}s1 at s1:1 runs the engine {engine}, and s2 runs the engine {other}: {advice}",
            await RefusalAsync(second));
        Assert.Single(first.Status.Configuration.Servers.ToArray());

        await second.StopAsync();
        await RequireVotersAsync(first, await StartAsync("s2", engine, configure));
    }

    [Theory]
    [InlineData(Engines.Builtin, Engines.DotNext)]
    [InlineData(Engines.DotNext, Engines.Builtin)]
    public async Task Servers_of_different_engines_form_no_cluster(string engine, string other)
    {
        _cluster.Init("s1");
        ServerHost first = await StartAsync("s1", engine, ListPeers);
        ServerHost second = await StartAsync("s2", other, ListPeers);

        const string Advice = "all servers of a cluster need the same Engine (--engine)";
        Assert.Equal(
            $"s2 at s2:1 runs the engine {other}, and s1 runs the engine {engine}: {Advice}",
            await RefusalAsync(first));
        Assert.EndsWith(Advice, await RefusalAsync(second), StringComparison.Ordinal);
        Assert.Empty(first.Status.Configuration.Servers.ToArray());

        await second.StopAsync();
        await RequireVotersAsync(first, await StartAsync("s2", engine, ListPeers));
    }

    [Theory]
    [InlineData(Engines.Builtin, Engines.DotNext)]
    [InlineData(Engines.DotNext, Engines.Builtin)]
    public async Task The_data_directory_of_a_running_server_keeps_its_engine(string engine, string other)
    {
        await StartAsync("s2", engine, Join);
        string segment = Path.Combine(_directory.Path, "s2", StoredDirectory.First);

        Exception refused = await Assert.ThrowsAnyAsync<Exception>(
            () => StartAsync("s3", other, options => options.DataFolder = Path.GetDirectoryName(segment)));

        Assert.Contains("belongs to the ", refused.Message, StringComparison.Ordinal);
        Assert.True(File.Exists(segment));
    }

    private static void Join(RaftServerOptions options) => options.Join.Add(new("s1:1"));

    private static void ListPeers(RaftServerOptions options)
    {
        options.Peers.Add(new("s1", new("s1:1")));
        options.Peers.Add(new("s2", new("s2:1")));
    }

    private static Task<ServerHost> RequireVotersAsync(params ServerHost[] servers) => servers.StabilizeAsync(servers.Length);

    private static async Task<string> RefusalAsync(ServerHost server) => (await Wait.ForEventAsync(
        one => one.Server == server.Name && one.Event.Code.Reason == ReasonCode.OtherProtocol)).Event.Text;

    private Task<ServerHost> StartAsync(string name, string engine, Action<RaftServerOptions>? configure = null)
    {
        _cluster.Engine = engine;
        return _cluster.StartAsync(name, $"{name}:1", configure);
    }
}
