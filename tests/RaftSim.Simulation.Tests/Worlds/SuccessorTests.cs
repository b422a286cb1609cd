using RaftSim.Autopilot;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that an idle leader does not transfer leadership to a follower that has just died.</summary>
public sealed class SuccessorTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_graceful_stop_hands_over_to_a_live_server(bool hasPriorities) => AssertEach([1, 2, 3, 4], offset =>
    {
        SortedDictionary<string, string> lowPriority = new(StringComparer.Ordinal) { [ServerTraits.PriorityTag] = "-1" };
        SimWorld world = new(seed: 7, servers: 5, new SimOptions
        {
            Configure = (server, options) => hasPriorities && server == 4 ? options with { Meta = lowPriority } : options,
        });
        world.RunFor(Duration.Seconds(30));
        int leader = world.AwaitLeader();
        world.Crash((leader + offset) % 5);
        world.RunFor(Duration.Milliseconds(150));

        world.Shutdown(leader);

        Assert.True(world.RunUntil(() => world.Leader is int next && next != leader, Duration.Milliseconds(300)));
    });
}
