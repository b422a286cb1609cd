using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests who may create the first token. The test server opens no socket, so its addresses are only labels.</summary>
[Vetted]
public sealed class BootstrapTrustTests : IAsyncLifetime
{
    private const string Manager = "a-manager-with-more-than-16-characters";
    private const string Own = "192.0.2.1";
    private const string Stranger = "192.0.2.2";

    private readonly ServerHost _server = TestBed.Single(new SumMachine());

    public async Task InitializeAsync()
    {
        await _server.StartAsync();
        await TestBed.ReplyAsync<CommandReply>(_server, SumMachine.Add(1));
    }

    public Task DisposeAsync() => _server.StopAsync();

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::ffff:127.0.0.2")]
    [InlineData(Own)]
    public async Task On_our_own_port_the_machine_of_the_server_may_and_a_stranger_may_not(string client)
    {
        await using WebApplication port = await StartOwnPortAsync(hasManager: false);

        Assert.Matches("^403 Permission denied: run bootstrap on the server's own machine", await BootstrapAsync(port, Stranger));
        Assert.Matches("^200 .*SecretID", await BootstrapAsync(port, client));
        Assert.Equal("400 ACL bootstrap already done", await BootstrapAsync(port, Stranger));
    }

    [Theory]
    [InlineData("Forwarded")]
    [InlineData("X-Forwarded-For")]
    [InlineData("X-Forwarded-Client-Cert")]
    [InlineData("x-forwarded-proto")]
    [InlineData("X-Real-IP")]
    [InlineData("via")]
    public async Task The_client_of_a_proxy_that_says_so_is_not_on_the_machine_of_the_server(string header)
    {
        await using WebApplication port = await StartOwnPortAsync(hasManager: false);

        Assert.Matches("^403 .*without a proxy", await BootstrapAsync(port, "127.0.0.1", Stranger, header));
    }

    [Theory]
    [InlineData("X-Forwarded-For", "127.0.0.1")]
    [InlineData("X-Forwarded-Proto", "https")]
    public async Task A_request_stays_forwarded_when_middleware_has_consumed_its_header(string header, string value)
    {
        await using WebApplication port = OperatorWebHost.Create(_server, "0.0.0.0:4646", builder => Configure(builder, false));
        port.UseForwardedHeaders(new() { ForwardedHeaders = ForwardedHeaders.All });
        await port.StartAsync();

        Assert.Matches("^403 .*without a proxy", await BootstrapAsync(port, "127.0.0.1", value, header));
    }

    [Fact]
    public async Task If_the_settings_have_a_management_token_only_that_counts()
    {
        await using WebApplication port = await StartOwnPortAsync(hasManager: true);

        Assert.Matches("^403 .*settings have a management token", await BootstrapAsync(port, "127.0.0.1"));
        Assert.Matches("^200 .*SecretID", await BootstrapAsync(port, Stranger, Manager));
    }

    [Theory]
    [InlineData(false, "^403 .*on an application's port")]
    [InlineData(true, "^200 .*SecretID")]
    public async Task The_port_of_an_application_needs_a_management_token_even_on_loopback(bool hasManager, string withSecret)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        Configure(builder, hasManager);
        await using WebApplication app = builder.Build();
        app.MapOperatorApi(_server).AllowAnonymous();
        await app.StartAsync();

        Assert.StartsWith("403 ", await BootstrapAsync(app, "127.0.0.1"), StringComparison.Ordinal);
        Assert.Matches(withSecret, await BootstrapAsync(app, "127.0.0.1", Manager));
    }

    private static void Configure(WebApplicationBuilder builder, bool hasManager)
    {
        builder.WebHost.UseTestServer();
        builder.Services.Configure<OperatorApiOptions>(api =>
        {
            api.Access.Enabled = true;
            api.Access.AllowAnonymous = true;
            if (hasManager)
            {
                api.Access.Tokens.Add(new() { Secret = Manager, IsManagement = true });
            }
        });
    }

    private static async Task<string> BootstrapAsync(
        WebApplication web, string client, string value = "", string header = "X-Nomad-Token")
    {
        HttpContext done = await web.GetTestServer().SendAsync(context =>
        {
            context.Request.Method = "PUT";
            context.Request.Path = "/v1/acl/bootstrap";
            context.Request.Headers[header] = value;
            context.Connection.LocalIpAddress = IPAddress.Parse(Own);
            context.Connection.RemoteIpAddress = IPAddress.Parse(client);
        }).DefaultTimeout();
        using StreamReader body = new(done.Response.Body);
        return $"{done.Response.StatusCode} {await body.ReadToEndAsync()}";
    }

    private async Task<WebApplication> StartOwnPortAsync(bool hasManager)
    {
        WebApplication port = OperatorWebHost.Create(_server, "0.0.0.0:4646", builder => Configure(builder, hasManager));
        await port.StartAsync();
        return port;
    }
}
