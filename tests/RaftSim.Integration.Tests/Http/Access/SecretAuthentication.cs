using System.Security.Claims;
using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>An authentication scheme that knows one secret. It reads the header of tokens, which no cache knows.</summary>
internal sealed class SecretAuthentication(
    IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory logger, UrlEncoder encoder)
    : AuthenticationHandler<AuthenticationSchemeOptions>(options, logger, encoder)
{
    public const string Operators = "operators";
    public const string Customers = "customers";

    public const string OperatorSecret = SecretPrefix + Operators;
    public const string CustomerSecret = SecretPrefix + Customers;

    private const string SecretPrefix = "the-secret-of-the-";

    /// <summary>Adds both schemes, with <see cref="Operators"/> as the default.</summary>
    public static void AddTo(IServiceCollection services) =>
        services.AddAuthentication(Operators)
            .AddScheme<AuthenticationSchemeOptions, SecretAuthentication>(Operators, null)
            .AddScheme<AuthenticationSchemeOptions, SecretAuthentication>(Customers, null);

    protected override Task<AuthenticateResult> HandleAuthenticateAsync() => Task.FromResult(
        Request.Headers["X-Nomad-Token"] == SecretPrefix + Scheme.Name
            ? AuthenticateResult.Success(new(new ClaimsPrincipal(new ClaimsIdentity(Scheme.Name)), Scheme.Name))
            : AuthenticateResult.NoResult());
}
