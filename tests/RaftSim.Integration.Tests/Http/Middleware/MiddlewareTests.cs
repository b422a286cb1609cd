using System.Net;
using System.Text;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Http.Middleware;

/// <summary>Tests every kind of endpoint behind each middleware that ASP.NET Core ships, in each position.</summary>
public sealed class MiddlewareTests
{
    private const string Variable = "/v1/var/app";
    private const string Stranger = "the-guess-of-a-stranger";
    private const string ValuePrefix = "a-secret-value-";

    private static readonly string[] _reads =
    [
        Variable, "/v1/vars", "/v1/operator/snapshot", "/v1/operator/autopilot/configuration", "/v1/acl/token/self", "/ui/state",
        "/notes",
    ];

    private static readonly QueryRequest _query = new("""{"$type":"read","Path":"app"}"""u8.ToArray(), false);

    public static TheoryData<string, Position, Protection> Rows()
    {
        TheoryData<string, Position, Protection> rows = [];
        foreach (string middleware in MiddlewareCase.All.Keys)
        {
            foreach (Position position in Enum.GetValues<Position>())
            {
                // ASP.NET Core itself fails every request for an endpoint whose RequireAuthorization its middleware cannot see.
                bool isUnseen = (middleware, position)
                    is (MiddlewareCase.ShortCircuit, _) or (MiddlewareCase.PathBase, Position.AfterAuthorization);
                rows.Add(middleware, position, Protection.Tokens);
                rows.Add(middleware, position, Protection.FallbackPolicy);
                if (!isUnseen)
                {
                    rows.Add(middleware, position, Protection.RequireAuthorization);
                }
            }
        }

        return rows;
    }

    [Theory]
    [MemberData(nameof(Rows))]
    [Slow]
    public async Task The_API_is_closed_to_strangers_and_fresh_for_operators(
        string middleware, Position position, Protection protection)
    {
        await using ServerHost server = await TestBed.StartSingleAsync(new VariableStore());
        await using HostingApplication app =
            await HostingApplication.StartAsync(server, MiddlewareCase.All[middleware], position, protection);
        using HttpClient client = app.CreateClient(SecretAuthentication.OperatorSecret);
        using HttpClient stranger = app.CreateClient(Stranger);
        HttpStatusCode denied = protection is Protection.Tokens ? HttpStatusCode.Forbidden : HttpStatusCode.Unauthorized;
        Assert.Equal(HttpStatusCode.OK, await PutAsync(client, 1));

        foreach (string path in _reads)
        {
            await AssertOnlyOperatorsReadAsync(path, client, stranger, denied);
        }

        Assert.Equal(denied, await PutAsync(stranger, 0));
        Assert.Equal(denied, (await stranger.DeleteAsync(new Uri(Variable, UriKind.Relative))).StatusCode);
        Assert.IsType<ErrorReply>(await QueryOverGrpcAsync(app, Stranger));
        QueryReply overGrpc = Assert.IsType<QueryReply>(await QueryOverGrpcAsync(app, SecretAuthentication.OperatorSecret));
        Assert.Contains(ValuePrefix + 1, Encoding.UTF8.GetString(overGrpc.Result.Span), StringComparison.Ordinal);

        Assert.Equal(HttpStatusCode.OK, await PutAsync(client, 2));
        string index = await AssertValueAsync(GetAsync(client, Variable), 2);

        Task<HttpResponseMessage> blocked = GetAsync(client, $"{Variable}?index={index}");
        await app.NextRequestAsync<WatchRequest>();
        app.Timeouts.ElapseAll();
        Assert.Equal(HttpStatusCode.OK, await PutAsync(client, 3));
        await AssertValueAsync(blocked, 3);

        AssertEach(app.Log.Lines, static line =>
            Assert.DoesNotMatch($"{SecretAuthentication.OperatorSecret}|{Stranger}|{ValuePrefix}", line));
    }

