using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Infrastructure;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Rewrite;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftSim.Http;
using RaftSim.Runtime;
using static RaftSim.Integration.Tests.Http.Access.SecretAuthentication;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests that an endpoint's own policy decides, although the middleware authorized a page before a rewrite.</summary>
public sealed class EndpointAuthorizationTests
{
    private static readonly AuthorizationPolicy _user = new AuthorizationPolicyBuilder().RequireAuthenticatedUser().Build();

    private static readonly AuthorizationPolicy _customer =
        new AuthorizationPolicyBuilder(Customers).RequireAuthenticatedUser().Build();

    [Theory]
    [InlineData("attribute", "401 401 200")]
    [InlineData("policy", "401 401 200")]
    [InlineData("requirement", "401 401 200")]
    [InlineData("role", "401 401 403")]
    [InlineData("scheme of an attribute", "401 200 401")]
    [InlineData("scheme of a policy", "401 200 401")]
    public async Task Each_form_of_authorization_is_a_protection(string form, string expected)
    {
        object metadata = form switch
        {
            "attribute" => new AuthorizeAttribute(),
            "policy" => _user,
            "requirement" => new UserRequirement(),
            "role" => new AuthorizeAttribute { Roles = "admin" },
            "scheme of an attribute" => new AuthorizeAttribute { AuthenticationSchemes = Customers },
            _ => _customer,
        };
        await using WebApplication app = Build();
        app.MapFallback(static () => "a page").AllowAnonymous();
        app.MapOperatorApi().WithMetadata(metadata);

        Assert.Equal(expected, await StatusesAsync(app));
    }

    [Fact]
    [Vetted]
    public async Task The_user_of_the_other_endpoint_is_not_an_operator()
    {
        await using WebApplication app = Build();
        app.MapFallback(static () => "a page for customers").RequireAuthorization(_customer);
        app.MapOperatorApi().RequireAuthorization();

        Assert.Equal("401 401 401", await StatusesAsync(app));
        Assert.Equal(200, await StatusAsync(app, OperatorSecret, prefix: ""));
    }

    [Theory]
    [InlineData("adds an identity")]
    [InlineData("copies the identities")]
    [InlineData("builds another user")]
    public async Task The_user_of_the_other_endpoint_is_not_an_operator_after_the_application_has_changed_it(string change)
    {
        await using WebApplication app = Build();
        ChangeUsers(app, user => change switch
        {
            "adds an identity" => Enrich(user),
            "copies the identities" => new(user.Identities.Select(static identity => identity.Clone())),
            _ => new(new ClaimsIdentity("the application")),
        });
        app.MapFallback(static () => "a page for customers").RequireAuthorization(_customer);
        app.MapOperatorApi().RequireAuthorization();

        Assert.Equal("401 401 401", await StatusesAsync(app));
        Assert.Equal(200, await StatusAsync(app, OperatorSecret, prefix: ""));
    }

    [Theory]
    [InlineData(Operators, "401 401 200")]
    [InlineData("any", "401 200 200")]
    public async Task A_role_that_the_application_has_added_to_the_default_user_counts(string defaultScheme, string expected)
    {
        await using WebApplication app = Build(services => AddForwardingScheme(services).AddAuthentication(defaultScheme));
        ChangeUsers(app, Enrich);
        app.MapFallback(static () => "a page").AllowAnonymous();
        app.MapOperatorApi().RequireAuthorization(static policy => policy.RequireRole("admin"));

        Assert.Equal(expected, await StatusesAsync(app));
    }

    [Theory]
    [InlineData(null, "401 200 200")]
    [InlineData(Customers, "401 200 401")]
    public async Task The_application_may_choose_the_user_before_its_authorization(string? scheme, string expected)
    {
        await using WebApplication app = Build();
        app.UseAuthentication().Use(async (context, next) =>
        {
            // Without a scheme, the application knows its users by a key.
            context.User = scheme is null
                ? new(new ClaimsIdentity(context.Request.Headers["X-Nomad-Token"] == "" ? null : "an API key"))
                : (await context.AuthenticateAsync(scheme)).Principal ?? new();
            await next(context);
        });
        app.UseAuthorization();
        app.MapFallback(static () => "a page").RequireAuthorization();
        app.MapOperatorApi().RequireAuthorization();

        Assert.Equal(expected, await StatusesAsync(app));
    }

    [Fact]
    public async Task A_user_of_no_scheme_may_be_changed_after_authorization()
    {
        await using WebApplication app = Build();
        app.Use(static (context, next) =>
        {
            context.User = new(new ClaimsIdentity("an API key"));
            return next(context);
        });
        ChangeUsers(app, Enrich);
        app.MapOperatorApi().RequireAuthorization();
        await app.StartAsync();

        Assert.Equal(200, await StatusAsync(app, "", prefix: ""));
    }

    [Fact]
    public async Task A_policy_with_a_scheme_leaves_the_endpoint_what_the_application_has_added_to_its_user()
    {
        await using WebApplication app = Build();
        ChangeUsers(app, Enrich);
        app.MapApiPaths([("/v1/operator/raft/configuration", DescribeAsync)]).RequireAuthorization(_customer);
        await app.StartAsync();

        Assert.Equal(200, await StatusAsync(app, CustomerSecret, prefix: ""));

        static Task<IResult> DescribeAsync(ApiCall call) =>
            Task.FromResult(call.Context.User.IsInRole("admin") ? call.Json("an admin") : Results.NotFound());
    }

