using System.Collections.Concurrent;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests health under writes. DotNext's slow responses count as ill health, so the class is exclusive.</summary>
[TestGroup(TestGroup.Exclusive)]
public sealed class SteadyWritesTests
{
    // While callers write all the time, a healthy cluster stays so for as long as it keeps its leader.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Steady_writes_leave_a_cluster_healthy(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            hub: new LoopbackHub(), stateMachine: _ => new SumMachine(), engine: engine);
        ConcurrentQueue<(Term Term, string Text)> reports = [];
        using IDisposable subscription = cluster.Subscribe((server, raised) =>
        {
            if (raised.Kind == ServerEventKind.HealthChanged && cluster.Servers.All(one => one.Status.Term == server.Status.Term))
            {
                reports.Enqueue((server.Status.Term, raised.Text));
            }
        });
        (LocalServer leader, _) = await cluster.StabilizeAsync();

        await TestBed.AddAsync(leader, times: 1_000);

        // Once a leader has found the cluster healthy, it reports no further change of health.
        Assert.Empty(reports.GroupBy(static report => report.Term).SelectMany(static term => term
            .SkipWhile(static report => report.Text is not "the cluster is healthy: failure tolerance 1").Skip(1)));
    }
}
