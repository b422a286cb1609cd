using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using RaftSim.Client;
using RaftSim.Integration.Tests.Cli;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests that the empty responses of a stopping Nomad client agent are not taken for the cluster's.</summary>
public sealed class StoppingAgentTests : IAsyncLifetime
{
    private const string Stored = """{"Path":"a","ModifyIndex":3,"Items":{"k":"v"}}""";

    private WebApplication _agent = null!;
    private string _knowsLeader = "false";

    private string Url => _agent.Urls.Single();

    public async Task InitializeAsync() => _agent = await TestWeb.ServeAsync(RespondAsync);

    public async Task DisposeAsync() => await _agent.DisposeAsync();

    [Fact]
    public async Task A_read_goes_to_the_next_address()
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync($"200 {Stored}", $"200 [{Stored}]", $"200 {Stored}");
        using ClusterClient reader = new(Url, server.Url), lister = new(Url, server.Url), loader = new(Url, server.Url);

        Assert.NotNull(await reader.GetVariableAsync("a"));
        Assert.Equal(1, await lister.ListVariablesAsync().CountAsync());
        using ConfigurationManager settings = new();
        settings.AddVariable(loader, "a", optional: true);
        Assert.Equal("v", settings["k"]);
    }

    [Fact]
    public async Task A_watch_reports_no_deletion()
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync($"200 {Stored}", "502 ", ScriptedServer.Success);
        using ClusterClient client = new(server.Url, Url);

        Variable?[] seen = await client.WatchVariableAsync("a").Take(2).ToArrayAsync().AsTask().DefaultTimeout();

        Assert.Equal([3UL, 7UL], seen.Select(static variable => variable?.ModifyIndex));
    }

    [Fact]
    public async Task A_deletion_is_sent_again_only_with_an_index()
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync("204 ");
        using ClusterClient plain = new(Url, server.Url), indexed = new(Url, server.Url);

        ClusterException error = await Assert.ThrowsAsync<ClusterException>(() => plain.DeleteVariableAsync("a"));
        await indexed.DeleteVariableAsync("a", 3);

        Assert.Equal(ClusterErrorKind.OutcomeUnknown, error.Kind);
        Assert.Equal(["DELETE /v1/var/a?cas=3 "], server.Requests);
    }

    [Theory]
    [InlineData("var purge a")]
    [InlineData("acl token list")]
    [InlineData("acl policy list")]
    public async Task A_command_fails_with_the_cause(string command) => Assert.Contains(
        "as a Nomad client agent does while it stops",
        await InProcess.FailAsync(".", new Dictionary<string, string> { ["NOMAD_ADDR"] = Url }, command.Split(' ')),
        StringComparison.Ordinal);

    // A server of 0.13.0 sends this list to a token with many rules, until the first variable is written.
    [Fact]
    public async Task An_empty_list_with_the_index_0_is_true_if_it_knows_the_leader()
    {
        _knowsLeader = "true";
        using ClusterClient client = new(Url);

        Assert.Equal(0, await client.ListVariablesAsync().CountAsync());
    }

    private Task RespondAsync(HttpContext context)
    {
        HttpResponse response = context.Response;
        response.Headers["X-Nomad-Index"] = "0";
        if (context.Request.Method is "DELETE")
        {
            response.StatusCode = 204;
            return Task.CompletedTask;
        }

        bool isList = context.Request.Path != "/v1/var/a";
        response.Headers["X-Nomad-KnownLeader"] = _knowsLeader;
        response.StatusCode = isList ? 200 : 404;
        return response.WriteAsync(isList ? "[]" : "variable not found", context.RequestAborted);
    }
}
