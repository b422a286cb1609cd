using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>
/// Tests servers that return at new addresses with their data, and copies of data directories that run alongside their
/// originals.
/// </summary>
public sealed class NewAddressTests : IAsyncLifetime, IDisposable
{
    private const int SnapshotEntries = 20;

    private readonly TempDirectory _directory = new();
    private readonly ManualCluster _cluster;
    private Action<RaftServerOptions>? _configure;

    public NewAddressTests()
    {
        _cluster = new(_directory.Path, static () => new SumMachine());
        _cluster.Init("a");
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.DisposeAsync().AsTask();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Engines.Builtin, "a:1 b:1 c:1", "a:2 b:2 c:2")]
    [InlineData(Engines.DotNext, "a:1 b:1 c:1", "a:2 b:2 c:2")]
    [InlineData(Engines.Builtin, "a:1 b:1 c:1", "b:1 a:1 c:1")]
    [InlineData(Engines.DotNext, "a:1 b:1 c:1", "b:1 a:1 c:1")]
    [InlineData(Engines.Builtin, "a:1", "a:2")]
    [InlineData(Engines.DotNext, "a:1", "a:2")]
    public async Task A_cluster_continues_at_new_addresses(string engine, string old, string moved)
    {
        _cluster.Engine = engine;
        await WriteAsync(await RestartAllAsync(old.Split(' ')), sum: 1);

        await WriteAsync(await RestartAllAsync(moved.Split(' ')), sum: 2);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_cluster_that_has_moved_can_replace_a_server_and_move_again(string engine)
    {
        const int Writes = SnapshotEntries * 2;
        _cluster.Engine = engine;
        await WriteAsync(await RestartAllAsync("a:1", "b:1", "c:1"), sum: 1);
        string[] moved = ["a:2", "c:1", "b:1"];
        ServerHost[] servers = await RestartAllAsync(moved);
        await WriteAsync(servers, sum: 2);
        await TestBed.AddAsync(servers[0], Writes);
        await servers.StabilizeAsync();

        await _cluster.StopAllAsync();
        Directory.Delete(Path.Combine(_directory.Path, "c"), recursive: true);
        servers = await RestartAllAsync(moved);
        await WriteAsync(servers, sum: Writes + 3);
        await TestBed.ReplyAsync<TransferLeadershipReply>(
            servers[2], new TransferLeadershipRequest(servers[2].Status.Id.Value, null));
        await WriteAsync(servers, sum: Writes + 4);

        await WriteAsync(await RestartAllAsync("a:3", "b:3", "c:3"), sum: Writes + 5);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_that_returns_at_an_unlisted_address_votes_again(string engine)
    {
        _cluster.Engine = engine;
        ServerHost[] servers = await RestartAllAsync("a:1", "b:1", "c:1");
        await WriteAsync(servers, sum: 1);
        await servers[2].StopAsync().DefaultTimeout();

        servers[2] = await StartAsync("c", "c:2", ["a:1", "b:1", "c:2"]);

        await TestBed.ReplyAsync<TransferLeadershipReply>(servers[2], new TransferLeadershipRequest(null, "c:2"));
        await WriteAsync(servers, sum: 2);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_copy_beside_its_original_is_rejected_on_both_sides(string engine)
    {
        _cluster.Engine = engine;
        _configure = TestBed.KeepDeadServers;
        string[] old = ["a:1", "b:1", "c:1"];
        ServerHost[] servers = await RestartAllAsync(old);
        await WriteAsync(servers, sum: 1);
        await servers[2].StopAsync().DefaultTimeout();
        _directory.Copy("c", "copy");
        servers[2] = await StartAsync("c", "c:1", old);

        // A copy that comes before its original cannot be distinguished from a server that has moved.
        await WriteAsync(servers, sum: 2);
        await StartAsync("copy", "copy:1", ["a:1", "b:1", "copy:1"]);

        await Task.WhenAll(ReportsCopyAsync("c"), ReportsCopyAsync("copy"));
        await WriteAsync(servers, sum: 3);

        static Task ReportsCopyAsync(string name) => Wait.ForEventAsync(one =>
            one.Server == name && one.Event is { Code.Reason: ReasonCode.CopiedFolder, Text: var text }
            && text.Contains("c:1", StringComparison.Ordinal) && text.Contains("copy:1", StringComparison.Ordinal));
    }

    // Adds 1, and waits until each server votes at its present address. The sum shows whether all earlier writes still exist.
    private static async Task WriteAsync(ServerHost[] servers, int sum)
    {
        await TestBed.AddAsync(servers[^1], times: 1);
        Assert.Equal(sum, await TestBed.SumAsync(servers[0]));
        await Wait.UntilAsync(
            () => servers[0].RequestAsync(new GetRaftConfigurationRequest(Stale: false)),
            reply => reply is RaftConfigurationReply configuration
                && configuration.Servers.Select(static one => (one.Id, one.Address)).ToHashSet()
                    .SetEquals(servers.Select(static one => (one.Status.Id, one.Address))));

        // A follower forwards writes even while its log is empty. If it moved then, it would be removed and added again.
        await servers.StabilizeAsync();
    }

    private async Task<ServerHost[]> RestartAllAsync(params string[] addresses)
    {
        await _cluster.StopAllAsync();
        return await Task.WhenAll(addresses.Select((address, i) => StartAsync($"{(char)('a' + i)}", address, addresses)));
    }

    private Task<ServerHost> StartAsync(string name, string at, string[] peers) => _cluster.StartAsync(name, at, options =>
    {
        options.SnapshotEntries = SnapshotEntries;
        options.TrailingEntries = 2;
        Array.ForEach(peers, peer => options.Peers.Add(new("", new(peer))));
        _configure?.Invoke(options);
    });
}
