using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Advisor;

/// <summary>What an operator checks before the next step, with the command that shows it. A time is only an estimate.</summary>
/// <param name="cluster">The cluster.</param>
internal sealed class WaitConditions(ScenarioCluster cluster)
{
    /// <summary>After a server has started. Others may list a server that does not run, so it is asked itself.</summary>
    public string Started(string server) => $"{ListPeers}, asked at {server}, shows it as a voter"
        + (cluster.Config.EnableRedundancyZones && cluster.Product != Product.Nomad ? ", or as its zone's standby" : "");

    /// <summary>After a server has gone for good.</summary>
    public string Removed(string server) => $"{ListPeers} no longer lists {server}";

    private string ListPeers => $"'{(cluster.Product == Product.RaftSim ? "raftsim" : "nomad")} operator raft list-peers'";
}
