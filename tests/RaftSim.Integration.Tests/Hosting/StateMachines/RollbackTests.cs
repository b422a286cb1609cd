using System.Text.Json.Serialization;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Rolls back a build that only rewords a result, on real servers whose typed state is above 1 MiB.</summary>
public sealed partial class RollbackTests
{
    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task A_report_ends_after_the_rollback_of_results_that_a_snapshot_includes(string engine)
    {
        using TempDirectory directory = new();
        int version = 0;
        await using LocalCluster cluster =
            await TestBed.StartAsync(3, directory.Path, null, _ => new Counter(version), Configure, engine);
        LocalServer server = cluster.Servers[2];
        await cluster.StabilizeAsync();
        await using ClientSession session = await ClientSession.OpenAsync([.. cluster.Servers]).DefaultTimeout();

        await DeployAsync(1);
        await WriteAsync();
        await Wait.UntilAsync(() => server.Status.Divergence.IsVersionSkew);
        LogIndex reworded = server.Status.Divergence.Index;
        while (server.Status.Snapshot.Index < reworded)
        {
            await WriteAsync();
        }

        await DeployAsync(0);
        await Wait.UntilAsync(() => !server.Status.Divergence.IsDetected);

        await cluster.StabilizeAsync();
        Assert.DoesNotContain(
            TestReport.Current.Events, static one => one.Event.Text.Contains("its state differs", StringComparison.Ordinal));

        async Task DeployAsync(int next)
        {
            await server.StopAsync().DefaultTimeout();
            version = next;
            await server.StartAsync().DefaultTimeout();
        }

        Task WriteAsync() => session.ApplyAsync("1"u8.ToArray()).DefaultTimeout();

        static void Configure(RaftServerOptions options)
        {
            TestBed.KeepDeadServers(options);
            options.SnapshotEntries = 4;
        }
    }

    private sealed record Count(string Padding, int Value);

    [JsonSerializable(typeof(Count))]
    private sealed partial class RollbackJson : JsonSerializerContext;

    private sealed class Counter(int version)
        : TypedStateMachine<Count, int, string, int, int>(RollbackJson.Default, new(new('a', 1 << 20), 0))
    {
        public override int CodeVersion { get; } = version;

        protected override string Apply(int command, in AppliedEntry entry)
        {
            State = State with { Value = State.Value + command };
            return CodeVersion == 0 ? $"count: {State.Value}" : $"the count is {State.Value}";
        }
    }
}
