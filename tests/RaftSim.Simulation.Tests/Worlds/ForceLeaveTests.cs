using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that force-leave spares live servers.</summary>
public sealed class ForceLeaveTests
{
    // A request waits through an election, and its server wins. A distant server has not answered that leader yet, but
    // was not silent for an election timeout either, so it stays.
    [Fact]
    public void A_new_leader_waits_for_the_answer_of_a_distant_server()
    {
        SimWorld world = new(seed: 1, servers: 5);
        world.RunFor(Duration.Seconds(15));
        int old = world.AwaitLeader();
        int distant = world.Next(old);
        world.Network.Rule = (from, _, _) => from == distant ? Verdict.Delay(Duration.Milliseconds(300)) : Verdict.Keep;
        world.Pause(old, Duration.Seconds(4));
        RemoveServerRequest request = new(world.Status(distant).Self.Value, null) { OnlyFailed = true };
        SimRequest[] asked = [.. Enumerable.Range(0, 5).Except([old, distant]).Select(server => world.Request(server, request))];
        world.Await(() => asked.All(one => one.IsOver), "the replies");
        AssertEach(asked, one => Assert.Equal(ServerErrorKind.Refused, Assert.IsType<ErrorReply>(one.Reply).Kind));
        Assert.Equal(5, world.Members());
    }

    [Fact]
    public void A_silent_server_is_not_called_alive()
    {
        SimWorld world = new(seed: 2, servers: 3, new SimOptions
        {
            Configure = (_, options) => options with { RpcHoldTimeout = Duration.Milliseconds(500) },
        });
        int leader = world.AwaitLeader();
        int stopped = world.Next(leader);
        RemoveServerRequest request = new(world.Status(stopped).Self.Value, null) { OnlyFailed = true };
        world.Crash(stopped);
        world.RunFor(Duration.Milliseconds(200));

        ErrorReply refusal = world.Ask<ErrorReply>(leader, request);

        Assert.EndsWith("silent for long enough to count as failed: try again", refusal.Text, StringComparison.Ordinal);
    }
}
