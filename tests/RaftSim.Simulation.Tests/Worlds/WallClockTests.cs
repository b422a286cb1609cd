using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests wall clocks that jump while a server runs.</summary>
public sealed class WallClockTests
{
    private static readonly Duration Hour = Duration.Seconds(3_600);

    [Fact]
    public void A_running_server_follows_its_wall_clock()
    {
        SimWorld world = new(seed: 661);
        int leader = world.AwaitLeader();
        world.Await(() => Health(world, leader) is { Healthy: true }, "a healthy cluster");
        AutopilotState before = Health(world, leader)!;
        world.Parts.Clocks.JumpWallClock(leader, Hour);
        world.RunFor(Duration.Seconds(10));

        AutopilotState after = Health(world, leader)!;
        Assert.True(after.Healthy);
        AssertEach(after.Servers, server => Assert.Equal(
            before.Find(server.Server.Id)!.Health.StableSince + Hour, server.Health.StableSince));
    }

    // A leader that corrects its times although its clock has not jumped is detected.
    [Fact]
    public void A_server_that_does_not_follow_its_wall_clock_is_detected()
    {
        SimWorld world = new(seed: 662);
        int leader = world.AwaitLeader();
        world.Await(() => Health(world, leader) is not null, "a first state");
        world.Node(leader).SetWallClock(world.Servers[leader].WallClockOrigin + Hour);
        Assert.Throws<SimulationFailedException>(() => world.RunFor(Duration.Seconds(10)));
        Assert.Equal("health-truth", world.Result.Violation?.Checker);
    }

    private static AutopilotState? Health(SimWorld world, int leader) =>
        world.Ask<AutopilotHealthReply>(leader, new GetAutopilotHealthRequest()).State;
}
