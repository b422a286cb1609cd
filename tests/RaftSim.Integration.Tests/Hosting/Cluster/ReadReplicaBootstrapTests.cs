using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that a read replica forms no cluster, and that one which must vote is reported.</summary>
public sealed class ReadReplicaBootstrapTests : IDisposable
{
    private const string Server = "server --name r1 --http 127.0.0.1:0 --rpc 127.0.0.1:0";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_read_replica_without_a_cluster_says_so_and_can_join_one(string engine)
    {
        await using LocalCluster cluster =
            await TestBed.StartAsync(servers: 1, configure: TestBed.KeepDeadServers, engine: engine);
        await using InProcess replica = Start($"{Server} --ephemeral --non-voting-server --engine {engine}");
        string address = (await replica.Out.WaitForAsync("http://")).Split(' ', StringSplitOptions.RemoveEmptyEntries)[2];

        await replica.Out.WaitForAsync("--non-voting-server makes r1 a read replica, and read replicas alone cannot form");

        (LocalServer leader, _) = await cluster.StabilizeAsync();
        await leader.RequestAsync(new JoinRequest([new(address)]));
        AutopilotState state = await TestBed.HealthAsync(
            leader, static state => state is { Healthy: true, ReadReplicas.Count: 1 });
        Assert.Equal([leader.Status.Id], state.Voters);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_only_voter_still_leads_after_a_restart_as_a_read_replica_and_says_so(string engine)
    {
        ServerHost.InitCluster(Path.Combine(_directory.Path, "r1"));
        await using (InProcess first = Start($"{Server} --data-dir r1 --engine {engine}"))
        {
            await first.Out.WaitForAsync("autopilot configuration written");
        }

        await using InProcess second = Start($"{Server} --data-dir r1 --non-voting-server");

        await second.Out.WaitForAsync("votes despite NonVotingServer, because the cluster has only read replicas");
    }

    [Fact]
    public async Task An_initial_peer_that_autopilot_may_not_demote_is_reported()
    {
        await using InProcess cluster =
            Start("cluster --ephemeral --base-port 0 --servers 2 --non-voting-servers 1 --autopilot-reconciliation=false");

        await cluster.Out.WaitForAsync("votes despite NonVotingServer, because autopilot's reconciliation is off");
    }

    private InProcess Start(string line) => InProcess.Start(_directory.Path, line.Split(' '));
}
