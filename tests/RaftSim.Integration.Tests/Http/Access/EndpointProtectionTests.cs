using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests that an application must say who may call the endpoints that it maps.</summary>
public sealed class EndpointProtectionTests
{
    private const string Configuration = "/v1/operator/raft/configuration";
    private const string Secret = SecretAuthentication.OperatorSecret;

    public static TheoryData<string, string> Calls => new()
    {
        { "MapOperatorApi", Configuration },
        { "MapOperatorPage", "/ui/" },
        { "MapVariables", "/v1/vars" },
        { "MapApiPaths", "/notes" },
        { "MapStateMachine", "/raftsim.v1.StateMachine/Query" },
    };

    [Theory]
    [MemberData(nameof(Calls))]
    public async Task An_unprotected_call_stops_the_host_before_it_opens_its_data_directory(string call, string path)
    {
        using TempDirectory directory = new();
        string data = Path.Combine(directory.Path, "data");
        await using WebApplication app = Build(services => services.AddRaftServer(raft =>
        {
            raft.Name = "s1";
            TestBed.Configure(raft);
            raft.DataFolder = data;
        }));
        Map(app, call);

        ServerFailedException refusal = await Assert.ThrowsAsync<ServerFailedException>(() => app.StartAsync());

        Assert.Matches($"^.*{call}.*Access.Enabled.*RequireAuthorization.*AllowAnonymous.*$", refusal.Message);
        Assert.False(Directory.Exists(data), path);
    }

    [Theory]
    [MemberData(nameof(Calls))]
    [Vetted]
    public async Task A_host_without_a_server_of_its_own_denies_each_request_and_stops(string call, string path)
    {
        await using WebApplication app = Build(services => services.AddSingleton<IOperator>(new FakeOperator()));
        Map(app.MapGroup(""), call);

        await app.StartAsync();

        Assert.Equal((true, 1), (app.Lifetime.ApplicationStopping.IsCancellationRequested, Environment.ExitCode));
        Environment.ExitCode = 0;
        Assert.Equal(403, await StatusOfAsync(app, path, method: HttpMethod.Post));
    }

    [Fact]
    public async Task The_refusal_names_only_the_calls_that_lack_protection()
    {
        await using WebApplication app = Build(AddOperators);
        app.MapGroup("").RequireAuthorization().MapOperatorApi();
        app.MapGroup("").RequireHost("localhost").MapOperatorPage();
        app.MapGroup("/inner").MapGroup("").MapStateMachine();

        ServerFailedException refusal = await Assert.ThrowsAsync<ServerFailedException>(() => app.StartAsync());

        Assert.Matches(@"through MapOperatorPage, MapStateMachine\. Append \.RequireAuthorization", refusal.Message);
    }

    [Fact]
    public async Task A_secret_from_a_missing_setting_is_named()
    {
        await using WebApplication app = Build(services => AddOperators(
            services.Configure<OperatorApiOptions>(api => api.Access.Tokens.Add(new() { Secret = null!, IsManagement = true }))));

        OptionsValidationException refusal = Assert.Throws<OptionsValidationException>(() => app.MapOperatorApi());

        Assert.Equal("Access: token 1: must have either Secret or SecretSha256", refusal.Message);
    }

