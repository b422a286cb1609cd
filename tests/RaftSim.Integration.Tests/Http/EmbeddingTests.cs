using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests the API inside a program with its own endpoints and conventions.</summary>
public sealed class EmbeddingTests
{
    [Fact]
    public async Task Own_endpoints_stay_as_they_are()
    {
        await using WebApplication app = await StartAsync(new FakeOperator(), app =>
        {
            app.MapOperatorApi().AllowAnonymous();
            app.MapGet("/", () => "my own page");
            app.MapGet("/v1/operator/raft/mine", () => "mine");
            app.MapGet("/{a}/{b}/{c}/{d}", (string d) => d);
        });
        using HttpClient client = app.GetTestClient();
        client.DefaultRequestHeaders.Add("Accept-Encoding", "gzip");

        using HttpResponseMessage root = await client.GetAsync("/");
        Assert.Equal("my own page", await root.Content.ReadAsStringAsync());
        Assert.Empty(root.Headers.Vary);
        Assert.Empty(root.Content.Headers.ContentEncoding);

        using HttpResponseMessage wrong = await client.PostAsync("/", null);
        Assert.Equal(405, (int)wrong.StatusCode);
        Assert.Equal(["GET"], wrong.Content.Headers.Allow);

        using HttpResponseMessage unknown = await client.GetAsync("/ui/");
        Assert.Equal(404, (int)unknown.StatusCode);
        Assert.Empty(unknown.Headers.Vary);

        // The program can use paths that differ from the API's only in upper and lower case, and can map API paths itself.
        Assert.Equal("Health", await client.GetStringAsync("/v1/operator/autopilot/Health"));
        Assert.Equal("mine", await client.GetStringAsync("/v1/operator/raft/mine"));
    }

    [Fact]
    public async Task Our_paths_follow_Nomad_inside_another_program()
    {
        FakeOperator cluster = new();
        await using WebApplication app = await StartAsync(cluster, app =>
        {
            app.UseStatusCodePages();
            app.UseResponseCompression();
            app.Use((context, next) =>
            {
                context.Response.Headers.Vary = "Origin";
                return next(context);
            });
            app.MapOperatorApi().AllowAnonymous();
        });
        using HttpClient client = app.GetTestClient();
        using HttpResponseMessage wrong = await client.PostAsync("/v1/operator/raft/configuration", null);
        Assert.Equal((405, ""), ((int)wrong.StatusCode, await wrong.Content.ReadAsStringAsync()));
        Assert.Empty(wrong.Content.Headers.Allow);
        Assert.Equal("Origin, Accept-Encoding", string.Join(", ", wrong.Headers.Vary));

        client.DefaultRequestHeaders.Add("Accept-Encoding", "gzip");
        using HttpResponseMessage health = await client.GetAsync("/v1/operator/autopilot/health");
        Assert.Equal(200, (int)health.StatusCode);
        Assert.Equal(["gzip"], health.Content.Headers.ContentEncoding);
        Assert.Equal("Origin, Accept-Encoding", string.Join(", ", health.Headers.Vary));
        Assert.Single(cluster.Requests);
    }

    [Fact]
    public async Task Api_can_be_put_below_a_prefix()
    {
        await using WebApplication app = await StartAsync(
            new FakeOperator(), app => app.MapGroup("/nomad").MapOperatorApi().AllowAnonymous());
        using HttpClient client = app.GetTestClient();
        using HttpResponseMessage config = await client.GetAsync("/nomad/operator/autopilot/configuration");
        Assert.Equal(200, (int)config.StatusCode);
        using HttpResponseMessage unknown = await client.GetAsync("/nomad/v1/operator/raft/nope");
        Assert.Equal("Invalid method", await unknown.Content.ReadAsStringAsync());
        using HttpResponseMessage bare = await client.GetAsync("/v1/operator/raft/nope");
        Assert.Equal((404, ""), ((int)bare.StatusCode, await bare.Content.ReadAsStringAsync()));
    }

    [Theory]
    [InlineData("/nomad", "../v1/")]
    [InlineData("/other", "")]
    [InlineData("", "")]
    public async Task Page_offers_the_variables_of_its_group(string group, string root)
    {
        await using WebApplication app = await StartAsync(new FakeOperator(), app =>
        {
            app.MapGroup("/nomad").MapOperatorPage().AllowAnonymous();
            app.MapGroup(group).MapVariables().AllowAnonymous();
        });
        using HttpClient client = app.GetTestClient();
        Assert.Contains($"\"Variables\":\"{root}\"", await client.GetStringAsync("/nomad/ui/state"), StringComparison.Ordinal);
    }

