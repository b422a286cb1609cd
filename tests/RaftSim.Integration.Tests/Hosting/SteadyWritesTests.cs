using System.Collections.Concurrent;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests health under writes. A pause of half a second counts as ill health, so no other test runs meanwhile.</summary>
[Collection(Alone.Name)]
public sealed class SteadyWritesTests
{
    // Goal: a healthy cluster stays so while callers write all the time.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Steady_writes_leave_a_cluster_healthy(string engine)
    {
        await using LocalCluster cluster = await Quick.StartAsync(
            hub: new LoopbackHub(), stateMachine: _ => new SumMachine(), engine: engine);
        LocalServer leader = await cluster.WaitForLeaderAsync().WaitAsync(Quick.SafetyNet);
        await Quick.HealthAsync(cluster, leader, state => state is { Healthy: true, Voters.Count: 3 });
        ConcurrentQueue<string> alarms = [];
        using IDisposable subscription = cluster.Subscribe((_, raised) =>
        {
            if (raised.Kind == ServerEventKind.HealthChanged)
            {
                alarms.Enqueue(raised.Text);
            }
        });
        for (int i = 0; i < 1_000; i++)
        {
            Assert.IsType<CommandReply>(await leader.RequestAsync(SumMachine.Add(1)).WaitAsync(Quick.SafetyNet));
        }

        Assert.Empty(alarms);
    }
}
