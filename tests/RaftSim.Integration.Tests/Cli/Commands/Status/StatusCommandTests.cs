using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Cli;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim status</c> against servers. StatusScreenTests tests what it makes of their answers.</summary>
public sealed class StatusCommandTests
{
    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task The_verdict_follows_a_cluster(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            configure: options => options.InitialAutopilot = options.InitialAutopilot with { MinQuorum = 3 }, engine: engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        await using WebApplication api = await TestWeb.ServeAsync(others[0]);

        await WaitForStatusAsync(0, "3 of 3 healthy, 2 needed: failure tolerance 1", $"\nEngine     {engine}\n");
        (_, string json, _) = await InProcess.RunAsync(".", null, "status", "-json", "-address", api.Urls.Single());
        Assert.Equal(engine, (string?)JsonNode.Parse(json)!["Engine"]);

        await others[1].KillAsync();
        await WaitForStatusAsync(
            2,
            "Degraded: 1 of 3 servers not healthy (1 failed)",
            $"kept {others[1].Name}: removing it would leave 2 voters",
            $"raftsim server force-leave {others[1].Name} -address={api.Urls.Single()}\n");
        await leader.KillAsync();
        await WaitForStatusAsync(3, $"No leader: {others[0].Name} reaches 1 of 3 voters, and an election needs 2");

        Task WaitForStatusAsync(int exit, params string[] parts) => Wait.UntilAsync(
            () => InProcess.RunAsync(".", null, "status", "-address", api.Urls.Single()),
            run => run.Exit == exit && parts.All(part => run.Out.Contains(part, StringComparison.Ordinal)),
            $"exit code {exit} and: {string.Join(", ", parts)}");
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task A_rollback_gets_its_reason_and_a_remedy_that_works(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: options =>
        {
            options.InitialAutopilot = options.InitialAutopilot with { EnableCustomUpgrades = true, CleanupDeadServers = false };
            options.UpgradeVersion = options.Name is "s4" ? "1.9.0" : "2.0.0";
        }, engine: engine);
        await cluster.StabilizeAsync();
        await using WebApplication api = await TestWeb.ServeAsync(await cluster.AddServerAsync().DefaultTimeout());
        string address = $"-address={api.Urls.Single()}";

        await WaitForAsync(
            ["status"], "Upgrade    to 2.0.0: autopilot gives the older newcomers no vote", "Contact  Upgrade  CodeVersion\n",
            "No vote    s4: version 1.9.0 is older than 2.0.0",
            $"  raftsim operator autopilot set-config -disable-upgrade-migration=true\n           {address}\n");
        await WaitForAsync(
            ["status", "-json"], $"-disable-upgrade-migration=true {address}\"]", "\"Autopilot\":[\"nothing to do\"]",
            "\"UpgradeVersion\":\"1.9.0\",\"NonVoterReason\":\"version 1.9.0 is older than 2.0.0\"");
        await WaitForAsync(["operator", "autopilot", "explain"], "Note: servers older", "  no vote: version 1.9.0 is older");
        await WaitForAsync(["operator", "autopilot", "set-config", "-disable-upgrade-migration=true"]);
        await WaitForAsync(["status"], "Healthy: 4 servers, 4 voters");

        Task WaitForAsync(string[] command, params string[] parts) => Wait.UntilAsync(
            () => InProcess.RunAsync(".", null, [.. command, address]),
            run => run.Exit == 0 && parts.All(part => run.Out.Contains(part, StringComparison.Ordinal)),
            $"exit code 0 and: {string.Join(", ", parts)}");
    }

    [Fact]
    public async Task Without_a_leader_nothing_waits_for_one()
    {
        FakeOperator cluster = new() { Servers = 3, HasLeader = false };
        await using WebApplication api = await TestWeb.ServeAsync(cluster);
        (string json, string error) = await InProcess.EndAsync(
            3, ".", StopClock, "status", "-json", "-address", api.Urls.Single());
        Assert.Equal(("no-leader", ""), ((string?)JsonNode.Parse(json)!["Verdict"], error));
        Assert.Contains("\"Engine\":null", json, StringComparison.Ordinal);
        AssertEach(cluster.Requests, static request => Assert.True(request.IsStale || request is GetAgentRequest));
    }

    [Fact]
    public async Task A_missing_permission_is_named()
    {
        await using WebApplication api = await TestWeb.ServeAsync(
            new FakeOperator { Servers = 3 },
            static builder => builder.Services.Configure<OperatorApiOptions>(static options => options.Access.Enabled = true));
        (string text, string error) = await InProcess.EndAsync(
            1, ".", StopClock, "status", $"-address={api.Urls.Single()}");
        Assert.StartsWith(
            "Unknown: the token may not read the health of the servers\nLeader     127.0.0.1:4647\n",
            text, StringComparison.Ordinal);
        Assert.Contains("operator:read", text, StringComparison.Ordinal);
        Assert.Equal("Error reading the status: the token may not read the health of the servers\n", error);
    }

    [Fact]
    public async Task A_silent_server_is_reported()
    {
        using TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();
        (string json, string error) = await InProcess.EndAsync(
            1, ".", null, "status", "-json", "-timeout=100ms", $"-address=http://{silent.LocalEndpoint}");
        Assert.Contains("did not respond within", error, StringComparison.Ordinal);
        JsonNode status = JsonNode.Parse(json)!;

        // On a busy machine, the command first says that it is waiting.
        string lastLine = error.TrimEnd().Split('\n')[^1];
        Assert.Equal(("unknown", lastLine), ((string?)status["Verdict"], (string?)status["Summary"]));
    }

    [Theory]
    [InlineData("0s")]
    [InlineData("5")]
    [InlineData("25h")]
    public async Task An_invalid_timeout_is_refused(string value) => Assert.Equal(
        $"error: --timeout \"{value}\": must be a positive duration such as 90s or 5m, at most 24h",
        await InProcess.FailAsync(".", null, "status", "-timeout", value, "-address=http://127.0.0.1:1"));

    // On a busy machine, the command would otherwise say that it is waiting.
    private static Terminal StopClock(Terminal terminal) => terminal with { Time = new FakeTimeProvider() };
}
