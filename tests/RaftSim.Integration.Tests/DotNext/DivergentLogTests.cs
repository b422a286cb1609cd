using RaftSim.Integration.Tests.Faults;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests elections and transfers between servers whose logs differ.</summary>
public sealed class DivergentLogTests
{
    private readonly NumberedNetwork _network = new();

    // Two servers of three serve, although the new leader commits nothing before the other one has fetched a snapshot.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_majority_serves_if_its_follower_needs_a_snapshot(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await StartAsync(engine, directory.Path);
        (LocalServer first, LocalServer second, LocalServer behind) = await SettledRolesAsync(cluster);
        await behind.KillAsync().DefaultTimeout();
        for (int i = 0; i < 70; i++)
        {
            await WriteAsync(cluster, first);
        }

        await first.KillAsync().DefaultTimeout();
        await behind.StartAsync().DefaultTimeout();

        Assert.InRange(await WriteAsync(cluster, second), 71, long.MaxValue);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_majority_serves_if_the_longer_log_is_the_older_one(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await StartAsync(engine, directory.Path);
        (LocalServer first, LocalServer second, LocalServer third) = await SettledRolesAsync(cluster);
        List<Task> lost = [];
        while (!await TryLengthenAsync())
        {
            _network.Heal();
            (first, second, third) = await SettledRolesAsync(cluster);
        }

        await WriteAsync(cluster, second);
        await third.KillAsync().DefaultTimeout();
        await Wait.UntilAsync(() => first.Status.Leader.IsNone && second.Status.Leader.IsNone);
        Assert.True(first.Status.LastIndex > second.Status.LastIndex);

        _network.Heal();

        Assert.InRange(await WriteAsync(cluster, first), 2, long.MaxValue);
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

    // A transfer waits until its target has the whole log. Without that, the target could get no vote.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Leadership_moves_to_a_server_that_is_behind(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine, null);
        LocalServer target = null!;

        // Another election can end a transfer, but one that did not wait would always fail.
        TransferLeadershipReply moved = await Wait.ForAsync(async () =>
        {
            _network.Heal();
            (LocalServer first, target, _) = await SettledRolesAsync(cluster);
            _network[NumberedNetwork.NumberOf(first), NumberedNetwork.NumberOf(target)].Latency = TimeSpan.FromMilliseconds(100);
            await WriteAsync(cluster, first);
            await WriteAsync(cluster, first);
            return await first.RequestAsync(new TransferLeadershipRequest(target.Status.Id.Value, null))
                is TransferLeadershipReply reply && reply.From == first.Status.Id ? reply : null;
        });

        Assert.Equal(target.Status.Id, moved.To);
    }

    // Adds 1 until that is acknowledged, and returns the sum.
    private static async Task<long> WriteAsync(LocalCluster cluster, LocalServer through) => SumMachine.SumOf(
        await Wait.ForAsync(async () => await through.RequestAsync(SumMachine.Add(1)) as CommandReply));

    private static async Task<(LocalServer Leader, LocalServer Second, LocalServer Third)> SettledRolesAsync(LocalCluster cluster)
    {
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        return (leader, others[0], others[1]);
    }

    private Task<LocalCluster> StartAsync(string engine, string? directory) => TestBed.StartAsync(
        directory: directory,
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
