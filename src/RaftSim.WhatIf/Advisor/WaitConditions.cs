using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Advisor;

/// <summary>What an operator checks before the next step, with the command that shows it. A time is only an estimate.</summary>
/// <param name="cluster">The cluster.</param>
internal sealed class WaitConditions(ScenarioCluster cluster)
{
    /// <summary>
    /// The condition after a server has started. Other servers may list one that is not running, so it is queried directly.
    /// </summary>
    public string Started(string server) => $"{ListPeers}, sent to {server}, shows it as a voter"
        + (cluster.Config.EnableRedundancyZones && cluster.Product != Product.Nomad
            ? ", or as its zone's standby, and 'raftsim operator safe-to-stop' passes for the next one"
            : "");

    /// <summary>The condition after a server has stopped permanently.</summary>
    public string Removed(string server) => $"{ListPeers} no longer lists {server}";

    private string ListPeers => $"'{(cluster.Product == Product.RaftSim ? "raftsim" : "nomad")} operator raft list-peers'";
}
