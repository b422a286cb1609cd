using System.Buffers;
using System.Text;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests which server answers a linearizable query.</summary>
public sealed class QueryRoutingTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_server_that_was_asked_answers(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(stateMachine: name => NameMachine(name), engine: engine);
        await using ClientSession session = await ClientSession.OpenAsync([.. cluster.Servers]).DefaultTimeout();
        int count = 0;
        foreach (LocalServer server in cluster.Servers)
        {
            for (int i = 0; i < 3; i++)
            {
                await session.ApplyAsync(default).DefaultTimeout();
                Assert.Equal($"{server.Name} {++count}", await AskAsync(server));
            }
        }
    }

    private static async Task<string> AskAsync(LocalServer server) =>
        Encoding.UTF8.GetString((await new RaftClient(server).QueryAsync(default).DefaultTimeout()).Span);

    // Responds with the name of its server and the number of commands.
    private static StubStateMachine NameMachine(string name)
    {
        int count = 0;
        return new()
        {
            OnApply = (_, _) => count++,
            OnQuery = (_, result) => result.Write(Encoding.UTF8.GetBytes($"{name} {count}")),
        };
    }
}
