using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that a real server keeps a typed state, in a snapshot or else in its log.</summary>
public sealed partial class TypedSnapshotTests
{
    private const int Writes = 30;

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_get_only_collection_survives_compaction_and_a_restart(string engine)
    {
        ListeningLogger log = await WriteAndRestartAsync(engine, tally: 0, "snapshot taken at index");
        await log.LineWithAsync("and a snapshot of index");
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_state_that_JSON_loses_is_reported_and_keeps_its_log(string engine)
    {
        ListeningLogger log = await WriteAndRestartAsync(engine, tally: 1, "no snapshot of index");
        Assert.StartsWith("Warning:", await log.LineWithAsync("Added.Position is not saved"), StringComparison.Ordinal);
        Assert.StartsWith("Error:", await log.LineWithAsync("the log is kept: State"), StringComparison.Ordinal);
        Assert.Contains("Tags", await log.LineWithAsync("the log is kept: State"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_typed_call_rejects_a_result_of_another_type()
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new Shop());
        RaftClient raft = new(host);
        await using ClientSession session = await raft.OpenSessionAsync().DefaultTimeout();
        RaftSerializer json = BasketJson.Default;
        await Assert.ThrowsAsync<JsonException>(() => raft.ApplyAsync<int, Basket>(0, json));
        await Assert.ThrowsAsync<JsonException>(() => raft.ApplyWithIndexAsync<int, Basket>(0, json));
        await Assert.ThrowsAsync<JsonException>(() => raft.QueryWithIndexAsync<int, Basket>(0, json));
        (_, LogIndex index) = await raft.QueryWithIndexAsync<int, Totals>(0, json);
        await Assert.ThrowsAsync<JsonException>(() => session.ApplyWithIndexAsync<int, Basket>(0, json));
        await Assert.ThrowsAsync<JsonException>(() => raft.WatchAsync<Basket>(index, json).FirstAsync().AsTask());
        Assert.Throws<ArgumentException>(() => raft.WatchAsync<Added>(index, json));
        RaftSerializer lenient = RaftSerializer.Json(BasketJson.Default, strict: false);
        Assert.Single((await raft.WatchAsync<Added>(index, lenient).FirstAsync()).Events);
    }

    private static async Task<ListeningLogger> WriteAndRestartAsync(string engine, int tally, string outcome)
    {
        ListeningLogger log = new();
        using LoggerFactory loggers = new([log.AsProvider()]);
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            1,
            directory.Path,
            stateMachine: _ => new Shop(),
            configure: static options =>
            {
                TestBed.NoRequestTimeout(options);
                options.SnapshotEntries = 20;
                options.TrailingEntries = 5;
            },
            engine: engine,
            loggers: loggers);
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
        RaftClient raft = new(server);
        await using (ClientSession session = await raft.OpenSessionAsync().DefaultTimeout())
        {
            for (int i = 0; i < Writes; i++)
            {
                await session.ApplyAsync<int, Totals>(tally, BasketJson.Default).DefaultTimeout();
            }
        }

        await log.LineWithAsync(outcome);
        await cluster.StabilizeAsync();
        HealthCheckResult health = await TestBed.CheckHealthAsync(server.Host!, Wait.Timeout);
        Assert.Equal(tally == 0 ? HealthStatus.Healthy : HealthStatus.Degraded, health.Status);
        await server.StopAsync().DefaultTimeout();
        await server.StartAsync().DefaultTimeout();
        await cluster.WaitForLeaderAsync().DefaultTimeout();
        Totals totals = await raft.QueryAsync<int, Totals>(0, BasketJson.Default).DefaultTimeout();
        Assert.Equal(new(Writes, Writes * tally), totals);
        return log;
    }

    internal sealed class Basket
    {
        public List<int> Items { get; } = [];

        public List<HashSet<string>> Tags { get; } = [];
    }

    internal sealed class Added
    {
        public int Position;
    }

    internal sealed record Totals(int Count, int Sum);

    [JsonSerializable(typeof(Basket)), JsonSerializable(typeof(Added)), JsonSerializable(typeof(Totals))]
    internal sealed partial class BasketJson : JsonSerializerContext;

    private sealed class Shop() : TypedStateMachine<Basket, int, Totals, int, Totals>(BasketJson.Default, new())
    {
        protected override Totals Apply(int command, in AppliedEntry entry)
        {
            State.Items.Add(command);
            if (command > 0)
            {
                State.Tags.Add(new(["a"], StringComparer.OrdinalIgnoreCase));
            }

            entry.Publish(new Added { Position = State.Items.Count }, Serializer);
            return Query(0);
        }

        protected override Totals Query(int query) => new(State.Items.Count, State.Tags.Count(tags => tags.Contains("A")));
    }
}
