namespace RaftSim.Http.Access.Policies;

/// <summary>
/// The permissions that a policy allows, and those that it denies even if other policies allow them. Source: Nomad, "ACL policy
/// specification".
/// </summary>
internal readonly record struct PolicyRules(AclPermissions Allows, AclPermissions Denies)
{
    /// <summary>
    /// The effective permissions: allowed minus denied. A <c>deny</c> capability does not restrict <c>policy = "write"</c>.
    /// </summary>
    public AclPermissions Effective
    {
        get
        {
            AclPermissions rest = Allows & ~Denies;
            return rest.HasFlag(AclPermissions.OperatorWrite) ? rest | AclPermissions.SnapshotSave : rest;
        }
    }

    /// <summary>Returns the rules of one valid block. Job-related blocks have none.</summary>
    public static PolicyRules Of(string type, string policy, IReadOnlyList<string> capabilities) => type switch
    {
        "operator" =>
            Of(policy, AclPermissions.OperatorRead, AclPermissions.OperatorWrite | AclPermissions.SnapshotSave).With(new(
            capabilities.Contains("snapshot-save", StringComparer.Ordinal) ? AclPermissions.SnapshotSave : default,
            capabilities.Contains("deny", StringComparer.Ordinal) ? AclPermissions.SnapshotSave : default)),
        "node" => Of(policy, AclPermissions.NodeRead, AclPermissions.NodeWrite),
        "agent" => Of(policy, AclPermissions.AgentRead, AclPermissions.AgentWrite),
        _ => default,
    };

    /// <summary>Combines the rules of two policies.</summary>
    public PolicyRules With(PolicyRules other) => new(Allows | other.Allows, Denies | other.Denies);

    private static PolicyRules Of(string policy, AclPermissions read, AclPermissions write) => policy switch
    {
        "read" => new(read, default),
        "write" => new(read | write, default),
        "deny" => new(default, read | write),
        _ => default,
    };
}
