using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using RaftSim.Client;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Documents;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Client;

/// <summary>
/// Tests each command and call against a proxy that passes on every request but one, for which it has its own response. The
/// server behind it responds with the examples of the API description.
/// </summary>
public sealed class ResponseFormTests : IDisposable
{
    private const string Id = "e349749b-3303-3ddf-959c-000000000001";
    private const string Autopilot = "/v1/operator/autopilot/";
    private const string Broken = "000 ";
    private const string Foreign = "did not respond like a RaftSim server";

    private static readonly string[] _foreign =
        ["200 <html>Sign in</html>", "200 ", "204 ", "200 {}", "200 [{}]", "200 1", "202 {}"];

    private static readonly string[] _inconclusive = ["502 ", "503 ", "504 ", Broken, "500 outcome unknown: s1 is not running"];
    private static readonly Dictionary<string, string> _items = new() { ["k"] = "v" };

    private static readonly JsonNode _paths = JsonNode.Parse(Golden.Read("src/RaftSim.Http/openapi.json"))!["paths"]!;

    private static readonly Dictionary<string, Func<ClusterClient, Task>> _calls = new()
    {
        ["GetHealth"] = static client => client.GetHealthAsync(),
        ["GetRaftConfiguration"] = static client => client.GetRaftConfigurationAsync(),
        ["RemovePeer"] = static client => client.RemovePeerAsync(Id),
        ["GetAutopilot"] = static client => client.GetAutopilotAsync(),
        ["SetAutopilot"] = static client => client.SetAutopilotAsync(new()),
        ["TrySetAutopilot"] = static client => client.TrySetAutopilotAsync(new()),
        ["GetVariable"] = static client => client.GetVariableAsync("a"),
        ["ListVariables"] = static client => client.ListVariablesAsync().CountAsync().AsTask(),
        ["WatchVariable"] = static client => client.WatchVariableAsync("a").FirstAsync().AsTask(),
        ["AddVariable"] = static client =>
            Task.Run(() => ((IDisposable)new ConfigurationBuilder().AddVariable(client, "a").Build()).Dispose()),
        ["PutVariable"] = static client => client.PutVariableAsync("a", _items),
        ["PutVariable with an index"] = static client => client.PutVariableAsync("a", _items, 3),
        ["DeleteVariable"] = static client => client.DeleteVariableAsync("a"),
        ["DeleteVariable with an index"] = static client => client.DeleteVariableAsync("a", 3),
    };

    private readonly TempDirectory _directory = new();

    // A call or a command, and the request that the proxy does not pass on.
    public static TheoryData<string, string> Reads => new()
    {
        { "GetHealth", $"GET {Autopilot}health" },
        { "GetRaftConfiguration", "GET /v1/operator/raft/configuration" },
        { "GetAutopilot", $"GET {Autopilot}configuration" },
        { "GetVariable", "GET /v1/var/a" },
        { "ListVariables", "GET /v1/vars" },
        { "WatchVariable", "GET /v1/var/a" },
        { "AddVariable", "GET /v1/var/a" },
        { "var get a", "GET /v1/var/a" },
        { "var list", "GET /v1/vars" },
        { "server members", "GET /v1/agent/members" },
        { "server members", "GET /v1/status/leader" },
        { "server members -json", "GET /v1/agent/members" },
        { "server force-leave s1", "GET /v1/agent/members" },
        { "operator raft list-peers", "GET /v1/operator/raft/configuration" },
        { "operator autopilot health", $"GET {Autopilot}health" },
        { "operator autopilot state", $"GET {Autopilot}state" },
        { "operator autopilot explain -json", $"GET {Autopilot}explain" },
        { "operator autopilot get-config", $"GET {Autopilot}configuration" },
        { "operator autopilot get-config -json", $"GET {Autopilot}configuration" },
        { "operator autopilot set-config -min-quorum 3", $"GET {Autopilot}configuration" },
        { "operator safe-to-stop s1", "GET /v1/operator/safe-to-stop" },
        { "acl token list", "GET /v1/acl/tokens" },
        { "acl token info a", "GET /v1/acl/token/a" },
        { "acl token self -token a", "GET /v1/acl/token/self" },
        { "acl policy list", "GET /v1/acl/policies" },
        { "acl policy info a", "GET /v1/acl/policy/a" },
        { "acl policy self", "GET /v1/acl/policy/self" },
    };

