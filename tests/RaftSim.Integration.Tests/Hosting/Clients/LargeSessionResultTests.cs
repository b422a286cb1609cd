using System.Buffers;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests commands of a session that arrive out of order, with results that are too large to cache together.</summary>
public sealed class LargeSessionResultTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task An_overtaken_command_is_applied(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(stateMachine: _ => LongResults(), engine: engine);
        Assert.Equal(["applied", "applied", "applied", "forgotten"], await ProposeAsync(cluster, 2, 3, 1, 2));
    }

    private static async Task<List<string>> ProposeAsync(LocalCluster cluster, params ulong[] numbers)
    {
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        await using ClientSession session = await ClientSession.OpenAsync([leader]);
        List<string> outcomes = [];
        foreach (ulong number in numbers)
        {
            outcomes.Add(await leader.RequestAsync(new ProposeRequest(default) { Session = new(session.Id, number, 1) }) switch
            {
                CommandReply => "applied",
                ErrorReply { Reason: ReasonCode.NumberForgotten } => "forgotten",
                var other => $"{other}",
            });
        }

        return outcomes;
    }

    private static StubStateMachine LongResults() => new() { OnApply = static (_, result) => result.Write(new byte[600_000]) };
}