    [Theory]
    [InlineData("output cache")]
    [InlineData("output cache of a group")]
    public async Task The_output_cache_does_not_make_equal_requests_wait_for_each_other(string middleware)
    {
        HoldingOperator server = new();
        await using HostingApplication app = await StartAsync(server, middleware);
        using HttpClient client = app.CreateClient(SecretAuthentication.OperatorSecret);

        Task<HttpResponseMessage>[] reads = [GetAsync(client, Variable), GetAsync(client, Variable)];

        HeldRequest[] held = [await server.NextAsync(), await server.NextAsync()];
        Array.ForEach(held, static request => request.Refuse("enough"));
        AssertEach(await Task.WhenAll(reads), static read => Assert.Equal(HttpStatusCode.InternalServerError, read.StatusCode));
    }

    [Theory]
    [InlineData("GET", Variable)]
    [InlineData("DELETE", Variable)]
    [InlineData("DELETE", "/v1/operator/raft/peer?address=s1:1")]
    [InlineData("GET", "/v1/operator/autopilot/health")]
    public async Task A_request_that_the_application_has_timed_out_is_no_success(string method, string path)
    {
        MiddlewareCase timeouts = new(static app => app.UseRequestTimeouts())
        {
            Add = static services => services.AddRequestTimeouts(),
            Convention = static endpoints => endpoints.WithRequestTimeout(TimeSpan.FromMilliseconds(1)),
        };
        await using HostingApplication app =
            await HostingApplication.StartAsync(new HoldingOperator(), timeouts, Position.AfterRouting, Protection.Tokens);
        using HttpClient client = app.CreateClient(SecretAuthentication.OperatorSecret);
        using HttpRequestMessage request = new(new(method), path);

        using HttpResponseMessage response = await client.SendAsync(request);

        Assert.Equal((HttpStatusCode.GatewayTimeout, "no-store"), (response.StatusCode, $"{response.Headers.CacheControl}"));
    }

    [Fact]
    public async Task A_custom_endpoint_that_ignores_the_timeout_of_the_application_is_no_success()
    {
        MiddlewareCase timeouts = new(static app =>
        {
            app.Use(ManualRequestTimeout.ApplyAsync);
            app.MapApiPaths([("/slow", ServeSlowlyAsync)]);
        });
        await using HostingApplication app =
            await HostingApplication.StartAsync(new HoldingOperator(), timeouts, Position.AfterRouting, Protection.Tokens);
        using HttpClient client = app.CreateClient(SecretAuthentication.OperatorSecret);

        using HttpResponseMessage response = await GetAsync(client, "/slow");

        Assert.Equal((HttpStatusCode.GatewayTimeout, "no-store"), (response.StatusCode, $"{response.Headers.CacheControl}"));

        static Task<IResult> ServeSlowlyAsync(ApiCall call)
        {
            call.Context.RequestServices.GetRequiredService<ManualRequestTimeout.Running>().ElapseAll();
            return Task.FromResult(Results.Ok("a late result"));
        }
    }

    [Fact]
    public async Task The_timeout_of_the_application_spares_a_gRPC_call_whose_token_is_being_looked_up()
    {
        HoldingOperator server = new();
        await using HostingApplication app = await StartAsync(server, "request timeouts");
        _ = QueryOverGrpcAsync(app, Stranger);
        HeldRequest lookup = await server.NextAsync();
        HttpContext call = Assert.Single(app.Timeouts.Requests);

        app.Timeouts.ElapseAll();

        Assert.False(call.RequestAborted.IsCancellationRequested);
        lookup.Refuse("enough");
    }

