using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Client;
using RaftSim.Integration.Tests.Cli;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests the client against the replies of proxies, and of servers in trouble.</summary>
public sealed class ClientRetryTests
{
    private const string Done = ScriptedServer.Success;
    private const string Missing = "404 variable not found";
    private const string NoLeader = "500 No cluster leader";

    // The kind of an error says whether a write may have happened. Reading back equal items proves nothing: two clients that
    // increment a counter write the same value.
    [Theory]
    [InlineData(ClusterErrorKind.Unavailable, NoLeader, "429 slow down")]
    [InlineData(ClusterErrorKind.Conflict, "429 slow down", "409 {}")]
    [InlineData(ClusterErrorKind.Denied, NoLeader, "403 Permission denied")]
    [InlineData(ClusterErrorKind.OutcomeUnknown, "504 ", NoLeader)]
    [InlineData(ClusterErrorKind.OutcomeUnknown, "500 rpc error: EOF", """409 {"ModifyIndex":4,"Items":{"n":"2"}}""")]
    public async Task An_error_says_what_was_done(ClusterErrorKind kind, params string[] replies)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(replies);
        using ClusterClient client =
            new(new ClusterClientOptions { Address = $"{server.Url},{server.Url}", RetryTime = default });

        Task write = client.PutVariableAsync("a", new Dictionary<string, string> { ["n"] = "2" }, checkIndex: 3);

        Assert.Equal(kind, (await Assert.ThrowsAsync<ClusterException>(() => write)).Kind);
    }

    [Fact]
    public async Task A_renewal_is_repeated_after_any_other_error()
    {
        string[] errors = ["429 slow down", "500 <html>", "403 ", "404 no route", "409 variable doesn't hold a lock"];
        await using ScriptedServer server = await ScriptedServer.StartAsync([Missing, Done, Done, .. errors]);
        FakeTimeProvider time = new();
        using ClusterClient client =
            new(new ClusterClientOptions { Address = string.Join(',', errors.Select(_ => server.Url)), Time = time });
        await using VariableLock held = await client.LockAsync("a", new() { Ttl = TimeSpan.FromMinutes(100) });
        TaskCompletionSource lost = new();
        await using CancellationTokenRegistration listener = held.Lost.Register(lost.SetResult);

        time.Advance(TimeSpan.FromMinutes(20));

        await lost.Task.DefaultTimeout();
        Assert.Contains("is lost: Unexpected response code: 409", held.LossReason, StringComparison.Ordinal);
        Assert.False(held.IsHeld);
    }

    [Fact]
    public async Task A_standby_outlasts_an_outage()
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(
            Missing, "409 {}", NoLeader, "500 <html>", Missing, NoLeader, Missing, Done, Done, Done);
        using ClusterClient client = new(new ClusterClientOptions { Address = server.Url, RetryTime = default });

        await using VariableLock held = await client.LockAsync("a", new() { Ttl = TimeSpan.FromHours(1) });

        Assert.Equal(7UL, held.FencingNumber);
    }

    [Fact]
    public async Task Settings_arrive_after_an_outage_and_an_invalid_variable()
    {
        TaskCompletionSource seen = new();
        Queue<string> replies = new(
        [
            NoLeader, NoLeader, """200 {"Path":"a","ModifyIndex":1,"Items":{"k":"1","K":"2"}}""",
            """200 {"Path":"a","ModifyIndex":2,"Items":{"k":"3"}}""",
        ]);
        await using ScriptedServer server = await ScriptedServer.StartAsync(
            _ => replies.TryDequeue(out string? reply) || seen.TrySetResult() ? reply : null);
        using ClusterClient client = new(new ClusterClientOptions { Address = server.Url, RetryTime = default });
        using ConfigurationManager settings = new();

        Assert.Throws<ClusterException>(() => new ConfigurationBuilder().AddVariable(client, "a").Build());
        settings.AddVariable(client, "a", optional: true);

        await seen.Task.DefaultTimeout();
        Assert.Equal("3", settings["k"]);
    }

    [Theory]
    [InlineData("var get -item k a", 0, "v")]
    [InlineData("operator raft list-peers", 0, "n1")]
    [InlineData("operator raft transfer-leadership -peer-address n1:1", 0, "Transferred")]
    [InlineData("server leave", 1, "must name only the server that leaves")]
    public async Task Commands_take_a_list_of_addresses(string command, int exit, string expected)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(
            request => request.Contains("/status/leader", StringComparison.Ordinal)
                ? "200 \"n1:1\""
                : """200 {"Path":"a","ModifyIndex":1,"Items":{"k":"v"},"Servers":[{"Node":"n1"}],"To":{}}""");
        string list = $"http://me:pass,word@127.0.0.1:{ChildServer.FreePorts(1)[0]}, {server.Url}";

        (string output, string error) = await InProcess.EndAsync(exit, ".", null, [.. command.Split(' '), "-address", list]);

        Assert.Contains(expected, output + error, StringComparison.Ordinal);
        Assert.DoesNotContain("word", error, StringComparison.Ordinal);
    }
}