    public static TheoryData<string, string> CheckedWrites => new()
    {
        { "TrySetAutopilot", $"PUT {Autopilot}configuration" },
        { "PutVariable with an index", "PUT /v1/var/a" },
        { "DeleteVariable with an index", "DELETE /v1/var/a" },
        { "var put a k=v", "PUT /v1/var/a" },
        { "var purge -check-index 3 a", "DELETE /v1/var/a" },
    };

    public static TheoryData<string, string> WritesSentOnce => new()
    {
        { "RemovePeer", "DELETE /v1/operator/raft/peer" },
        { "SetAutopilot", $"PUT {Autopilot}configuration" },
        { "PutVariable", "PUT /v1/var/a" },
        { "DeleteVariable", "DELETE /v1/var/a" },
        { "var put -force a k=v", "PUT /v1/var/a" },
        { "var purge a", "DELETE /v1/var/a" },
        { "server join a:1", "PUT /v1/agent/join" },
        { "server force-leave s1", "PUT /v1/agent/force-leave" },
        { "server leave", "PUT /v1/agent/leave" },
        { "operator raft remove-peer s1", "DELETE /v1/operator/raft/peer" },
        { "operator raft transfer-leadership s1", "PUT /v1/operator/raft/transfer-leadership" },
        { "operator autopilot set-config -min-quorum 3", $"PUT {Autopilot}configuration" },
        { "operator snapshot restore file", "PUT /v1/operator/snapshot" },
        { "acl bootstrap", "PUT /v1/acl/bootstrap" },
        { "acl token create -type management", "PUT /v1/acl/token" },
        { "acl token update -name b a", "PUT /v1/acl/token/a" },
        { "acl token delete a", "DELETE /v1/acl/token/a" },
        { "acl policy apply a file", "PUT /v1/acl/policy/a" },
        { "acl policy delete a", "DELETE /v1/acl/policy/a" },
    };

    public void Dispose() => _directory.Dispose();

    [Theory]
    [MemberData(nameof(Reads))]
    [MemberData(nameof(CheckedWrites))]
    [MemberData(nameof(WritesSentOnce))]
    public async Task Only_the_response_of_the_endpoint_is_a_success(string action, string request)
    {
        Assert.Null((await RunAsync(action, request)).Error);

        foreach (string response in _foreign)
        {
            (string? error, _) = await RunAsync(action, request, response);

            Assert.Contains(Foreign, error, StringComparison.Ordinal);
            Assert.Equal(request[0] is not 'G', error!.Contains("outcome unknown", StringComparison.Ordinal));
        }
    }

    [Theory]
    [InlineData("status", "GET /v1/status/leader")]
    [InlineData("var watch a", "GET /v1/var/a")]
    [InlineData("operator snapshot save new", "GET /v1/operator/snapshot")]
    public async Task Other_commands_fail_for_a_foreign_response(string action, string request)
    {
        foreach (string response in _foreign)
        {
            Assert.Contains(Foreign, (await RunAsync(action, request, response)).Error, StringComparison.Ordinal);
        }

        Assert.Equal("file", Path.GetFileName(Assert.Single(Directory.GetFiles(_directory.Path))));
    }

    [Theory]
    [MemberData(nameof(WritesSentOnce))]
    public async Task A_write_whose_outcome_is_unknown_is_not_sent_again(string action, string request)
    {
        foreach (string response in _inconclusive)
        {
            (string? error, int sent) = await RunAsync(action, request, response);

            Assert.Contains("outcome unknown", error, StringComparison.Ordinal);
            Assert.EndsWith("; check the current state before you repeat the write", error, StringComparison.Ordinal);
            Assert.Equal(1, sent);
        }
    }

    [Theory]
    [MemberData(nameof(CheckedWrites))]
    public async Task A_write_with_an_index_is_sent_again(string action, string request) =>
        Assert.Equal((null, 2), await RunAsync(action, request, "504 "));

