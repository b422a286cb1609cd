using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace RaftSim.Http.Access;

/// <summary>
/// Evaluates ASP.NET Core's authorization for the endpoint that is about to be served. The application's middleware may not have
/// run, as after a short circuit. Or it may have authorized another endpoint, such as the one that matched before a rewrite.
/// </summary>
/// <param name="serve">The endpoint's handler.</param>
/// <param name="services">The application's services.</param>
internal sealed class EndpointAuthorization(RequestDelegate serve, IServiceProvider services)
{
    // Created by the first request, because its cache of policies lists the endpoints, which must be complete by then.
    private AuthorizationMiddleware Middleware => field ??= new(serve, Policies, services);

    private IAuthorizationPolicyProvider Policies => services.GetService<IAuthorizationPolicyProvider>()
        ?? throw new InvalidOperationException("The endpoint has an authorization policy, so call Services.AddAuthorization().");

    /// <summary>Serves the request if its policy succeeds, and otherwise sends the application's challenge or refusal.</summary>
    public async Task ServeAsync(HttpContext context)
    {
        if (context.RequestServices.GetService<IAuthenticationSchemeProvider>() is { } schemes)
        {
            await AuthenticateAsync(context, schemes).ConfigureAwait(false);
        }

        await Middleware.Invoke(context).ConfigureAwait(false);
    }

    // A policy that names no scheme is about the user of the default scheme, or about one that the application's own code has
    // set. The former is missing if authentication was skipped, and is replaced by the policy of another endpoint with schemes.
    private static async Task AuthenticateAsync(HttpContext context, IAuthenticationSchemeProvider schemes)
    {
        string? defaultScheme = (await schemes.GetDefaultAuthenticateSchemeAsync().ConfigureAwait(false))?.Name;
        string? userScheme = await FindSchemeOfUserAsync(context, schemes).ConfigureAwait(false);
        bool wasSkipped =
            context.Features.Get<IAuthenticationFeature>() is null && context.User.Identity is not { IsAuthenticated: true };
        bool mayBeReplaced = userScheme is not null && !string.Equals(userScheme, defaultScheme, StringComparison.Ordinal);
        if (!wasSkipped && !mayBeReplaced)
        {
            return;
        }

        // The default scheme may forward to the user's. That user stays, with the claims that the application has added since.
        AuthenticationTicket? ticket =
            defaultScheme is null ? null : (await context.AuthenticateAsync(defaultScheme).ConfigureAwait(false)).Ticket;
        if (!string.Equals(ticket?.AuthenticationScheme, userScheme, StringComparison.Ordinal))
        {
            context.User = ticket?.Principal ?? new ClaimsPrincipal(new ClaimsIdentity());
        }
    }

    // Returns null unless the user comes from a registered scheme. The ticket of a policy lists all of its schemes.
    private static async Task<string?> FindSchemeOfUserAsync(HttpContext context, IAuthenticationSchemeProvider schemes) =>
        context.Features.Get<IAuthenticateResultFeature>()?.AuthenticateResult?.Ticket?.AuthenticationScheme is { } names
        && await schemes.GetSchemeAsync(names.Split(';')[0]).ConfigureAwait(false) is not null
            ? names
            : null;
}
