using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using RaftSim.Client;
using RaftSim.Integration.Tests.Cli;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests that the client waits through failures that are not the cluster's answer, and that its loops end.</summary>
public sealed class OutageTests
{
    private const string Done = ScriptedServer.Success;
    private const string Missing = "404 variable not found";
    private const string Stored = """200 {"Path":"a","ModifyIndex":3,"Items":{"k":"v"}}""";

    public static TheoryData<string> Outages =>
    [
        "404 404 page not found", "404 <html>variable not found</html>", """404 {"message":"no route"}""", "500 <html>", "500 ",
        "502 ", "429 slow down", """200 {"Path":"a","Modi""", "500 no servers", "500 No path to region",
        "500 rpc error: an unheard-of failure",
    ];

    // As a client's first response, these mean a wrong address or password.
    public static TheoryData<string> LaterOutages =>
        ["404 ", "200 <html>Back soon</html>", "200 ", "401 <html>", "403 <html>", "405 <html>", "409 <html>", "302 "];

    [Theory]
    [MemberData(nameof(Outages))]
    public async Task A_first_read_waits(string failure)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(failure, Stored);
        using ClusterClient client = ClientOf(server);

        Assert.Equal(3UL, (await client.GetVariableAsync("a"))?.ModifyIndex);
    }

    [Theory]
    [MemberData(nameof(Outages))]
    [MemberData(nameof(LaterOutages))]
    public async Task A_watch_waits_and_yields_nothing_meanwhile(string failure)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(Stored, failure, failure, Done);
        using ClusterClient client = ClientOf(server);

        Variable?[] seen = await client.WatchVariableAsync("a").Take(2).ToArrayAsync().AsTask().DefaultTimeout();

        Assert.Equal([3UL, 7UL], seen.Select(static variable => variable?.ModifyIndex));
    }

    // The failure meets the blocking query, the read after it, the acquisition, and the read before its retry.
    [Theory]
    [MemberData(nameof(Outages))]
    [MemberData(nameof(LaterOutages))]
    [Slow]
    public async Task A_lock_waits_and_keeps_the_items(string failure)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(
            Stored, "409 {}", failure, failure, Stored, failure, failure, Stored, Done, Done, Done);
        using ClusterClient client = new(server.Url);

        await using VariableLock held = await client.LockAsync("a", new() { Ttl = TimeSpan.FromHours(1) }).DefaultTimeout();

        string[] acquisitions = [.. server.Requests.Where(static one => one.Contains("lock-acquire", StringComparison.Ordinal))];
        Assert.Equal([true, true, true], acquisitions.Select(static one => one.Contains("\"k\"", StringComparison.Ordinal)));
    }

    // A proxy can send any page in place of its 504.
    [Theory]
    [InlineData("404 404 page not found")]
    [InlineData("404 ")]
    [InlineData("405 <html>")]
    [InlineData("500 <html>")]
    [InlineData("200 <html>")]
    [InlineData("500 rpc error: an unheard-of failure")]
    public async Task A_write_without_an_index_is_not_sent_again(string failure)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(Missing, failure, "204 ");
        using ClusterClient client = ClientOf(server);
        await client.GetVariableAsync("a");

        ClusterException error = await Assert.ThrowsAsync<ClusterException>(() => client.DeleteVariableAsync("a"));

        Assert.Equal((ClusterErrorKind.OutcomeUnknown, 2), (error.Kind, server.Requests.Length));
    }

    [Theory]
    [InlineData("403 Permission denied", ClusterErrorKind.Denied)]
    [InlineData("413 <html>", ClusterErrorKind.Refused)]
    [InlineData("500 rpc error: RPC Error:: 400,invalid TTL", ClusterErrorKind.Refused)]
    public async Task A_rejection_ends_the_wait_for_a_lock(string rejection, ClusterErrorKind kind)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(Missing, rejection);
        using ClusterClient client = ClientOf(server);

        Assert.Equal(kind, (await Assert.ThrowsAsync<ClusterException>(() => client.LockAsync("a").DefaultTimeout())).Kind);
    }

    [Theory]
    [InlineData("b", "b")]
    [InlineData("b", "c", "b")]
    public async Task A_list_whose_pages_repeat_fails(params string[] tokens)
    {
        ConcurrentQueue<string> left = new(tokens);
        await using WebApplication server = await TestWeb.ServeAsync(context =>
        {
            context.Response.Headers["X-Nomad-NextToken"] = left.TryDequeue(out string? token) ? token : null;
            return context.Response.WriteAsync("[]", context.RequestAborted);
        });
        using ClusterClient client = new(server.Urls.Single());

        ClusterException error =
            await Assert.ThrowsAsync<ClusterException>(() => client.ListVariablesAsync().CountAsync().AsTask());

        Assert.Contains("repeats the pages", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_page_of_all_namespaces_that_leads_back_fails()
    {
        await using WebApplication server = await TestWeb.ServeAsync(static context =>
        {
            context.Response.Headers["X-Nomad-NextToken"] = "team-a.x";
            return context.Response.WriteAsync("[]", context.RequestAborted);
        });

        string line = await InProcess.FailAsync(
            ".", new Dictionary<string, string> { ["NOMAD_ADDR"] = server.Urls.Single(), ["NOMAD_NAMESPACE"] = "*" },
            "var", "list", "-per-page", "9", "-page-token", "team.x");

        Assert.Contains("repeats the pages", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task All_namespaces_are_listed_without_pages()
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync($"200 [{Stored[4..]}]");
        using ClusterClient client = new(new ClusterClientOptions { Address = server.Url, Namespace = "*" });

        Assert.Equal(1, await client.ListVariablesAsync().CountAsync());
        Assert.Contains("per_page=0&", Assert.Single(server.Requests), StringComparison.Ordinal);
    }

    // With two addresses, the first retry needs no pause.
    private static ClusterClient ClientOf(ScriptedServer server) => new(server.Url, server.Url);
}
