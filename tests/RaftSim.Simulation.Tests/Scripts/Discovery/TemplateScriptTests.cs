namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Tests listed founders that also have an address to join, as all pods of one template have.</summary>
public sealed class TemplateScriptTests
{
    private static readonly int[] _founders = [0, 1, 2];
    private static readonly ServerAddress _service = new("service:4647");

    [Theory]
    [Seeds]
    public void Founders_form_a_cluster_if_no_member_answers(ulong seed)
    {
        DiscoveryCluster cluster = new(seed);
        cluster.World.Network.Move((int)(seed % 4), _service, _service);

        StartFounders(cluster);

        cluster.Await(() => _founders.All(server => cluster.IsMember(server, 0)), cluster.Interval * 6, "no cluster forms");
    }

    // The founders form no second cluster beside one that has forgotten all of them.
    [Theory]
    [Seeds]
    public void Founders_join_a_cluster_that_answers(ulong seed)
    {
        DiscoveryCluster cluster = new(seed);
        cluster.Start(3, [3]);
        cluster.World.Network.Move(3, _service, _service);

        StartFounders(cluster);

        cluster.Await(() => _founders.All(server => cluster.IsMember(server, 3)), cluster.Interval * 6, "they do not join");
    }

    private static void StartFounders(DiscoveryCluster cluster)
    {
        foreach (int server in _founders)
        {
            cluster.Start(
                server, _founders, options => options with { Join = [_service], FormationDelay = cluster.Interval * 3 });
            cluster.Idle();
        }
    }
}