    [Theory]
    [InlineData("RemovePeer", "DELETE /v1/operator/raft/peer", "500 No cluster leader")]
    [InlineData("SetAutopilot", $"PUT {Autopilot}configuration", "429 slow down")]
    [InlineData("PutVariable", "PUT /v1/var/a", "503 too many large request bodies at the same time; try again")]
    [InlineData("DeleteVariable", "DELETE /v1/var/a", "500 s1 is not running")]
    [InlineData("var purge a", "DELETE /v1/var/a", "500 the server is shutting down")]
    public async Task A_write_that_was_not_executed_is_sent_again(string action, string request, string response) =>
        Assert.Equal((null, 2), await RunAsync(action, request, response));

    [Fact]
    public async Task A_write_passes_a_closed_port_and_the_next_one_avoids_a_failed_server()
    {
        await using ScriptedServer failing = await ScriptedServer.StartAsync(_ => "504 ");
        await using ScriptedServer working = await ScriptedServer.StartAsync(_ => "204 ");
        using ClusterClient client = new($"127.0.0.1:{ChildServer.FreePorts(1)[0]}", failing.Url, working.Url);

        ClusterException error = await Assert.ThrowsAsync<ClusterException>(() => client.DeleteVariableAsync("a"));
        await client.DeleteVariableAsync("b");

        Assert.Equal(ClusterErrorKind.OutcomeUnknown, error.Kind);
        Assert.Equal(["DELETE /v1/var/a ", "DELETE /v1/var/b "], [.. failing.Requests, .. working.Requests]);
    }

    private static string ExampleFor(HttpRequest request)
    {
        string path = request.Path.Value! switch
        {
            "/v1/var/a" => "/v1/var/{path}",
            "/v1/acl/token/a" => "/v1/acl/token/{accessor}",
            "/v1/acl/policy/a" => "/v1/acl/policy/{name}",
            "/v1/acl/policy/self" => "/v1/acl/policies",
            string other => other,
        };
        if (_paths[path] is not { } operations)
        {
            return "404 ";
        }

        // The example of a restore is in JSON. A client that asks for frames gets none if there is nothing to report.
        if (request.Headers.Accept.ToString().Contains(ArchiveFrames.MediaType, StringComparison.Ordinal))
        {
            return "200 ";
        }

        JsonNode operation = ApiOperation.Follow(operations)[request.Method.ToLowerInvariant()]!;
        (string status, JsonNode? success) = operation["responses"]!.AsObject().First();
        return $"{status} {ApiOperation.Follow(success)["content"]?["application/json"]?["example"]?.ToJsonString()}";
    }

    // Returns the error message, and how often the request was sent. Only its first copy gets the given response.
    private async Task<(string? Error, int Sent)> RunAsync(string action, string request, string? response = null)
    {
        int sent = 0;
        await using WebApplication proxy = await TestWeb.ServeAsync(async context =>
        {
            await context.Request.Body.CopyToAsync(Stream.Null, context.RequestAborted);
            bool isFirst = $"{context.Request.Method} {context.Request.Path}" == request && Interlocked.Increment(ref sent) == 1;
            string? own = isFirst ? response : null;
            if (own is Broken)
            {
                context.Abort();
                return;
            }

            string reply = own ?? ExampleFor(context.Request);
            context.Response.StatusCode = int.Parse(reply[..3], null);
            context.Response.Headers["X-Nomad-Index"] = own is null ? "7" : null;
            context.Response.Headers.Vary = own is null ? "Accept-Encoding" : null;
            await (reply.Length > 4 ? context.Response.WriteAsync(reply[4..], context.RequestAborted) : Task.CompletedTask);
        });
        return (await ErrorOfAsync(action, proxy.Urls.Single()), sent);
    }

    private async Task<string?> ErrorOfAsync(string action, string url)
    {
        if (_calls.TryGetValue(action, out Func<ClusterClient, Task>? call))
        {
            using ClusterClient client = new(url);
            return await Record.ExceptionAsync(() => call(client)) is { } e ? Assert.IsType<ClusterException>(e).Message : null;
        }

        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "file"), "content");
        await using InProcess run =
            InProcess.StartWith(_directory.Path, new Dictionary<string, string> { ["NOMAD_ADDR"] = url }, action.Split(' '));
        return await run.EndAsync() == 0 ? null : run.Error.Text.TrimEnd();
    }
}
