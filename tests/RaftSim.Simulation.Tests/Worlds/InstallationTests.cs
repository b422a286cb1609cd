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

    [Fact]
    public void A_removed_server_is_refused_until_an_operator_brings_it_back() =>
        Assert.Contains(Play(3, InstallationFaults.RemoveAndReturn), static code => code.Reason == ReasonCode.Removed);

    private static List<EventCode> Play(int servers, Action<InstalledCluster, Prng> story)
    {
        List<EventCode> codes = [];
        for (ulong seed = 1; seed <= 20; seed++)
        {
            Prng random = new((seed * 10) + (ulong)servers);
            InstalledCluster cluster = new(random, servers);
            story(cluster, random);
            Assert.True(cluster.IsComplete);
            codes.AddRange(cluster.World.ServerEvents.Select(static one => one.Code));
        }

        return codes;
    }
}
