using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests requests to transfer leadership that meet other events.</summary>
public sealed class TransferTests
{
    [Fact]
    public void A_second_transfer_does_not_replace_the_first()
    {
        for (int pause = 500; pause <= 900; pause += 50)
        {
            SimWorld world = new(seed: 20, servers: 5);
            int leader = world.AwaitLeader();
            world.RunFor(Duration.Seconds(5));
            int unreachable = world.Next(leader);
            world.Block(leader, unreachable);
            SimRequest first = Transfer(world, leader, unreachable);
            SimRequest second = Transfer(world, leader, world.Next(unreachable));
            world.RunFor(Duration.Milliseconds(300));
            Assert.False(first.IsOver || second.IsOver);

            world.Pause(leader, Duration.Milliseconds(pause));
            Assert.True(world.RunUntil(() => first.IsOver && second.IsOver, Duration.Seconds(6)), $"pause {pause} ms");
        }
    }

    private static SimRequest Transfer(SimWorld world, int leader, int target) =>
        world.Request(leader, new TransferLeadershipRequest(world.Status(target).Self.Value, null));
}
