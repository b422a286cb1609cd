using System.Buffers;
using System.Text;
using RaftSim.Runtime;
using RaftSim.Server;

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

    // A follower of 0.12.0 forwards such a query until it knows the release of its leader.
    [Fact]
    public async Task A_forwarded_query_that_prefers_a_read_index_gets_one()
    {
        LoopbackHub hub = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: name => NameMachine(name), configure: options => TestBed.Connect(options, hub, static message =>
                message.Body is ForwardedRequest { Request: ReadIndexRequest } forwarded
                    ? ServerMessage.Of(forwarded with { Request = new QueryRequest(default) { PrefersReadIndex = true } })
                    : message));
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer follower = cluster.Servers.First(server => server != leader);
        Assert.Equal($"{follower.Name} 0", await AskAsync(follower));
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
