using RaftSim.Integration.Tests.Faults;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests elections between servers whose logs differ.</summary>
public sealed class DivergentLogTests : IDisposable
{
    private readonly NumberedNetwork _network = new();
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    // Two servers of three serve, although the new leader commits nothing before the other one has fetched a snapshot.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_majority_serves_if_its_follower_needs_a_snapshot(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine);
        (LocalServer first, LocalServer second, LocalServer behind) = await StableRolesAsync(cluster);
        await behind.KillAsync().DefaultTimeout();
        for (int i = 0; i < 70; i++)
        {
            await first.AddAtLeastOnceAsync(1);
        }

        await first.KillAsync().DefaultTimeout();
        await behind.StartAsync().DefaultTimeout();

        Assert.InRange(await second.AddAtLeastOnceAsync(1), 71, long.MaxValue);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_majority_serves_if_the_longer_log_is_the_older_one(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine);
        (LocalServer first, LocalServer second, LocalServer third) = await StableRolesAsync(cluster);
        List<Task> lost = [];
        while (!await TryLengthenAsync())
        {
            _network.Heal();
            (first, second, third) = await StableRolesAsync(cluster);
        }

        await second.AddAtLeastOnceAsync(1);
        await third.KillAsync().DefaultTimeout();
        await Wait.UntilAsync(() => first.Status.Leader.IsNone && second.Status.Leader.IsNone);
        Assert.True(first.Status.LastIndex > second.Status.LastIndex);

        _network.Heal();

        Assert.InRange(await first.AddAtLeastOnceAsync(1), 2, long.MaxValue);
        await Task.WhenAll(lost).DefaultTimeout();

        // Gives the leader entries that no other server has. Returns false if it has lost its term before that.
        async Task<bool> TryLengthenAsync()
        {
            _network.Isolate(NumberedNetwork.NumberOf(first));
            LogIndex end = first.Status.LastIndex + 15;
            lost.AddRange(Enumerable.Range(0, 15).Select(_ => first.RequestAsync(SumMachine.Add(0))));
            await Wait.UntilAsync(() => first.Status.LastIndex >= end || first.Status.Role != RaftRole.Leader);
            return first.Status.LastIndex >= end;
        }
    }

    private static async Task<(LocalServer Leader, LocalServer Second, LocalServer Third)> StableRolesAsync(LocalCluster cluster)
    {
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        return (leader, others[0], others[1]);
    }

    private Task<LocalCluster> StartAsync(string engine) => TestBed.StartAsync(
        directory: _directory.Path,
        stateMachine: _ => new SumMachine(),
        configure: options =>
        {
            _network.Attach(options);
            options.SnapshotEntries = 20;
            options.TrailingEntries = 4;
            TestBed.KeepDeadServers(options);
        },
        engine: engine);
}
