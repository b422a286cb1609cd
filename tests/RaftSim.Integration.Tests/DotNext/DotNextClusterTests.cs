using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the data directories of real servers on DotNext. Lost writes: <see cref="Faults.ScheduleTests"/>.</summary>
public sealed class DotNextClusterTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    // A server with an emptied directory does not vote as its old self: with a server that has missed writes it elects no
    // leader, and when the one that has them returns nothing is lost.
    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task An_emptied_server_does_not_vote_as_its_old_self(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            3, _directory.Path, new LoopbackHub(), _ => new SumMachine(), TestBed.KeepDeadServers, engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        await others[0].KillAsync().DefaultTimeout();
        await TestBed.AddAsync(leader, times: 1);

        await Task.WhenAll(leader.KillAsync(), others[1].KillAsync()).DefaultTimeout();
        Directory.Delete(Path.Combine(_directory.Path, others[1].Name), recursive: true);
        await Task.WhenAll(others.Select(server => server.StartAsync())).DefaultTimeout();
        await Assert.ThrowsAsync<TimeoutException>(
            () => cluster.WaitForLeaderAsync().WaitAsync(TimeSpan.FromSeconds(4), RunningTime.Clock));

        await leader.StartAsync().DefaultTimeout();
        await cluster.StabilizeAsync();
        Assert.Equal(1, await others[1].CommittedSumAsync());
    }

    // One set of servers never forms two clusters: the server that has formed the first one loses its directory, and all start
    // again.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task An_emptied_first_server_forms_no_second_cluster(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            directory: _directory.Path, hub: new LoopbackHub(), stateMachine: _ => new SumMachine(), engine: engine);
        LocalServer first = cluster.Servers[0];
        await TestBed.AddAsync(first, times: 1);
        await cluster.StabilizeAsync();
        ClusterId id = first.Status.Cluster;

        await Task.WhenAll(cluster.Servers.Select(server => server.KillAsync())).DefaultTimeout();
        Directory.Delete(Path.Combine(_directory.Path, first.Name), recursive: true);
        await Task.WhenAll(cluster.Servers.Select(server => server.StartAsync())).DefaultTimeout();

        await TestBed.HealthAsync(
            first, state => state is { Healthy: true, Voters.Count: 3, Servers.Count: 3, FailureTolerance: 1 });
        AssertEach(cluster.Servers, server => Assert.Equal(id, server.Status.Cluster));
        Assert.Equal(1, await first.CommittedSumAsync());
    }

    // What snapshots include is dropped from the log, so that the directory does not grow for ever.
    [Fact]
    public async Task The_log_stays_bounded()
    {
        const int Writes = 400;
        const int WriteBytes = 64 << 10;
        await using LocalCluster cluster = await TestBed.StartAsync(
            directory: _directory.Path,
            hub: new LoopbackHub(),
            configure: options =>
            {
                options.SnapshotEntries = 40;
                options.TrailingEntries = 5;
                options.SegmentBytes = 1 << 20;
            },
            engine: Engines.DotNext);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        for (int i = 0; i < Writes; i++)
        {
            await leader.CommitAsync(new(new byte[WriteBytes]));
        }

        // A leader postpones its next snapshot after a lagging follower has fetched one.
        await Wait.UntilAsync(() => cluster.Servers.All(server =>
            server.Status.Applied.Value >= Writes && BytesOf(server) is > 0 and <= Writes * WriteBytes * 3 / 4));

        // A file may be deleted after it was listed. Exists also caches its length.
        long BytesOf(LocalServer server) => new DirectoryInfo(Path.Combine(_directory.Path, server.Name))
            .EnumerateFiles("*", SearchOption.AllDirectories).Where(static file => file.Exists).Sum(static file => file.Length);
    }
}