    [Fact]
    public async Task A_gRPC_call_that_has_timed_out_before_its_endpoint_is_rejected()
    {
        MiddlewareCase timeouts = new(static app => app.Use(ManualRequestTimeout.ApplyAsync).Use(static (context, next) =>
        {
            context.RequestServices.GetRequiredService<ManualRequestTimeout.Running>().ElapseAll();
            return next(context);
        }));
        await using HostingApplication app =
            await HostingApplication.StartAsync(new HoldingOperator(), timeouts, Position.AfterRouting, Protection.Tokens);

        ErrorReply error = Assert.IsType<ErrorReply>(await QueryOverGrpcAsync(app, SecretAuthentication.OperatorSecret));

        Assert.Equal((ServerErrorKind.NoLeader, "the call exceeded the application's request timeout"), (error.Kind, error.Text));
    }

    [Fact]
    public async Task The_timeout_of_the_application_spares_a_backup_and_a_gRPC_call()
    {
        HoldingOperator server = new();
        await using HostingApplication app = await StartAsync(server, "request timeouts");
        using HttpClient client = app.CreateClient(SecretAuthentication.OperatorSecret);
        Task[] calls =
            [GetAsync(client, "/v1/operator/snapshot"), QueryOverGrpcAsync(app, SecretAuthentication.OperatorSecret)];
        HeldRequest[] held = [await server.NextAsync(), await server.NextAsync()];

        app.Timeouts.ElapseAll();

        AssertEach(held, static request => Assert.False(request.IsCancelled));
        Array.ForEach(held, static request => request.Refuse("enough"));
        await Task.WhenAll(calls);
    }

    [Fact]
    public async Task A_body_that_cannot_be_decompressed_is_a_bad_request()
    {
        await using HostingApplication app = await StartAsync(new HoldingOperator(), "decompression");
        using HttpClient client = app.CreateClient(SecretAuthentication.OperatorSecret);
        using ByteArrayContent body = new("{\"Items\":{}}"u8.ToArray()) { Headers = { ContentEncoding = { "gzip" } } };

        using HttpResponseMessage response = await client.PutAsync(new Uri(Variable, UriKind.Relative), body);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Contains("Content-Encoding", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private static Task<HostingApplication> StartAsync(IOperator server, string middleware) =>
        HostingApplication.StartAsync(server, MiddlewareCase.All[middleware], Position.AfterAuthorization, Protection.Tokens);

    // The operator reads first, so that a cache could keep the response.
    private static async Task AssertOnlyOperatorsReadAsync(
        string path, HttpClient client, HttpClient stranger, HttpStatusCode denied)
    {
        using HttpResponseMessage allowed = await GetAsync(client, path);
        using HttpResponseMessage refused = await GetAsync(stranger, path);

        Assert.Equal((path, HttpStatusCode.OK, denied), (path, allowed.StatusCode, refused.StatusCode));
        Assert.Equal((path, "no-store"), (path, $"{allowed.Headers.CacheControl}"));
        Assert.Matches("^(|Permission denied|an error page|Status Code: 401.*)$", await refused.Content.ReadAsStringAsync());
    }

    // Returns the index.
    private static async Task<string> AssertValueAsync(Task<HttpResponseMessage> read, int version)
    {
        using HttpResponseMessage response = await read;
        Assert.Contains(ValuePrefix + version, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        return Assert.Single(response.Headers.GetValues("X-Nomad-Index"));
    }

    private static Task<HttpResponseMessage> GetAsync(HttpClient client, string path) =>
        client.GetAsync(new Uri(path, UriKind.Relative));

    private static async Task<HttpStatusCode> PutAsync(HttpClient client, int version)
    {
        using StringContent body = new($$$"""{"Items":{"password":"{{{ValuePrefix}}}{{{version}}}"}}""");
        using HttpResponseMessage response = await client.PutAsync(new Uri(Variable, UriKind.Relative), body);
        return response.StatusCode;
    }

    private static async Task<ServerReply> QueryOverGrpcAsync(HostingApplication app, string secret)
    {
        using GrpcChannel channel = app.CreateChannel(secret);
        await using RemoteServer remote = new(channel);
        return await remote.RequestAsync(_query).DefaultTimeout();
    }
}