    // The live page exists only if the program maps it. It can be below a prefix, which its links then include.
    [Fact]
    public async Task Page_can_be_put_below_a_prefix()
    {
        await using WebApplication app = await StartAsync(
            new FakeOperator(), app => app.MapGroup("/nomad").MapOperatorPage().AllowAnonymous());
        using HttpClient client = app.GetTestClient();
        using HttpResponseMessage lead = await client.GetAsync("/nomad/ui");
        Assert.Equal("ui/", lead.Headers.Location?.ToString());
        Assert.Contains("main.js", await client.GetStringAsync("/nomad/ui/"), StringComparison.Ordinal);
        Assert.StartsWith("{\"Access\":", await client.GetStringAsync("/nomad/ui/state"), StringComparison.Ordinal);
        using HttpResponseMessage bare = await client.GetAsync("/ui/");
        Assert.Equal(404, (int)bare.StatusCode);
    }

    [Fact]
    public async Task Api_can_be_bound_to_a_host_name()
    {
        await using WebApplication app = await StartAsync(new FakeOperator(), app =>
        {
            app.MapOperatorApi().AllowAnonymous().RequireHost("operator.example");
            app.MapGet("/free", () => "free");
        });
        using HttpClient client = app.GetTestClient();
        Assert.Equal("free", await client.GetStringAsync("/free"));
        foreach (string path in new[] { "/v1/operator/raft/nope", "/operator/autopilot/health" })
        {
            using HttpResponseMessage elsewhere = await client.GetAsync(path);
            Assert.Equal((404, ""), ((int)elsewhere.StatusCode, await elsewhere.Content.ReadAsStringAsync()));
            using HttpResponseMessage here = await client.GetAsync("http://operator.example" + path);
            Assert.NotEmpty(await here.Content.ReadAsByteArrayAsync());
        }
    }

    [Fact]
    public async Task Two_servers_can_be_served_by_one_program()
    {
        await using WebApplication app = await StartAsync(null, app =>
        {
            app.MapGroup("/one").MapOperatorApi(new FakeOperator { Servers = 1 }).AllowAnonymous();
            app.MapGroup("/three").MapOperatorApi(new FakeOperator { Servers = 3 }).AllowAnonymous();
        });
        using HttpClient client = app.GetTestClient();
        string one = await client.GetStringAsync("/one/operator/autopilot/health");
        Assert.StartsWith("{\"FailureTolerance\":0,", one, StringComparison.Ordinal);
        string three = await client.GetStringAsync("/three/operator/autopilot/health");
        Assert.StartsWith("{\"FailureTolerance\":1,", three, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Missing_server_is_reported_at_once()
    {
        InvalidOperationException fault = await Assert.ThrowsAsync<InvalidOperationException>(
            () => StartAsync(null, app => app.MapOperatorApi()));
        Assert.Contains("IOperator", fault.Message, StringComparison.Ordinal);
        fault = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(null, app => app.MapOperatorPage()));
        Assert.EndsWith("MapOperatorPage.", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_caller_that_disconnects_cancels_the_request()
    {
        HoldingOperator server = new();
        await using WebApplication app = await StartAsync(server, app => app.MapOperatorApi().AllowAnonymous());
        using HttpClient client = app.GetTestClient();
        using CancellationTokenSource gone = new();
        Task<HttpResponseMessage> request = client.GetAsync("/v1/operator/autopilot/health", gone.Token);
        HeldRequest held = await server.NextAsync();
        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => request);
        await Wait.UntilAsync(() => held.IsCancelled);
    }

    [Fact]
    public async Task Json_endpoints_of_the_program_keep_their_format()
    {
        await using WebApplication app = await StartAsync(new FakeOperator(), app =>
        {
            app.MapOperatorApi().AllowAnonymous();
            app.MapPost("/echo", (Dictionary<string, int> body) => body);
        });
        using HttpClient client = app.GetTestClient();
        using HttpResponseMessage echo = await client.PostAsJsonAsync("/echo", new { a = 1 });
        Assert.Equal("{\"a\":1}", await echo.Content.ReadAsStringAsync());
        Assert.Equal("application/json; charset=utf-8", echo.Content.Headers.ContentType?.ToString());
    }

    private static async Task<WebApplication> StartAsync(IOperator? server, Action<WebApplication> map)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseTestServer();
        builder.Services.AddResponseCompression();
        if (server is not null)
        {
            builder.Services.AddSingleton(server);
        }

        WebApplication app = builder.Build();
        map(app);
        await app.StartAsync();
        return app;
    }
}
