using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests indexes and watches of <see cref="RaftClient"/> on real servers.</summary>
public sealed class WatchTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_reader_moves_between_servers(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine, 3);
        await using ClientSession session = await ClientSession.OpenAsync(cluster.Servers);
        LogIndex place = LogIndex.Zero;
        foreach (RaftClient raft in cluster.Servers.Select(static server => new RaftClient(server)))
        {
            Task<string[]> next = ReadAsync(raft, place, 1);
            CommandReply written = await session.ApplyWithIndexAsync(EventMachine.PublishCommand(events: 2));
            await raft.WaitForIndexAsync(written.Index).DefaultTimeout();
            QueryReply state = await raft.QueryWithIndexAsync(default, stale: true);
            Assert.Equal((long)written.Index.Value, AlarmMachine.Read(state.Result).Index);
            Assert.Equal([$"{written.Index}: 0 1"], await next);
            Assert.True(state.Index >= written.Index);
            place = state.Index;
        }

        await session.ApplyAsync(EventMachine.PublishCommand(events: 0, ringAfterMilliseconds: 1));
        Assert.EndsWith(": rang", (await ReadAsync(new(cluster.Servers[0]), place, 1))[0], StringComparison.Ordinal);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task No_event_comes_twice_after_a_restart(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await StartAsync(engine, 1, directory.Path);
        RaftClient raft = new(cluster.Servers[0]);
        LogIndex seen = await WriteAsync(cluster);
        LogIndex unseen = await WriteAsync(cluster);
        Task<string[]> waiting = ReadAsync(raft, unseen, 1);
        await cluster.Servers[0].StopAsync().DefaultTimeout();
        Assert.Equal(RaftRequestError.Unavailable, await ErrorOfAsync(waiting));

        await cluster.Servers[0].StartAsync().DefaultTimeout();
        Task<string[]> continued = ReadAsync(raft, seen, 2);
        Assert.Equal([$"{unseen}: 0", $"{await WriteAsync(cluster)}: 0"], await continued);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Only_a_committed_restore_ends_a_watch(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine, 1);
        LocalServer server = cluster.Servers[0];
        RaftClient raft = new(server);
        LogIndex place = await WriteAsync(cluster);
        SavedPartReply saved = Assert.IsType<SavedPartReply>(await server.RequestAsync(new SaveSnapshotRequest(Stale: true)));

        Task<string[]> unharmed = ReadAsync(raft, place, 1);
        await RestoreAsync(server, saved, RestoreVerb.Abandon);
        place = await WriteAsync(cluster);
        Assert.Equal([$"{place}: 0"], await unharmed);

        Task<string[]> ended = ReadAsync(raft, place, 1);
        await RestoreAsync(server, saved, RestoreVerb.Commit);
        Assert.Equal(RaftRequestError.EventsLost, await ErrorOfAsync(ended));
        QueryReply state = await raft.QueryWithIndexAsync(default);
        Assert.True(state.Index.Value > 1_000);
        CommandReply written = await raft.ApplyWithIndexAsync(EventMachine.PublishCommand());
        await raft.WaitForIndexAsync(written.Index).DefaultTimeout();
        Assert.Equal([$"{written.Index}: 0"], await ReadAsync(raft, state.Index, 1));
    }

    [Fact]
    public async Task Waiting_ends_only_with_its_token()
    {
        await using ServerHost host =
            await TestBed.StartSingleAsync(new EventMachine(), options => options.RequestTimeout = Duration.Milliseconds(10));
        foreach (bool isWatch in new[] { false, true })
        {
            using CancellationTokenSource stop = new();
            int requests = 0;
            RaftClient raft = new(new StubOperator(async (request, token) =>
            {
                await (++requests == 3 ? stop.CancelAsync() : Task.CompletedTask);
                return await host.RequestAsync(request, token);
            }));
            Task waiting = isWatch
                ? raft.WatchAsync(new(1_000), stop.Token).ToArrayAsync().AsTask()
                : raft.WaitForIndexAsync(new(1_000), stop.Token);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.DefaultTimeout());
        }
    }

    // Waiting readers have a separate limit, so they cannot starve writes.
    [Fact]
    public async Task Waiting_readers_do_not_starve_writes()
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new EventMachine(), TestBed.NoRequestTimeout);
        RaftClient raft = new(host);
        LogIndex far = new(20);
        Task all = Task.WhenAll(Enumerable.Range(0, Limits.PendingRequestsMax).Select(_ => raft.WaitForIndexAsync(far)));
        Assert.Equal(RaftRequestError.Busy, await ErrorOfAsync(raft.WaitForIndexAsync(far)));
        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => raft.ApplyAsync(EventMachine.PublishCommand())));
        await all.DefaultTimeout();
    }

    private static Task<string[]> ReadAsync(RaftClient raft, LogIndex after, int count) =>
        raft.WatchAsync(after).Take(count).Select(EventMachine.Text).ToArrayAsync().AsTask().DefaultTimeout();

    private static async Task<RaftRequestError> ErrorOfAsync(Task watch) =>
        (await Assert.ThrowsAsync<RaftRequestException>(() => watch)).Error;

    private static async Task<LogIndex> WriteAsync(LocalCluster cluster)
    {
        await using ClientSession session = await ClientSession.OpenAsync(cluster.Servers);
        return (await session.ApplyWithIndexAsync(EventMachine.PublishCommand())).Index;
    }

    private static async Task RestoreAsync(LocalServer server, SavedPartReply saved, RestoreVerb end)
    {
        LogIndex name = await StepAsync(new(RestoreVerb.Begin), "EventMachine"u8.ToArray());
        await StepAsync(new(RestoreVerb.Write, name, 0), saved.Content);
        await StepAsync(new(RestoreVerb.Verify, name, 1), default);
        await StepAsync(new(end, name, 1) { SavedIndex = new(1_000) }, default);

        async Task<LogIndex> StepAsync(RestoreStep step, ReadOnlyMemory<byte> payload) =>
            Assert.IsType<CommandReply>(await server.RequestAsync(new RestoreSnapshotRequest(step, payload))).Index;
    }

    private static Task<LocalCluster> StartAsync(string engine, int servers, string? directory = null) =>
        TestBed.StartAsync(servers, directory, stateMachine: static _ => new EventMachine(), engine: engine);
}
