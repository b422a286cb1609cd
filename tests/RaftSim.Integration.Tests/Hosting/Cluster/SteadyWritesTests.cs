using RaftSim.Autopilot;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests health under writes. DotNext's slow responses count as ill health, so the class is exclusive.</summary>
[TestGroup(TestGroup.Exclusive)]
[Slow]
public sealed class SteadyWritesTests
{
    // While callers write all the time, a healthy cluster stays so for as long as it keeps its leader.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Steady_writes_leave_a_cluster_healthy(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            hub: new LoopbackHub(), stateMachine: _ => new SumMachine(), engine: engine);

        // Any server may lead with DotNext, so this takes the first attempt without an election.
        (string[] before, string[] after, _) = await Wait.UntilAsync(WriteAsync, static attempt => attempt.IsSameTerm);

        Assert.NotEmpty(before);
        Assert.Equal(before, after);

        async Task<(string[] Before, string[] After, bool IsSameTerm)> WriteAsync()
        {
            Term term = (await cluster.WaitForLeaderAsync()).Status.Term;
            (LocalServer leader, _) = await cluster.StabilizeAsync();
            string[] earlier = await HealthChangesAsync(leader);

            // Autopilot must compute several states meanwhile, however fast the machine is.
            long start = RunningTime.Clock.GetTimestamp();
            do
            {
                await TestBed.AddAsync(leader, times: 1_000);
            }
            while (RunningTime.Clock.GetElapsedTime(start) < 5 * TestBed.StateInterval);

            return (earlier, await HealthChangesAsync(leader), cluster.Servers.All(server => server.Status.Term == term));
        }
    }

    private static async Task<string[]> HealthChangesAsync(LocalServer leader)
    {
        AutopilotExplanationReply reply =
            await TestBed.ReplyAsync<AutopilotExplanationReply>(leader, new GetAutopilotExplanationRequest());
        return [.. reply.Explanation.Events.Where(one => one.Kind == AutopilotEventKind.Health).Select(one => one.Text)];
    }
}
