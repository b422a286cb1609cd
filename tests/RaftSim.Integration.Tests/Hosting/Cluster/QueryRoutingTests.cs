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

    // An older leader gives no read index, so its followers forward their queries.
    [Fact]
    public async Task An_older_leader_answers_for_its_followers()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: name => NameMachine(name), configure: AmongOlderServers(new()));
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        Assert.Equal($"{leader.Name} 0", await AskAsync(cluster.Servers.First(server => server != leader)));
    }

    [Fact]
    public async Task A_follower_answers_before_it_knows_of_an_upgrade()
    {
        LoopbackHub hub = new() { EncodesMessages = true };
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: name => NameMachine(name),
            configure: options => TestBed.Connect(options, hub, TestBed.AtCommandLevel(2)));
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer follower = cluster.Servers.First(server => server != leader);
        Assert.Equal($"{follower.Name} 0", await AskAsync(follower));
    }

    /// <summary>Makes each server see the others as servers of the release before read indexes.</summary>
    internal static Action<RaftServerOptions> AmongOlderServers(LoopbackHub hub) => options =>
        TestBed.Connect(options, hub, static message => message.Body is ForwardedRequest { Request: QueryRequest query } forwarded
            ? ServerMessage.Of(forwarded with { Request = new QueryRequest(query.Query) })
            : TestBed.AtCommandLevel(2)(message));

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
