namespace RaftSim.Runtime;

/// <summary>What a setting contributes to the decision whether a server bootstraps a cluster.</summary>
internal enum BootstrapInput
{
    /// <summary>Nothing: the server decides the same without the setting.</summary>
    None,

    /// <summary>That there are other servers: initial peers, or a cluster to join.</summary>
    OtherServers,

    /// <summary>The data directory, which may already belong to a cluster.</summary>
    DataDirectory,
}
