using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests snapshots with real threads, sockets and files.</summary>
public sealed class SnapshotTests
{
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
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        LocalServer away = others[0];
        await away.StopAsync().DefaultTimeout();
        await TestBed.AddAsync(leader, times: 100);
        await UntilSnapshotIsNeededAsync(cluster, away);

        await away.StartAsync().DefaultTimeout();
        await Wait.ForEventAsync(
            one => one.Server == away.Name && one.Event.Code is (EventAction.FetchSnapshot, EventPhase.Done, _));
        await RequireSumAsync(cluster, 100);

        // Old snapshots are deleted. A stop may interrupt that, so this is checked before it.
        await Wait.UntilAsync(() => cluster.Servers.All(server =>
            Directory.GetFiles(Path.Combine(directory.Path, server.Name), "*.snap", SearchOption.AllDirectories) is [_]));
        await Task.WhenAll(cluster.Servers.Select(server => server.StopAsync())).DefaultTimeout();
        await Task.WhenAll(cluster.Servers.Select(server => server.StartAsync())).DefaultTimeout();
        await Task.WhenAll(
            cluster.Servers.Select(server => EventAsync(server, ServerEventKind.Started, "and a snapshot of index")));
        await RequireSumAsync(cluster, 100);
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
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        LocalServer away = others[0];
        await away.StopAsync().DefaultTimeout();
        ServerReply[] replies = await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => leader.RequestAsync(SumMachine.Add(1))))
            .DefaultTimeout();
        AssertEach(replies, reply => Assert.IsType<CommandReply>(reply));

        await away.StartAsync().DefaultTimeout();
        await RequireSumAsync(cluster, 100);
        await Task.WhenAll(cluster.Servers.Select(server => server.StopAsync())).DefaultTimeout();
        await Task.WhenAll(cluster.Servers.Select(server => server.StartAsync())).DefaultTimeout();
        await RequireSumAsync(cluster, 100);
    }

    [Fact]
    public async Task A_state_machine_that_takes_no_snapshots_keeps_its_log()
    {
        await using ServerHost server =
            await TestBed.StartSingleAsync(new SumMachine { HasNoSnapshots = true }, options => options.SnapshotEntries = 5);

        await TestBed.AddAsync(server, times: 30);

        await Wait.ForEventAsync(static one => one.Event.Kind == ServerEventKind.Snapshot);
        Assert.Equal(30, await TestBed.SumAsync(server));
        Assert.Equal(
            new(EventAction.TakeSnapshot, EventPhase.Failed, ReasonCode.SwitchedOff),
            Assert.Single(TestReport.Current.Events, static one => one.Event.Kind == ServerEventKind.Snapshot).Event.Code);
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
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        LocalServer away = others[0];
        await away.StopAsync().DefaultTimeout();
        await TestBed.AddAsync(leader, times: 100);
        await UntilSnapshotIsNeededAsync(cluster, away);

        takesNone = true;
        await away.StartAsync().DefaultTimeout();
        await EventAsync(
            away, ServerEventKind.Fatal, "the snapshot cannot be restored: the state machine failed: restores nothing");
    }

    [Fact]
    public async Task A_state_machine_that_cannot_release_a_snapshot_stops_its_server()
    {
        await using ServerHost server = await TestBed.StartSingleAsync(
            new SumMachine { FailsToRelease = true }, options => options.SnapshotEntries = 5);
        for (int i = 0; i < 10; i++)
        {
            await server.RequestAsync(SumMachine.Add(1)).DefaultTimeout();
        }

        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(
            () => server.Completion.DefaultTimeout());
        Assert.Equal("the state machine failed to release a snapshot: still in use", failure.Message);
    }

    private static Task<ReportedEvent> EventAsync(LocalServer server, ServerEventKind kind, string text) => Wait.ForEventAsync(
        one => one.Server == server.Name && one.Event.Kind == kind && one.Event.Text.Contains(text, StringComparison.Ordinal));

    // Commands do not wait for snapshots, so the others may still have their whole logs.
    private static Task UntilSnapshotIsNeededAsync(LocalCluster cluster, LocalServer away) => Wait.UntilAsync(
        () => cluster.Servers.All(server => server == away || server.Status.LogStart.Index > away.Status.LastIndex));

    private static async Task RequireSumAsync(LocalCluster cluster, long sum)
    {
        await cluster.StabilizeAsync();
        long[] sums = await Task.WhenAll(cluster.Servers.Select(static server => TestBed.SumAsync(server, stale: true)));
        Assert.Equal([sum, sum, sum], sums);
    }
}
