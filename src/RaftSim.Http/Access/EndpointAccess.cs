namespace RaftSim.Http.Access;

/// <summary>The permissions that the requests to one path need.</summary>
/// <param name="Read">The permission that GET needs.</param>
/// <param name="Write">The permission that all other methods need.</param>
internal sealed record EndpointAccess(AclPermissions Read, AclPermissions Write)
{
    /// <summary>Returns the permission that a request with this method needs.</summary>
    public AclPermissions For(string method) => method is "GET" ? Read : Write;
}
