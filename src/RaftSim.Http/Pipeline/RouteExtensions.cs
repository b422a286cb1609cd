using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary>Maps paths to their handlers. Every path must declare the permissions that it requires.</summary>
internal static class RouteExtensions
{
    /// <summary>
    /// Maps a path for every method. Handlers check the method themselves, because routing would respond to an unsupported one
    /// with its own 405 and Allow header.
    /// </summary>
    /// <param name="group">The group that gets the endpoint.</param>
    /// <param name="path">The path. One that ends with a slash includes everything below it.</param>
    /// <param name="handler">Handles the requests.</param>
    /// <param name="read">The permission that GET needs.</param>
    /// <param name="write">The permission that all other methods require, if it differs.</param>
    public static void Serve(
        this RouteGroupBuilder group, string path, RequestDelegate handler, AclPermissions read, AclPermissions? write = null)
    {
        bool isPrefix = path.EndsWith('/');
        RoutePattern pattern = RoutePatternFactory.Parse(
            path[..(path.LastIndexOf('/') + 1)] + (isPrefix ? "{**name}" : "{name}"),
            defaults: null,
            parameterPolicies: new RouteValueDictionary { ["name"] = new ExactPath(path, isPrefix) });
        group.Map(pattern, FailureGuard.Wrap(handler))
            .WithDisplayName(isPrefix ? path + "*" : path).WithMetadata(new EndpointAccess(read, write ?? read));
    }
}
