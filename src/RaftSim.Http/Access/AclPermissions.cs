namespace RaftSim.Http.Access;

/// <summary>
/// The permissions of a token. Source: Nomad's ACL policies, and the access that its documentation states for each endpoint.
/// </summary>
[Flags]
internal enum AclPermissions
{
    /// <summary>No permissions.</summary>
    None = 0,

    /// <summary>Reads the autopilot configuration and health.</summary>
    OperatorRead = 1,

    /// <summary>Writes the autopilot configuration.</summary>
    OperatorWrite = 2,

    /// <summary>Saves a snapshot of the cluster.</summary>
    SnapshotSave = 4,

    /// <summary>Lists the members.</summary>
    NodeRead = 8,

    /// <summary>No endpoint here requires this permission.</summary>
    NodeWrite = 16,

    /// <summary>Reads a server's agent information.</summary>
    AgentRead = 32,

    /// <summary>Adds servers to the cluster, and removes them.</summary>
    AgentWrite = 64,

    /// <summary>Everything else: the Raft configuration, leadership, restoring a snapshot, tokens and policies.</summary>
    Management = 128,

    /// <summary>
    /// The permissions are unknown, because this server has just started and there is no leader to fetch the tokens from.
    /// </summary>
    Unknown = 256,

    /// <summary>
    /// Reads its own token and policies. Every request has this permission, unless its token is unknown or expired.
    /// </summary>
    Valid = 512,

    /// <summary>All permissions, which a management token has.</summary>
    All = OperatorRead | OperatorWrite | SnapshotSave | NodeRead | NodeWrite | AgentRead | AgentWrite | Management | Valid,
}
