using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests that a port does not start open while the program has asked for protection that would not reach it.</summary>
[Vetted]
public sealed class IgnoredProtectionTests
{
    private const string Loopback = "127.0.0.1:4646";
    private const string Settings = "/v1/operator/autopilot/configuration";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_port_for_an_own_class_that_is_only_registered_does_not_start(bool isGrpc)
    {
        FakeOperator server = new();
        await using WebApplication app = Build(services => RequireTokens(services).AddSingleton<IOperator>(server));
        app.MapOperatorApi();
        await app.StartAsync();
        await using WebApplication port = isGrpc
            ? StateMachineWebHost.Create(server, Loopback, static web => web.WebHost.UseTestServer())
            : Create(server, static _ => { });

        Assert.Matches("FakeOperator.*MapOperatorApi.*AllowAnonymous", await RefusalAsync(port));
    }

    [Theory]
    [InlineData(true, 403)]
    [InlineData(false, 200)]
    public async Task A_port_for_an_own_class_starts_with_a_choice_of_its_own(bool needsTokens, int status)
    {
        await using WebApplication port = Create(new FakeOperator(), services => services.Configure<OperatorApiOptions>(api =>
            (api.Access.Enabled, api.Access.AllowAnonymous) = (needsTokens, !needsTokens)));

        await port.StartAsync();

        Assert.Equal(status, await StatusOfAsync(port));
    }

    [Fact]
    public async Task A_port_inherits_the_tokens_for_a_server_that_the_application_has_created_and_only_registered()
    {
        await using ServerHost server = new(new() { Name = "s1", Ephemeral = true });
        await using WebApplication app = Build(services => RequireTokens(services).AddSingleton<IOperator>(server));
        app.MapOperatorApi();
        await app.StartAsync();
        await using WebApplication port = Create(server, static _ => { });

        Assert.True(port.Services.GetRequiredService<IOptions<OperatorApiOptions>>().Value.Access.Enabled);
    }

    [Fact]
    public async Task A_port_that_was_created_before_the_application_started_closes_then()
    {
        await using ServerHost server = new(new() { Name = "s1", Ephemeral = true });
        await using WebApplication app = Build(services => RequireTokens(services).AddSingleton<IOperator>(server));
        app.MapOperatorApi();
        await using WebApplication port = Create(server, static _ => { });
        await port.StartAsync();

        await app.StartAsync();

        Assert.Equal(403, await StatusOfAsync(port));
    }

    [Fact]
    public async Task Client_certificates_of_the_server_stop_a_second_port_that_would_not_ask_for_them()
    {
        await using ServerHost server = new(new() { Name = "s1", Ephemeral = true, Tls = { VerifyHttpsClient = true } });
        await using WebApplication port = Create(server, static _ => { });

        Assert.Matches("VerifyHttpsClient has no effect.*OperatorApiOptions.Certificates", await RefusalAsync(port));
    }

    [Theory]
    [InlineData(nameof(OperatorEndpoints.MapOperatorApi))]
    [InlineData(nameof(VariableEndpoints.MapVariables))]
    public async Task Ignored_access_options_stop_an_application_with_anonymous_endpoints(string call)
    {
        await using WebApplication app = Build(static services => AddServer(IgnoredAccess(services)));
        (call is nameof(VariableEndpoints.MapVariables) ? app.MapVariables() : app.MapOperatorApi()).AllowAnonymous();

        Assert.Matches("AccessOptions is ignored.*OperatorApiOptions.Access", await RefusalAsync(app));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Ignored_access_options_stop_a_second_port(bool areOfApplication)
    {
        await using WebApplication app = Build(services => AddServer(areOfApplication ? IgnoredAccess(services) : services));
        await using WebApplication port = Create(
            app.Services.GetRequiredService<IOperator>(), services => _ = areOfApplication ? services : IgnoredAccess(services));

        Assert.Matches("AccessOptions is ignored.*OperatorApiOptions.Access", await RefusalAsync(port));
    }

    [Fact]
    public async Task Access_options_that_require_nothing_do_not_stop_the_start()
    {
        await using WebApplication app = Build(static services => services.AddSingleton(new AccessOptions()));
        app.MapOperatorApi(new FakeOperator()).AllowAnonymous();

        await app.StartAsync();

        Assert.Equal(200, await StatusOfAsync(app));
    }

    [Fact]
    public async Task Ignored_TLS_options_stop_a_second_port_without_TLS()
    {
        await using ServerHost server = new(new() { Name = "s1", Ephemeral = true });
        await using WebApplication port = Create(server, static services => IgnoredTls(services));

        Assert.Matches("TlsOptions is ignored.*OperatorApiOptions.Certificates", await RefusalAsync(port));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Ignored_TLS_options_stop_a_server_without_TLS(bool wantsTls)
    {
        await using WebApplication app = Build(services =>
            AddServer(IgnoredTls(services)).Configure<RaftServerOptions>(raft => raft.Tls.Rpc = wantsTls));

        Assert.Matches("TlsOptions is ignored.*RaftServerOptions.Tls", await RefusalAsync(app));
    }

    private static IServiceCollection RequireTokens(IServiceCollection services) =>
        services.Configure<OperatorApiOptions>(static api => api.Access.Enabled = true);

    private static IServiceCollection IgnoredAccess(IServiceCollection services) =>
        services.Configure<AccessOptions>(static access => access.Enabled = true);

    private static IServiceCollection IgnoredTls(IServiceCollection services) => services.Configure<TlsOptions>(
        static tls => (tls.CaFile, tls.CertFile, tls.KeyFile) = ("ca.pem", "s1.pem", "s1-key.pem"));

    private static IServiceCollection AddServer(IServiceCollection services) =>
        services.AddRaftServer(static raft => (raft.Name, raft.Ephemeral) = ("s1", true), exitOnUncaughtFailure: false);

    private static WebApplication Build(Action<IServiceCollection> add)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders();
        add(builder.Services);
        return builder.Build();
    }

    // The test server opens no socket, so the address is never listened on.
    private static WebApplication Create(IOperator server, Action<IServiceCollection> add) =>
        OperatorWebHost.Create(server, Loopback, builder =>
        {
            builder.WebHost.UseTestServer();
            ApiServer.StopClock(builder);
            add(builder.Services);
        });

    private static async Task<string> RefusalAsync(WebApplication host) =>
        (await Assert.ThrowsAsync<ServerFailedException>(() => host.StartAsync())).Message;

    private static async Task<int> StatusOfAsync(WebApplication port)
    {
        using HttpClient client = port.GetTestClient();
        using HttpResponseMessage response = await client.GetAsync(Settings);
        return (int)response.StatusCode;
    }
}