    // The page's scheme empties the user, which looks like an application that signs its user out.
    [Theory]
    [InlineData(null, "401 401 401")]
    [InlineData(Operators, "401 401 200")]
    public async Task Only_a_policy_with_a_scheme_authenticates_a_user_that_was_emptied(string? scheme, string expected)
    {
        await using WebApplication app = Build();
        app.MapFallback(static () => "a page").RequireAuthorization(_customer).AllowAnonymous();
        app.MapOperatorApi().RequireAuthorization(new AuthorizeAttribute { AuthenticationSchemes = scheme });

        Assert.Equal(expected, await StatusesAsync(app));
    }

    [Theory]
    [InlineData("admits", "200 200 200")]
    [InlineData("signs out", "401 401 401")]
    public async Task A_user_that_the_application_has_set_stays(string change, string expected)
    {
        await using WebApplication app = Build();
        app.UseAuthentication().Use((context, next) =>
        {
            context.User = new(new ClaimsIdentity(change is "admits" ? "an API key" : null));
            return next(context);
        });
        app.UseAuthorization();
        app.MapFallback(static () => "a page").AllowAnonymous();
        app.MapOperatorApi().RequireAuthorization();

        Assert.Equal(expected, await StatusesAsync(app));
    }

    [Fact]
    public async Task A_default_scheme_may_forward_to_others()
    {
        await using WebApplication app = Build(static services => AddForwardingScheme(services).AddAuthentication("any"));
        app.MapFallback(static () => "a page").AllowAnonymous();
        app.MapOperatorApi().RequireAuthorization();

        Assert.Equal("401 200 200", await StatusesAsync(app));
    }

    [Fact]
    public async Task A_denied_client_gets_the_challenge_of_the_application()
    {
        await using WebApplication app = Build(static services => services.AddAuthentication("cookie").AddCookie("cookie"));
        app.MapFallback(static () => "a page").AllowAnonymous();
        app.MapOperatorApi().RequireAuthorization();

        Assert.Equal("302 302 302", await StatusesAsync(app));
    }

    [Fact]
    public async Task A_policy_without_the_services_of_authorization_admits_nobody()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders();

        // Otherwise ASP.NET Core refuses the request first.
        builder.Services.Configure<RouteOptions>(static routing => routing.SuppressCheckForUnhandledSecurityMetadata = true);
        await using WebApplication app = builder.Build();
        app.MapOperatorApi(new FakeOperator()).WithMetadata(_user);
        await app.StartAsync();

        InvalidOperationException refusal =
            await Assert.ThrowsAsync<InvalidOperationException>(() => StatusAsync(app, OperatorSecret, prefix: ""));

        Assert.Contains("AddAuthorization", refusal.Message, StringComparison.Ordinal);
    }

    private static IServiceCollection AddForwardingScheme(IServiceCollection services) =>
        services.AddAuthentication().AddPolicyScheme("any", null, static any => any.ForwardDefaultSelector =
            static context => context.Request.Headers["X-Nomad-Token"] == CustomerSecret ? Customers : Operators).Services;

    private static ClaimsPrincipal Enrich(ClaimsPrincipal user) =>
        new([.. user.Identities, new ClaimsIdentity([new Claim(ClaimTypes.Role, "admin")])]);

    // Replaces each authenticated user after the application's authorization.
    private static void ChangeUsers(WebApplication app, Func<ClaimsPrincipal, ClaimsPrincipal> change) =>
        app.UseAuthentication().UseAuthorization().Use((context, next) =>
        {
            if (context.User.Identity is { IsAuthenticated: true })
            {
                context.User = change(context.User);
            }

            return next(context);
        });

    private static WebApplication Build(Action<IServiceCollection>? add = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders();
        StartChecks.AddTo(builder.Services.AddSingleton<IOperator>(new FakeOperator()).AddAuthorization());
        AddTo(builder.Services);
        add?.Invoke(builder.Services);
        return builder.Build();
    }

    // Starts the application, and returns what a stranger, a customer and an operator get.
    private static async Task<string> StatusesAsync(WebApplication app)
    {
        app.UseRewriter(new RewriteOptions().AddRewrite("^ops/(.*)", "$1", skipRemainingRules: true));
        await app.StartAsync();
        return $"{await StatusAsync(app, "")} {await StatusAsync(app, CustomerSecret)} {await StatusAsync(app, OperatorSecret)}";
    }

    private static async Task<int> StatusAsync(WebApplication app, string secret, string prefix = "/ops")
    {
        HttpContext done = await app.GetTestServer().SendAsync(context =>
        {
            context.Request.Path = prefix + "/v1/operator/raft/configuration";
            context.Request.Headers["X-Nomad-Token"] = secret;
        }).DefaultTimeout();

        // The page has the status 200, too.
        Assert.True(done.Response.StatusCode != 200 || done.Response.ContentType is "application/json");
        return done.Response.StatusCode;
    }

    private sealed class UserRequirement : IAuthorizationRequirementData
    {
        public IEnumerable<IAuthorizationRequirement> GetRequirements() => [new DenyAnonymousAuthorizationRequirement()];
    }
}
