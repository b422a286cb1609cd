using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>A server that lost what it had not synced, its cluster included, and was removed meanwhile.</summary>
public sealed class ForgottenClusterTests
{
    // A server that answered once, forgot the cluster in a crash and was removed is added again. It must be able to answer
    // the leader's reachability probe.
    [Fact]
    public void A_server_that_forgot_the_cluster_is_added_again()
    {
        SimWorld world = new(seed: 641);
        int leader = world.AwaitLeader();
        world.RunFor(Duration.Seconds(20));
        int lost = world.Next(leader);
        world.Wipe(lost);
        world.Restart(lost);
        Assert.True(world.RunUntil(() => IsMember(world, leader, lost), Duration.Seconds(30)));

        // It joins and answers, but nothing of that becomes durable.
        world.StallDisk(lost, Duration.Seconds(30));
        world.RunFor(Duration.Seconds(5));
        DiskId disk = world.DiskOf(lost);
        world.Crash(lost, SimDiskCrash.LoseAll);
        world.Request(leader, new RemoveServerRequest(world.Status(lost).Self.Value, null));
        world.RunFor(Duration.Seconds(60));
        Assert.False(IsMember(world, leader, lost));

        world.Restart(lost);
        Assert.True(world.RunUntil(() => IsMember(world, leader, lost), Duration.Seconds(10)));
        Assert.Equal(disk, world.DiskOf(lost));
    }

    private static bool IsMember(SimWorld world, int leader, int server) =>
        world.Status(leader).Configuration.TryFind(world.Status(server).Self, out ConfiguredServer member)
        && member.Disk == world.DiskOf(server);
}
