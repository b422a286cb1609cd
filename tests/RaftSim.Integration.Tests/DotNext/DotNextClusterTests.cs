using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Faults;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the guarantees that RaftSim adds to DotNext. Lost writes: <see cref="Faults.ScheduleTests"/>.</summary>
public sealed class DotNextClusterTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    // A server with an emptied folder does not vote as its old self: with a server that has missed writes it elects no
    // leader, and when the one that has them returns nothing is lost.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task An_emptied_server_does_not_vote_as_its_old_self(string engine)
    {
        await using LocalCluster cluster = await Quick.StartAsync(
            3, _folder.Path, new LoopbackHub(), _ => new SumMachine(), Quick.KeepDeadServers, engine);
        (LocalServer leader, LocalServer[] others) = await Quick.SettledAsync(cluster);
        await others[0].KillAsync().WaitAsync(Quick.SafetyNet);
        Assert.Equal(7, SumMachine.SumOf(await leader.RequestAsync(SumMachine.Add(7)).WaitAsync(Quick.SafetyNet)));

        await Task.WhenAll(leader.KillAsync(), others[1].KillAsync()).WaitAsync(Quick.SafetyNet);
        Directory.Delete(Path.Combine(_folder.Path, others[1].Name), recursive: true);
        await Task.WhenAll(others.Select(server => server.StartAsync())).WaitAsync(Quick.SafetyNet);
        await Assert.ThrowsAsync<TimeoutException>(() => cluster.WaitForLeaderAsync().WaitAsync(TimeSpan.FromSeconds(4)));

        await leader.StartAsync().WaitAsync(Quick.SafetyNet);
        await Quick.HealthAsync(cluster, leader, state => state is { Healthy: true, Voters.Count: 3 });
        Assert.Equal(8, SumMachine.SumOf(await others[1].RequestAsync(SumMachine.Add(1)).WaitAsync(Quick.SafetyNet)));
    }

    // One set of servers never forms two clusters: the server that has formed the first one loses its folder, and all start
    // again.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task An_emptied_first_server_forms_no_second_cluster(string engine)
    {
        await using LocalCluster cluster = await Quick.StartAsync(
            folder: _folder.Path, hub: new LoopbackHub(), stateMachine: _ => new SumMachine(), engine: engine);
        LocalServer leader = await cluster.WaitForLeaderAsync().WaitAsync(Quick.SafetyNet);
        await Quick.HealthAsync(cluster, leader, state => state is { Healthy: true, Voters.Count: 3 });
        Assert.Equal(7, SumMachine.SumOf(await leader.RequestAsync(SumMachine.Add(7)).WaitAsync(Quick.SafetyNet)));
        ClusterId id = leader.Status.Cluster;

        await Task.WhenAll(cluster.Servers.Select(server => server.KillAsync())).WaitAsync(Quick.SafetyNet);
        Directory.Delete(Path.Combine(_folder.Path, leader.Name), recursive: true);
        await Task.WhenAll(cluster.Servers.Select(server => server.StartAsync())).WaitAsync(Quick.SafetyNet);

        AutopilotState healed = await Quick.HealthAsync(
            cluster, leader, state => state is { Healthy: true, Voters.Count: 3, Servers.Count: 3 });
        Assert.Equal(1, healed.FailureTolerance);
        Assert.All(cluster.Servers, server => Assert.Equal(id, server.Status.Cluster));
        Assert.Equal(8, SumMachine.SumOf(await leader.RequestAsync(SumMachine.Add(1)).WaitAsync(Quick.SafetyNet)));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_transfer_that_is_cut_short_leaves_every_server_able_to_lead(string engine)
    {
        await using LocalCluster cluster = await Quick.StartAsync(hub: new LoopbackHub(), engine: engine);
        (LocalServer first, LocalServer[] others) = await Quick.SettledAsync(cluster);
        Task<ServerReply> moving = first.RequestAsync(new TransferLeadershipRequest(others[0].Status.Id.Value, null));
        await first.KillAsync().WaitAsync(Quick.SafetyNet);
        await moving.WaitAsync(Quick.SafetyNet);
        LocalServer second = await cluster.WaitForLeaderAsync().WaitAsync(Quick.SafetyNet);
        await Quick.LeadAsync(cluster, others.Single(server => server != second));
        await Quick.LeadAsync(cluster, second);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_first_leader_may_fail_after_its_first_answer(string engine)
    {
        const int Servers = 3;
        NumberedNetwork network = new();
        for (int link = 0; link < Servers * Servers; link++)
        {
            network[link / Servers, link % Servers].Latency = TimeSpan.FromMilliseconds(100);
        }

        await using LocalCluster cluster = await Quick.StartAsync(
            Servers,
            stateMachine: _ => new SumMachine(),
            configure: network.Attach,
            engine: engine);
        LocalServer first = await cluster.WaitForLeaderAsync().WaitAsync(Quick.SafetyNet);
        Assert.Equal(7, SumMachine.SumOf(await first.RequestAsync(SumMachine.Add(7)).WaitAsync(Quick.SafetyNet)));

        await first.KillAsync().WaitAsync(Quick.SafetyNet);

        LocalServer second = await cluster.WaitForLeaderAsync().WaitAsync(Quick.SafetyNet);
        Assert.Equal(8, SumMachine.SumOf(await second.RequestAsync(SumMachine.Add(1)).WaitAsync(Quick.SafetyNet)));
    }

    // A server that has lost one of its files does not take part, and the recovery steps in its error work.
    [Theory]
    [InlineData("members")]
    [InlineData("log/checkpoint")]
    [InlineData("log/replacing")]
    [InlineData("log/metadata/0")]
    public async Task A_server_that_has_lost_a_file_stops_and_joins_when_its_folder_is_emptied(string file)
    {
        await using LocalCluster cluster = await Quick.StartAsync(
            folder: _folder.Path, hub: new LoopbackHub(), stateMachine: _ => new SumMachine(), engine: Engines.DotNext);
        LocalServer leader = await cluster.WaitForLeaderAsync().WaitAsync(Quick.SafetyNet);
        LocalServer damaged = cluster.Servers.First(server => server != leader);
        await Quick.HealthAsync(cluster, damaged, state => state is { Healthy: true, Voters.Count: 3 });
        Assert.Equal(7, SumMachine.SumOf(await damaged.RequestAsync(SumMachine.Add(7)).WaitAsync(Quick.SafetyNet)));
        await damaged.KillAsync().WaitAsync(Quick.SafetyNet);
        string folder = Path.Combine(_folder.Path, damaged.Name);
        File.Delete(Path.Combine(folder, Engines.DotNext, file));

        ServerFailedException refused = await Assert.ThrowsAsync<ServerFailedException>(async () =>
        {
            await damaged.StartAsync().WaitAsync(Quick.SafetyNet);
            await cluster.Completion.WaitAsync(Quick.SafetyNet);
        });

        Assert.Contains("Empty the whole data folder", refused.Message, StringComparison.Ordinal);
        Directory.Delete(folder, recursive: true);
        await damaged.StartAsync().WaitAsync(Quick.SafetyNet);
        await Quick.HealthAsync(cluster, damaged, state => state is { Healthy: true, Voters.Count: 3 });
        Assert.Equal(8, SumMachine.SumOf(await damaged.RequestAsync(SumMachine.Add(1)).WaitAsync(Quick.SafetyNet)));
    }

    // What snapshots include is dropped from the log, so that the folder does not grow for ever.
    [Fact]
    public async Task The_log_stays_bounded()
    {
        const int Writes = 400;
        const int WriteBytes = 64 << 10;
        await using LocalCluster cluster = await Quick.StartAsync(
            folder: _folder.Path,
            hub: new LoopbackHub(),
            configure: options =>
            {
                options.SnapshotEntries = 40;
                options.TrailingEntries = 5;
            },
            engine: Engines.DotNext);
        LocalServer leader = await cluster.WaitForLeaderAsync().WaitAsync(Quick.SafetyNet);
        for (int i = 0; i < Writes; i++)
        {
            await Quick.UntilAsync(
                cluster, async () => await leader.RequestAsync(new ProposeRequest(new byte[WriteBytes])) as CommandReply);
        }

        await cluster.DisposeAsync();
        Assert.All(cluster.Servers, server =>
        {
            long bytes = new DirectoryInfo(Path.Combine(_folder.Path, server.Name))
                .EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Length);
            Assert.InRange(bytes, 1, Writes * WriteBytes * 3 / 4);
        });
    }
}
