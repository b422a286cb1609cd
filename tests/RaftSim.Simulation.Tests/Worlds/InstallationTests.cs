using RaftSim.Server;
using RaftSim.Simulation.Faults;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the faults of a cluster that needs init.</summary>
public sealed class InstallationTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public void A_cluster_returns_with_its_volumes(int servers) =>
        Assert.Contains(Play(servers, InstallationFaults.LoseVolumes), static code => code.Reason == ReasonCode.NotInitialized);

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public void A_normal_first_start_warns_of_no_withdrawn_request(int servers) => Assert.DoesNotContain(
        new EventCode(EventAction.FormCluster, EventPhase.Refused), Play(servers, static (cluster, _) => cluster.Form()));

    [Fact]
    public void A_removed_server_is_refused_until_an_operator_brings_it_back() =>
        Assert.Contains(Play(3, InstallationFaults.RemoveAndReturn), static code => code.Reason == ReasonCode.Removed);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_volume_of_a_fixed_id_returns_after_an_empty_successor_unless_it_was_removed(bool isRemoved)
    {
        InstalledCluster cluster = new(new(7), servers: 3, SimEngine.Builtin);
        World world = cluster.World;
        world.Kill(2);
        world.At(2).Disk.Wipe();
        world.At(2).Options = world.At(2).Options with { Id = new("fixed") };
        world.Restart(2);
        cluster.Form();
        DiskId volume = world.DiskOf(2);
        if (isRemoved)
        {
            world.Kill(2);
            cluster.Await(
                () => cluster.Committed is { Absent: [] } members && !members.Contains(new("fixed")), "it is not removed",
                () => world.Request(0, new RemoveServerRequest("fixed", null)));
        }

        Action mount = cluster.Unmount(2);
        cluster.Await(() => cluster.IsComplete && !HasVolume(), "the successor does not join");
        mount();

        cluster.Await(() => HasVolume() || world.Node(2).OutsideError?.Reason == ReasonCode.Removed, "nothing is decided");
        world.RunFor(Duration.Seconds(30));
        Assert.Equal(!isRemoved, HasVolume());

        bool HasVolume() => cluster.Committed?.Members.Any(member => member.Disk == volume) == true;
    }

    private static List<EventCode> Play(int servers, Action<InstalledCluster, Prng> story)
    {
        List<EventCode> codes = [];
        for (ulong seed = 1; seed <= 20; seed++)
        {
            Prng random = new((seed * 10) + (ulong)servers);
            InstalledCluster cluster = new(random, servers, SimEngine.Builtin);
            story(cluster, random);
            Assert.True(cluster.IsComplete);
            codes.AddRange(cluster.World.History.Select(static one => one.Code));
        }

        return codes;
    }
}
