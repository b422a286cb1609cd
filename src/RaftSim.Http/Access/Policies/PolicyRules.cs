namespace RaftSim.Http.Access.Policies;

/// <summary>
/// The permissions that a policy allows, and those that it denies even if other policies allow them. Source: Nomad, "ACL policy
/// specification".
/// </summary>
internal readonly record struct PolicyRules(AccessRights Allows, AccessRights Denies)
{
    /// <summary>
    /// The effective permissions: allowed minus denied. A <c>deny</c> capability does not restrict <c>policy = "write"</c>.
    /// </summary>
    public AccessRights Rights => (Allows & ~Denies) is var rest && rest.HasFlag(AccessRights.OperatorWrite)
        ? rest | AccessRights.SnapshotSave
        : Allows & ~Denies;

    /// <summary>Returns the rules of one valid block. Job-related blocks have none.</summary>
    public static PolicyRules Of(string type, string policy, IReadOnlyList<string> capabilities) => type switch
    {
        "operator" => Of(policy, AccessRights.OperatorRead, AccessRights.OperatorWrite | AccessRights.SnapshotSave).With(new(
            capabilities.Contains("snapshot-save", StringComparer.Ordinal) ? AccessRights.SnapshotSave : default,
            capabilities.Contains("deny", StringComparer.Ordinal) ? AccessRights.SnapshotSave : default)),
        "node" => Of(policy, AccessRights.NodeRead, AccessRights.NodeWrite),
        "agent" => Of(policy, AccessRights.AgentRead, AccessRights.AgentWrite),
        _ => default,
    };

    /// <summary>Combines the rules of two policies.</summary>
    public PolicyRules With(PolicyRules other) => new(Allows | other.Allows, Denies | other.Denies);

    private static PolicyRules Of(string policy, AccessRights read, AccessRights write) => policy switch
    {
        "read" => new(read, default),
        "write" => new(read | write, default),
        "deny" => new(default, read | write),
        _ => default,
    };
}
