using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.TestHost;
using RaftSim.Http;
using RaftSim.Http.Access;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Paths that a program adds beside the operator API.</summary>
public sealed class CustomEndpointTests
{
    [Theory]
    [InlineData("/api/own/a/b", null, 202, "\"a/b\"")]
    [InlineData("/api/own/a", "http://other.example", 403, "origin")]
    [InlineData("/api/own/malformed", null, 400, "a line\\nof its own")]
    [InlineData("/api/own/denied", null, 403, "Permission denied")]
    [InlineData("/api/own/unauthorized", null, 500, nameof(InvalidOperationException))]
    public async Task A_handler_gets_the_guards_of_the_API(string path, string? origin, int status, string text)
    {
        FakeOperator server = new();
        await using WebApplication app = OperatorWebHost.Create(server, "127.0.0.1:0", builder =>
        {
            builder.WebHost.UseTestServer();
            ApiServer.StopClock(builder);
            ApiServer.AllowAnonymous(builder);
        });
        app.MapGroup("/api").MapApiPaths([("/own/", RespondAsync)], server);
        await app.StartAsync();
        using HttpClient client = app.GetTestClient();
        using HttpRequestMessage request = new(HttpMethod.Get, path);
        request.Headers.Add("Origin", origin is null ? [] : [origin]);

        using HttpResponseMessage reply = await client.SendAsync(request);

        Assert.Equal(status, (int)reply.StatusCode);
        Assert.Contains(text, await reply.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public void Each_token_has_its_own_id()
    {
        StoredToken token = new([1], "the same name", true, [], false, default, null);
        Stored<StoredToken>[] tokens = [new("accessor", token), new("", token), new("", token with { Hash = [2] })];

        string[] ids = [.. tokens.Select(static one => new ApiCaller(new(one, AclPermissions.All)).TokenId)];

        Assert.Equal("accessor", ids[0]);
        Assert.Distinct(ids);
    }

    [Fact]
    public async Task A_change_between_two_queries_of_a_read_wakes_it()
    {
        ulong applied = 0;
        StubOperator server = new((request, _) => request switch
        {
            QueryRequest => Task.FromResult<ServerReply>(new QueryReply(new(++applied), default)),
            WatchRequest { After.Value: 1 } => Task.FromResult<ServerReply>(new WatchReply(new(2), [new(new(2), [default])])),
            _ => Task.FromResult<ServerReply>(HostReplies.Unavailable("the change was missed")),
        });
        await using WebApplication app = OperatorWebHost.Create(server, "127.0.0.1:0", builder =>
        {
            builder.WebHost.UseTestServer();
            ApiServer.StopClock(builder);
            ApiServer.AllowAnonymous(builder);
        });
        app.MapApiPaths([("/own", call => call.ReadAsync(static _ => true, _ => ReadAsync(call), static _ => true))], server);
        await app.StartAsync();
        using HttpClient client = app.GetTestClient();

        Assert.Equal("3", await client.GetStringAsync("/own?index=1"));

        async Task<(IResult, LogIndex)> ReadAsync(ApiCall call)
        {
            await call.QueryAsync(default);
            ulong first = applied;
            await call.QueryAsync(default);
            return (call.Json(first), new(first));
        }
    }

    [Theory]
    [InlineData(false, "true")]
    [InlineData(true, "false")]
    public async Task A_handler_learns_whether_a_command_was_refused(bool isRefused, string isApplied)
    {
        ServerReply reply = isRefused ? CommandGate.Refusal("it is invalid") : new CommandReply(new(1), default);
        StubOperator server = new((_, _) => Task.FromResult(reply));
        await using WebApplication app = OperatorWebHost.Create(server, "127.0.0.1:0", builder =>
        {
            builder.WebHost.UseTestServer();
            ApiServer.StopClock(builder);
            ApiServer.AllowAnonymous(builder);
        });
        app.MapApiPaths([("/own", TryAsync)], server);
        await app.StartAsync();
        using HttpClient client = app.GetTestClient();

        Assert.Equal(isApplied, await client.GetStringAsync("/own"));

        static async Task<IResult> TryAsync(ApiCall call)
        {
            await call.AuthorizeAsync(static _ => true);
            return call.Json(await call.TryApplyAsync(default) is not null);
        }
    }

    private static async Task<IResult> RespondAsync(ApiCall call)
    {
        if (call.Name is "unauthorized")
        {
            await call.QueryAsync("all"u8.ToArray());
        }

        await call.AuthorizeAsync(_ => call.Name is not "denied");
        return call.Name is "malformed" ? throw new FormatException("a line\nof its own") : Results.Accepted(value: call.Name);
    }
}
