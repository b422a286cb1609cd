using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.AspNetCore.OutputCaching;

namespace RaftSim.Http;

/// <summary>Exempts endpoints and requests from the application's caches and request timeouts.</summary>
internal static class MiddlewareOptOuts
{
    /// <summary>
    /// Makes the output cache ignore endpoints, whatever their groups say. It would otherwise make equal requests wait for each
    /// other, even if it may not store their responses.
    /// </summary>
    /// <typeparam name="TBuilder">The type of the endpoints' builder.</typeparam>
    public static TBuilder DisableOutputCache<TBuilder>(this TBuilder endpoints)
        where TBuilder : IEndpointConventionBuilder
    {
        endpoints.Finally(static endpoint => endpoint.Metadata.Add(new OutputCacheAttribute { NoStore = true }));
        return endpoints;
    }

    /// <summary>Forbids every cache to store the response. No cache knows that it depends on <c>X-Nomad-Token</c>.</summary>
    public static void DisableCaching(this HttpContext context)
    {
        context.Response.Headers.CacheControl = "no-store";

        // The output cache ignores that header, and misses the endpoint's metadata if it runs before routing or a rewrite.
        context.Features.Get<IOutputCacheFeature>()?.Context.AllowCacheStorage = false;
    }

    /// <summary>Exempts a request that is meant to take long, such as a blocking query, from the application's timeout.</summary>
    public static void DisableRequestTimeout(this HttpContext context) =>
        context.Features.Get<IHttpRequestTimeoutFeature>()?.DisableTimeout();
}