    [Theory]
    [InlineData("group", 401)]
    [InlineData("call", 401)]
    [InlineData("fallback", 401)]
    [InlineData("fallback before routing", 401)]
    [InlineData("fallback and short circuit", 401)]
    [InlineData("tokens", 403)]
    [InlineData("tokens and anonymous", 403)]
    [InlineData("anonymous", 200)]
    [InlineData("anonymous group", 200)]
    [Vetted]
    public async Task Each_protection_lets_the_host_start_and_decides_who_gets_in(string protection, int strangerGets)
    {
        await using WebApplication app = Build(services =>
        {
            AddOperators(services, hasFallback: protection.StartsWith("fallback", StringComparison.Ordinal));
            services.Configure<OperatorApiOptions>(api =>
            {
                api.Access.Enabled = protection.StartsWith("tokens", StringComparison.Ordinal);
                api.Access.Tokens.Add(new() { Secret = Secret, IsManagement = true });
            });
        });
        _ = protection switch
        {
            "group" => app.MapGroup("").RequireAuthorization().MapGroup("").MapOperatorApi(),
            "call" => app.MapOperatorApi().RequireAuthorization(),
            "anonymous" or "tokens and anonymous" => app.MapOperatorApi().AllowAnonymous(),
            "anonymous group" => app.MapGroup("").AllowAnonymous().MapOperatorApi(),
            "fallback and short circuit" => app.MapOperatorApi().ShortCircuit(),
            _ => app.MapOperatorApi(),
        };
        if (protection is "fallback before routing")
        {
            app.UseRouting();
        }

        await app.StartAsync();

        Assert.Equal((strangerGets, 200), (await StatusOfAsync(app), await StatusOfAsync(app, secret: Secret)));
    }

    [Fact]
    public async Task The_switch_of_our_own_port_does_not_open_an_application()
    {
        await using WebApplication app = Build(services =>
            AddOperators(services.Configure<OperatorApiOptions>(api => api.Access.AllowAnonymous = true)));
        app.MapOperatorApi();

        await Assert.ThrowsAsync<ServerFailedException>(() => app.StartAsync());
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, false)]
    public async Task A_fallback_policy_protects_a_startup_class_even_without_middleware(bool authenticates, bool authorizes)
    {
        using IHost host = BuildWithStartup(app =>
        {
            _ = authenticates ? app.UseAuthentication() : app;
            _ = authorizes ? app.UseAuthorization() : app;
        });

        await host.StartAsync();

        Assert.Equal((401, 200), (await StatusOfAsync(host), await StatusOfAsync(host, secret: Secret)));
    }

    private static IHost BuildWithStartup(Action<IApplicationBuilder> afterRouting) => new HostBuilder()
        .ConfigureWebHost(web => web.UseTestServer()
            .ConfigureServices(services => AddOperators(services.AddRouting(), hasFallback: true))
            .Configure(app =>
            {
                afterRouting(app.UseRouting());
                app.UseEndpoints(endpoints => endpoints.MapOperatorApi());
            }))
        .Build();

    private static WebApplication Build(Action<IServiceCollection> add)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders();
        ApiServer.StopClock(builder);
        add(builder.Services.AddStateMachineEndpoints());
        return builder.Build();
    }

    private static void AddOperators(IServiceCollection services) => AddOperators(services, hasFallback: false);

    // What AddRaftServer adds, but with a fake server, and schemes that know one secret each.
    private static void AddOperators(IServiceCollection services, bool hasFallback)
    {
        StartChecks.AddTo(services.AddSingleton<IOperator>(new FakeOperator()));
        SecretAuthentication.AddTo(services);
        services.AddAuthorization(options => options.FallbackPolicy = hasFallback ? options.DefaultPolicy : null);
    }

    private static IEndpointConventionBuilder Map(IEndpointRouteBuilder parent, string call) => call switch
    {
        "MapOperatorApi" => parent.MapOperatorApi(),
        "MapOperatorPage" => parent.MapOperatorPage(),
        "MapVariables" => parent.MapVariables(),
        "MapApiPaths" => parent.MapApiPaths([("/notes", api => Task.FromResult(api.Json("open")))]),
        _ => parent.MapStateMachine(),
    };

    private static async Task<int> StatusOfAsync(
        IHost host, string path = Configuration, string secret = "", HttpMethod? method = null)
    {
        using HttpClient client = host.GetTestClient();
        using HttpRequestMessage request = new(method ?? HttpMethod.Get, path) { Headers = { { "X-Nomad-Token", secret } } };
        using HttpResponseMessage response = await client.SendAsync(request).DefaultTimeout();
        return (int)response.StatusCode;
    }
}
