using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests a follower with a state on disk that returns with an empty directory.</summary>
public sealed class ReplacedDiskTests
{
    private const int Commands = 30;

    // What a leader knows about the log of a former server at the same address does not keep it from taking a snapshot.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_follower_with_an_empty_directory_gets_the_state(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster =
            await TestBed.StartAsync(3, directory.Path, new LoopbackHub(), static _ => new FileSum(), Configure, engine);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer follower = cluster.Servers.First(server => server != leader);
        LogIndex last = await TestBed.AddAsync(leader, Commands);
        await Wait.UntilAsync(() => follower.Status.Applied >= last && leader.Status.Snapshot.Index > LogIndex.Zero);
        await follower.KillAsync();
        Directory.Delete(Path.Combine(directory.Path, follower.Name), recursive: true);
        await follower.StartAsync().DefaultTimeout();

        await Wait.UntilAsync(() => follower.Status.Applied >= last);
        Assert.Equal(Commands, SumMachine.SumOf(await follower.RequestAsync(new QueryRequest(new byte[1], Stale: true))));

        static void Configure(RaftServerOptions options)
        {
            options.SnapshotEntries = 10;
            options.TrailingEntries = 2;
        }
    }
}
