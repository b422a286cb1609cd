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
    private IAuthorizationPolicyProvider Policies => field ??= services.GetService<IAuthorizationPolicyProvider>()
        ?? throw new InvalidOperationException("The endpoint has an authorization policy, so call Services.AddAuthorization().");

    /// <summary>Serves the request if its policy succeeds, and otherwise sends the application's challenge or refusal.</summary>
    public async Task ServeAsync(HttpContext context)
    {
        ClaimsPrincipal applicationUser = context.User;
        if (context.RequestServices.GetService<IAuthenticationSchemeProvider>() is { } schemes)
        {
            await AuthenticateAsync(context, schemes).ConfigureAwait(false);
        }

        AuthorizationMiddleware middleware = new(_ => ServeAuthorizedAsync(context, applicationUser), Policies, services);
        await middleware.Invoke(context).ConfigureAwait(false);
    }

    // Authenticating again has dropped what the application's middleware had added to the same user.
    private Task ServeAuthorizedAsync(HttpContext context, ClaimsPrincipal applicationUser)
    {
        if (!Includes(context.User, applicationUser) && Includes(applicationUser, context.User))
        {
            context.User = applicationUser;
        }

        return serve(context);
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
        bool hasUnknownOrigin = !wasSkipped && WasSetAfterAuthentication(context);
        if (!wasSkipped && !mayBeReplaced && !hasUnknownOrigin)
        {
            return;
        }

        // The default scheme may forward to the user's. That user stays, with the claims that the application has added since.
        AuthenticationTicket? ticket =
            defaultScheme is null ? null : (await context.AuthenticateAsync(defaultScheme).ConfigureAwait(false)).Ticket;
        ClaimsPrincipal defaultUser = ticket?.Principal ?? new(new ClaimsIdentity());
        bool needsDefaultUser = hasUnknownOrigin
            ? await HasOtherUserAsync(context, schemes, defaultUser).ConfigureAwait(false)
            : !string.Equals(ticket?.AuthenticationScheme, userScheme, StringComparison.Ordinal);
        if (needsDefaultUser)
        {
            context.User = defaultUser;
        }
    }

    // Setting the user erases the record of its scheme. An empty user stays empty: the application may have signed it out.
    private static bool WasSetAfterAuthentication(HttpContext context) =>
        context.Features.Get<IAuthenticateResultFeature>() is { AuthenticateResult: null }
        && context.User.Identities.Any(static identity => identity.IsAuthenticated || identity.Claims.Any());

    // Whether any scheme knows the client as someone else, from whom the application may have derived its user.
    private static async Task<bool> HasOtherUserAsync(
        HttpContext context, IAuthenticationSchemeProvider schemes, ClaimsPrincipal defaultUser)
    {
        foreach (AuthenticationScheme scheme in await schemes.GetAllSchemesAsync().ConfigureAwait(false))
        {
            if (await context.AuthenticateAsync(scheme.Name).ConfigureAwait(false) is { Principal: { } user }
                && !Includes(defaultUser, user))
            {
                return true;
            }
        }

        return false;
    }

    // Compares values, because middleware and transformations of claims copy identities.
    private static bool Includes(ClaimsPrincipal whole, ClaimsPrincipal part) =>
        ReferenceEquals(whole, part) || part.Identities.All(wanted => whole.Identities.Any(identity =>
            string.Equals(identity.AuthenticationType, wanted.AuthenticationType, StringComparison.Ordinal)
            && wanted.Claims.All(claim => identity.HasClaim(claim.Type, claim.Value))));

    // Returns null unless the user comes from a registered scheme. The ticket of a policy lists all of its schemes.
    private static async Task<string?> FindSchemeOfUserAsync(HttpContext context, IAuthenticationSchemeProvider schemes) =>
        context.Features.Get<IAuthenticateResultFeature>()?.AuthenticateResult?.Ticket?.AuthenticationScheme is { } names
        && await schemes.GetSchemeAsync(names.Split(';')[0]).ConfigureAwait(false) is not null
            ? names
            : null;
}
