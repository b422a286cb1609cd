using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests commands that query a cluster.</summary>
public sealed class OperatorCommandTests
{
    private static readonly string[] Explain = ["operator", "autopilot", "explain"];

    [Fact]
    public async Task Explain_prints_servers_and_events()
    {
        FakeOperator cluster = new() { Servers = 2, Script = Unhealthy };
        await using WebApplication api = await TestWeb.ServeAsync(cluster);

        (string output, _) = await InProcess.EndAsync(0, ".", null, [.. Explain, "--address", api.Urls.Single()]);

        Assert.Equal(
            """
            Last health check: 2s ago.
            Next round of actions: in 7s.

            Server     State      Health     For    Why                               Next
            s1.global  leader     healthy    1m30s  alive, in contact and up to date  nothing to do
            c          non-voter  unhealthy  0s     it is marked as failed            kept c: [reason]

            1m30s ago  health   the cluster is healthy: failure tolerance 1
            4s ago     refusal  kept c: [reason]

            """,
            output);
    }

    [Fact]
    public async Task Explain_reports_that_there_is_no_state_yet()
    {
        FakeOperator cluster = new()
        {
            Script = _ => new AutopilotExplanationReply(new() { Time = new(0), Problem = "autopilot does not run" }),
        };
        await using WebApplication api = await TestWeb.ServeAsync(cluster);
        (string output, _) = await InProcess.EndAsync(0, ".", null, [.. Explain, "--address", api.Urls.Single()]);
        Assert.StartsWith("Last health check: none yet.\nProblem: autopilot does not run.\n", output, StringComparison.Ordinal);
        Assert.EndsWith("\nNo events.\n", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Explain_can_print_JSON()
    {
        await using WebApplication api = await TestWeb.ServeAsync(new FakeOperator());
        string expected = await TestWeb.RequireAsync("GET", api.Urls.Single() + "/v1/operator/autopilot/explain");
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { ["NOMAD_ADDR"] = api.Urls.Single() + "/" };
        (string output, _) = await InProcess.EndAsync(
            0, ".", terminal => terminal with { Environment = environment }, [.. Explain, "--json"]);
        Assert.Equal(expected + "\n", output);

        environment["NOMAD_ADDR"] = "http://127.0.0.1:1";
        (output, _) = await InProcess.EndAsync(
            0, ".", terminal => terminal with { Environment = environment },
            [.. Explain, "--json", "--address", api.Urls.Single()]);
        Assert.Equal(expected + "\n", output);
    }

    [Fact]
    public async Task A_server_that_refuses_is_reported_in_one_line()
    {
        await using WebApplication api = await TestWeb.ServeAsync(new FakeOperator { HasLeader = false });
        string address = api.Urls.Single();
        Assert.Equal(
            "error: Unexpected response code: 500 (No cluster leader)",
            await InProcess.FailAsync(".", null, [.. Explain, "--address", address]));
        Assert.Equal(
            "error: Unexpected response code: 404 ()",
            await InProcess.FailAsync(".", null, [.. Explain, "--address", address + "/x"]));
    }

    [Fact]
    public async Task An_address_without_a_server_is_reported_in_one_line()
    {
        string address = $"http://127.0.0.1:{ChildServer.FreePorts(1)[0]}";
        Assert.StartsWith(
            $"error: {address} cannot be reached: ",
            await InProcess.FailAsync(".", null, [.. Explain, "--address", address]),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("127.0.0.1:port")]
    [InlineData("ftp://127.0.0.1")]
    [InlineData("http://h?x=y")]
    [InlineData("s1")]
    public async Task An_invalid_address_is_reported_in_one_line(string address)
    {
        const string Rule = "must be a URL such as http://127.0.0.1:4646";
        Assert.Equal(
            $"error: --address \"{address}\": {Rule}",
            await InProcess.FailAsync(".", null, [.. Explain, "--address", address]));
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { ["NOMAD_ADDR"] = address };
        Assert.Equal($"error: NOMAD_ADDR \"{address}\": {Rule}", await InProcess.FailAsync(".", environment, Explain));
    }

    [Fact]
    [Vetted]
    public async Task A_follower_of_a_real_cluster_reports_why_a_dead_server_stays()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            hub: new LoopbackHub { EncodesMessages = true },
            configure: options => options.InitialAutopilot = options.InitialAutopilot with { MinQuorum = 3 });
        (_, LocalServer[] others) = await cluster.StabilizeAsync();
        await using WebApplication api = await TestWeb.ServeAsync(others[0]);
        await others[1].KillAsync().DefaultTimeout();
        string kept = $"kept {others[1].Name}.global: removing it would leave 2 voters, fewer than MinQuorum 3";

        // Only the leader reports this event, in the round after it has detected the failure.
        JsonNode explanation = await Wait.UntilAsync(
            ExplainAsync, body => body["Events"]!.AsArray().Any(one => (string?)one!["Text"] == kept));

        JsonNode dead = explanation["Servers"]!.AsArray().Single(one => (string?)one!["Name"] == $"{others[1].Name}.global")!;
        Assert.False((bool)dead["Healthy"]!);
        Assert.Equal(kept, (string?)dead["Outlook"]);

        async Task<JsonNode> ExplainAsync() =>
            JsonNode.Parse((await InProcess.EndAsync(0, ".", null, [.. Explain, "--json", "--address", api.Urls.Single()])).Out)!;
    }

    internal static AutopilotExplanationReply Unhealthy(ServerRequest request) => new(new()
    {
        Time = At(90_000),
        FirstStateTime = At(0),
        StateTime = At(87_001),
        NextRound = At(97_900),
        Servers =
        [
            new()
            {
                Id = new("a"), Name = "s1.global", State = RaftState.Leader, Health = new(true, At(0)),
                HealthReason = "alive, in contact and up to date", Outlook = "nothing to do",
            },
            new()
            {
                Id = new("c"), State = RaftState.NonVoter, Health = new(false, At(90_001)),
                HealthReason = "it is marked as failed", Outlook = "kept c: [reason]",
            },
        ],
        Events =
        [
            new(At(0), AutopilotEventKind.Health, default, "", "the cluster is healthy: failure tolerance 1"),
            new(At(85_500), AutopilotEventKind.Refusal, new("c"), "", "kept c: [reason]"),
        ],
    });

    private static WallTime At(long milliseconds) =>
        new WallTime(1_700_000_000_000_000_000) + Duration.Milliseconds(milliseconds);
}
