using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests snapshots with real threads, sockets and files.</summary>
public sealed class SnapshotTests
{
    private static readonly QueryRequest _question = new(new byte[] { 1 }, Stale: true);

    // A server that was down while the log was compacted fetches the snapshot, and then gives the same answers as
    // the others. The whole cluster can restart from its stored data (dissertation §5.1 to §5.3).
    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task A_server_that_was_away_fetches_a_snapshot_and_starts_from_it_again(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            directory: directory.Path, stateMachine: _ => new SumMachine(), configure: options =>
            {
                options.SnapshotEntries = 20;
                options.SnapshotChunkBytes = 64;
                options.TrailingEntries = 5;
                TestBed.KeepDeadServers(options);
            }, engine: engine);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer away = cluster.Servers.First(server => server != leader);
        await away.StopAsync().DefaultTimeout();
        await TestBed.AddAsync(leader, times: 100);
        await UntilSnapshotIsNeededAsync(cluster, away);

        Task fetched = Heard(cluster, away, "fetched from the leader");
        await away.StartAsync().DefaultTimeout();
        await fetched.DefaultTimeout();
        await UntilSumAsync(cluster, away, 100);

        // Old snapshots are deleted. A stop may interrupt that, so this is checked before it.
        await Wait.UntilAsync(() => cluster.Servers.All(server =>
            Directory.GetFiles(Path.Combine(directory.Path, server.Name), "*.snap", SearchOption.AllDirectories) is [_]));
        await Task.WhenAll(cluster.Servers.Select(server => server.StopAsync())).DefaultTimeout();
        Task[] restored =
            [.. cluster.Servers.Select(server => Heard(cluster, server, "and a snapshot of index"))];
        await Task.WhenAll(cluster.Servers.Select(server => server.StartAsync())).DefaultTimeout();
        await Task.WhenAll(restored).DefaultTimeout();
        foreach (LocalServer server in cluster.Servers)
        {
            await UntilSumAsync(cluster, server, 100);
        }
    }

    [Fact]
    public async Task A_log_larger_than_the_memory_is_sent_and_applied_again()
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            directory: directory.Path, stateMachine: _ => new SumMachine(), configure: options =>
            {
                options.LogMemoryBytes = options.SegmentBytes = 4 << 10;
                TestBed.KeepDeadServers(options);
            });
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer away = cluster.Servers.First(server => server != leader);
        await away.StopAsync().DefaultTimeout();
        ServerReply[] replies = await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => leader.RequestAsync(SumMachine.Add(1))))
            .DefaultTimeout();
        AssertEach(replies, reply => Assert.IsType<CommandReply>(reply));

        await away.StartAsync().DefaultTimeout();
        await UntilSumAsync(cluster, away, 100);
        await Task.WhenAll(cluster.Servers.Select(server => server.StopAsync())).DefaultTimeout();
        await Task.WhenAll(cluster.Servers.Select(server => server.StartAsync())).DefaultTimeout();
        await Task.WhenAll(cluster.Servers.Select(server => UntilSumAsync(cluster, server, 100)));
    }

    [Fact]
    public async Task A_state_machine_that_takes_no_snapshots_keeps_its_log()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            servers: 1,
            stateMachine: _ => new SumMachine { HasNoSnapshots = true },
            configure: options => options.SnapshotEntries = 5);
        int told = 0;
        using IDisposable subscription = cluster.Subscribe((_, raised) =>
            told += raised.Code is { Action: EventAction.TakeSnapshot, Phase: EventPhase.Failed } ? 1 : 0);
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
        for (int i = 1; i <= 30; i++)
        {
            Assert.Equal(i, SumMachine.SumOf(await server.RequestAsync(SumMachine.Add(1)).DefaultTimeout()));
        }

        Assert.InRange(told, 0, 1);
        Assert.Equal(LogIndex.Zero, server.Status.LogStart.Index);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_state_machine_that_cannot_restore_stops_its_server(string engine)
    {
        bool takesNone = false;
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new SumMachine { HasNoSnapshots = takesNone }, configure: options =>
            {
                options.SnapshotEntries = 20;
                options.TrailingEntries = 5;
                TestBed.KeepDeadServers(options);
            }, engine: engine);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer away = cluster.Servers.First(server => server != leader);
        await away.StopAsync().DefaultTimeout();
        await TestBed.AddAsync(leader, times: 100);
        await UntilSnapshotIsNeededAsync(cluster, away);

        takesNone = true;
        Task stopped = Heard(
            cluster, away, "the snapshot cannot be restored: the state machine failed: restores nothing");
        await away.StartAsync().DefaultTimeout();
        await stopped.DefaultTimeout();
    }

    [Fact]
    public async Task A_state_machine_that_cannot_release_a_snapshot_stops_its_server()
    {
        await using ServerHost server = TestBed.Single(
            new SumMachine { FailsToRelease = true }, options => options.SnapshotEntries = 5);
        await server.StartAsync().DefaultTimeout();
        for (int i = 0; i < 10; i++)
        {
            await server.RequestAsync(SumMachine.Add(1)).DefaultTimeout();
        }

        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(
            () => server.Completion.DefaultTimeout());
        Assert.Equal("the state machine failed to release a snapshot: still in use", failure.Message);
    }

    private static Task Heard(LocalCluster cluster, LocalServer server, string text)
    {
        TaskCompletionSource heard = new(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.Subscribe((from, raised) =>
        {
            if (from == server && raised.Text.Contains(text, StringComparison.Ordinal))
            {
                heard.TrySetResult();
            }
        });
        return heard.Task;
    }

    // Commands do not wait for snapshots, so the others may still have their whole logs.
    private static Task UntilSnapshotIsNeededAsync(LocalCluster cluster, LocalServer away) => Wait.UntilAsync(
        () => cluster.Servers.All(server => server == away || server.Status.LogStart.Index > away.Status.LastIndex));

    private static Task<object> UntilSumAsync(LocalCluster cluster, LocalServer server, long sum) =>
        Wait.ForAsync(async () =>
            await server.RequestAsync(_question) is QueryReply reply && SumMachine.SumOf(reply) == sum ? new object() : null);
}
