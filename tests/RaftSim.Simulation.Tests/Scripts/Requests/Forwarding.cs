namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>What happens to the requests that the servers of a script forward to their leader.</summary>
internal enum Forwarding
{
    /// <summary>They go into the network.</summary>
    Works,

    /// <summary>They are lost, and the sender does not notice.</summary>
    Lost,

    /// <summary>The transport refuses them.</summary>
    Refused,
}
