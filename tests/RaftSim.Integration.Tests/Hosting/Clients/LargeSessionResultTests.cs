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

    // All servers decide alike during an upgrade, so the rule of the older release holds while one of them runs it.
    [Fact]
    public async Task Servers_of_two_releases_decide_alike()
    {
        LoopbackHub hub = new();
        await using LocalCluster cluster = await TestBed.StartAsync(stateMachine: _ => LongResults(), configure: options =>
        {
            options.Address = new($"{options.Name}:1");
            options.Transport = received => hub.Connect(options.Address, envelope => received(
                envelope.Message.Body is Announcement announcement
                    ? envelope with { Message = ServerMessage.Of(announcement with { CommandLevel = 1 }) }
                    : envelope));
        });
        Assert.Equal(["applied", "applied", "forgotten"], await ProposeAsync(cluster, 2, 3, 1));
    }

    private static async Task<List<string>> ProposeAsync(LocalCluster cluster, params ulong[] numbers)
    {
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await TestBed.HealthAsync(
            leader, state => state.Servers.Any() && state.Servers.All(server => server.Server.Version.Length > 0));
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
