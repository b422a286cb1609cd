using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Client;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the commands against servers that respond late or never. Only those servers advance the clock.</summary>
public sealed class SlowClusterTests
{
    private const string Hint = "; to wait longer, use -timeout";
    private const string KnownLeader = "GET /v1/status/leader?stale ";
    private const string Leader = "200 \"127.0.0.1:4647\"";
    private const string NoLeader = "200 \"\"";

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Status_waits_for_a_slow_server_and_says_so_only_on_standard_error()
    {
        await using ScriptedServer slow =
            await ScriptedServer.StartAsync(request => request is KnownLeader ? After(59, NoLeader) : "403 Permission denied");

        (string json, string error) = await RunAsync(3, "status -json", slow);

        Assert.Equal("no-leader", (string?)JsonNode.Parse(json)!["Verdict"]);
        Assert.Equal($"Waiting for {slow.Url} to respond (-timeout is 1m0s)\n", error);
    }

    [Theory]
    [InlineData("status", 60)]
    [InlineData("status -json -timeout=5m", 300)]
    [InlineData("operator rolling-restart echo$1;", 120)]
    [InlineData("operator rolling-restart -dry-run -timeout=10s echo$1;", 10)]
    public async Task A_silent_server_costs_one_timeout_which_the_error_names(string command, int seconds)
    {
        await using ScriptedServer silent = await ScriptedServer.StartAsync(_ => After(seconds, null));

        (_, string error) = await RunAsync(1, command, silent);

        Assert.StartsWith($"Waiting for {silent.Url} to respond (-timeout is ", error, StringComparison.Ordinal);
        Assert.Contains($"{silent.Url} did not respond within {seconds} seconds{Hint}", error, StringComparison.Ordinal);
        Assert.Single(silent.Requests);
    }

    [Theory]
    [InlineData("status", true)]
    [InlineData("operator rolling-restart -timeout=1m echo$1;", true)]
    [InlineData("operator raft list-peers", false)]
    [InlineData("operator autopilot set-config -min-quorum=3", false)]
    [InlineData("operator safe-to-stop s1", false)]
    [InlineData("operator snapshot restore unread.snap", false)]
    public async Task Several_silent_servers_share_one_timeout(string command, bool hasOption)
    {
        await using ScriptedServer first = await ScriptedServer.StartAsync(_ => After(4, null));
        await using ScriptedServer second = await ScriptedServer.StartAsync(_ => After(56, null));

        (_, string error) = await RunAsync(1, command, first, second);

        Assert.Contains($"{first.Url} did not respond within 60 seconds", error, StringComparison.Ordinal);
        Assert.Equal(hasOption, error.Contains(Hint, StringComparison.Ordinal));
        Assert.Equal([KnownLeader, KnownLeader], [.. first.Requests, .. second.Requests]);
    }

    [Theory]
    [InlineData("status", 3, true)]
    [InlineData("status", 3, false)]
    [InlineData("operator raft list-peers", 1, true)]
    [InlineData("operator raft list-peers", 1, false)]
    [InlineData("operator safe-to-stop s1", 1, true)]
    public async Task A_silent_server_does_not_keep_another_from_reporting(string command, int exit, bool isSilentFirst)
    {
        await using ScriptedServer silent = await ScriptedServer.StartAsync(_ => After(4, null));
        await using ScriptedServer other =
            await ScriptedServer.StartAsync(static request => request is KnownLeader ? NoLeader : "500 No cluster leader");

        (string output, string error) = await RunAsync(exit, command, isSilentFirst ? [silent, other] : [other, silent]);

        Assert.Matches("No (cluster )?leader", output + error);
        Assert.Equal([KnownLeader], silent.Requests);
    }

    [Theory]
    [InlineData("operator autopilot state")]
    [InlineData("operator safe-to-stop s1")]
    public async Task With_several_addresses_a_slow_server_has_as_long_as_with_one(string command)
    {
        await using ScriptedServer slow = await ScriptedServer.StartAsync(
            request => request is KnownLeader ? Leader : After(59, "400 a late response"));
        await using ScriptedServer other = await ScriptedServer.StartAsync(static _ => "400 another response");

        (_, string error) = await RunAsync(1, command, slow, other);

        Assert.Contains("a late response", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_slow_server_is_chosen_although_a_later_one_was_asked()
    {
        TaskCompletionSource asked = new();
        await using ScriptedServer silent = await ScriptedServer.StartAsync(_ =>
        {
            _time.Advance(TimeSpan.FromSeconds(50));
            asked.SetResult();
            return null;
        });
        await using WebApplication slow = await TestWeb.ServeAsync(async context =>
        {
            _time.Advance(TimeSpan.FromSeconds(4));
            await asked.Task;
            await context.Response.WriteAsync(Leader[4..], context.RequestAborted);
        });
        using ServerPool servers = new(new() { Address = $"{slow.Urls.Single()},{silent.Url}", Time = _time });

        ApiResponse response = await servers.AskForLeaderAsync(TimeSpan.FromMinutes(1), CancellationToken.None).DefaultTimeout();

        Assert.Equal((200, slow.Urls.Single()), (response.Status, servers.Current.Address.Url));
    }

    // The eight requests are concurrent, so the last one to arrive advances the clock.
    [Fact]
    public async Task A_server_that_falls_silent_is_not_reported_as_a_cluster_without_a_leader()
    {
        int requests = 0;
        await using ScriptedServer server = await ScriptedServer.StartAsync(
            request => request is KnownLeader ? Leader : After(Interlocked.Increment(ref requests) == 8 ? 60 : 0, null));

        (string output, string error) = await RunAsync(1, "status", server);

        Assert.Empty(output);
        Assert.Contains($"did not respond within 60 seconds{Hint}", error, StringComparison.Ordinal);
    }

    private string? After(int seconds, string? reply)
    {
        _time.Advance(TimeSpan.FromSeconds(seconds));
        return reply;
    }

    private Task<(string Out, string Error)> RunAsync(int exit, string command, params ScriptedServer[] servers)
    {
        Dictionary<string, string> environment =
            new(StringComparer.Ordinal) { ["NOMAD_ADDR"] = string.Join(',', servers.Select(static server => server.Url)) };
        return InProcess.EndAsync(
            exit, ".", terminal => terminal with { Time = _time, Environment = environment }, command.Split(' '));
    }
}
