namespace RaftSim.Http.Access;

/// <summary>The rights that a request needs, by path and method.</summary>
/// <param name="Read">The right that GET needs.</param>
/// <param name="Write">The right that all other methods need.</param>
internal sealed record EndpointAccess(AccessRights Read, AccessRights Write)
{
    // The only list of these rights. A path that it lacks cannot be mapped.
    private static readonly SortedDictionary<string, EndpointAccess> _byPath = new(StringComparer.Ordinal)
    {
        ["/ui/lab"] = new(AccessRights.OperatorRead, AccessRights.OperatorWrite),
        ["/v1/operator/raft/configuration"] = new(AccessRights.Management),
        ["/v1/operator/raft/peer"] = new(AccessRights.Management),
        ["/v1/operator/raft/transfer-leadership"] = new(AccessRights.Management),
        ["/v1/operator/raft/"] = new(AccessRights.None),
        ["/v1/operator/autopilot/configuration"] = new(AccessRights.OperatorRead, AccessRights.OperatorWrite),
        ["/v1/operator/autopilot/health"] = new(AccessRights.OperatorRead),
        ["/v1/operator/autopilot/explain"] = new(AccessRights.OperatorRead),
        ["/v1/operator/autopilot/state"] = new(AccessRights.OperatorRead),
        ["/v1/operator/snapshot"] = new(AccessRights.SnapshotSave, AccessRights.Management),
        ["/v1/status/leader"] = new(AccessRights.None),
        ["/v1/status/peers"] = new(AccessRights.None),
        ["/v1/agent/members"] = new(AccessRights.NodeRead),
        ["/v1/agent/servers"] = new(AccessRights.AgentRead),
        ["/v1/agent/self"] = new(AccessRights.AgentRead),
        ["/v1/agent/health"] = new(AccessRights.None),
        ["/v1/agent/join"] = new(AccessRights.None),
        ["/v1/agent/leave"] = new(AccessRights.AgentWrite),
        ["/v1/agent/force-leave"] = new(AccessRights.AgentWrite),
        ["/v1/acl/bootstrap"] = new(AccessRights.None),
        ["/v1/acl/tokens"] = new(AccessRights.Management),
        ["/v1/acl/token"] = new(AccessRights.Management),
        ["/v1/acl/token/self"] = new(AccessRights.Valid),
        ["/v1/acl/token/"] = new(AccessRights.Valid, AccessRights.Management),
        ["/v1/acl/policies"] = new(AccessRights.Valid),
        ["/v1/acl/policy/"] = new(AccessRights.Valid, AccessRights.Management),
        ["/v1/openapi.json"] = new(AccessRights.None),
        ["/v1/regions"] = new(AccessRights.None),
        ["/v1/nodes"] = new(AccessRights.NodeRead),
        ["/v1/metrics"] = new(AccessRights.None),
        ["/ui/"] = new(AccessRights.None),
        ["/ui/state"] = new(AccessRights.OperatorRead),
    };

    private EndpointAccess(AccessRights all)
        : this(all, all)
    {
    }

    /// <summary>Returns the rights for a path. Throws for a path without an entry, so that no endpoint is forgotten.</summary>
    public static EndpointAccess Of(string path)
    {
        string whole = path.StartsWith("/operator/", StringComparison.Ordinal) ? "/v1" + path : path;
        return _byPath.TryGetValue(whole, out EndpointAccess? access)
            ? access
            : throw new InvalidOperationException($"{nameof(EndpointAccess)} has no access rule for {path}.");
    }

    /// <summary>Returns the right that a request with this method needs.</summary>
    public AccessRights For(string method) => method is "GET" ? Read : Write;
}
