namespace RaftSim.Http.Access;

/// <summary>The rights that the requests to one path need.</summary>
/// <param name="Read">The right that GET needs.</param>
/// <param name="Write">The right that all other methods need.</param>
internal sealed record EndpointAccess(AccessRights Read, AccessRights Write)
{
    /// <summary>Returns the right that a request with this method needs.</summary>
    public AccessRights For(string method) => method is "GET" ? Read : Write;
}
