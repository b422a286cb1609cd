using Microsoft.AspNetCore.Builder;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim operator safe-to-stop</c> and its endpoint.</summary>
public sealed class SafeToStopCommandTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Servers_that_wait_for_a_migration_do_not_replace_voters(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: static options =>
        {
            options.Version = options.Name is "s4" or "s5" ? "2.0.0" : "1.0.0";
            options.FailureTimeout = Duration.Seconds(3_600);
        }, engine: engine);
        await cluster.StabilizeAsync();
        await cluster.AddServerAsync();
        LocalServer standby = await cluster.AddServerAsync();
        await cluster.StabilizeAsync(voters: 3);
        await using WebApplication api = await TestWeb.ServeAsync(standby);

        Assert.Equal(
            "Safe to stop s3, s4, s5: 2 of 3 voters would be available, and the quorum is 2\n",
            await RunAsync(api, 0, "-wait 80s s3 s4 s5"));
        await RequireRefusalAsync(api, "s2 s3", "s4.global is not a voter; s5.global is not a voter");

        // Autopilot does not notice this within the test.
        await cluster.Servers[2].KillAsync();
        await RequireRefusalAsync(api, "s2", "s3.global does not respond");
        await cluster.Servers[2].StartAsync();
        await RunAsync(api, 0, "-wait 80s s2");
    }

    [Theory]
    [InlineData(true, "s1 s9", "\"s9\": no such server; the servers are s1, s2, s3")]
    [InlineData(true, "-wait soon s1", "--wait \"soon\": must be a duration")]
    [InlineData(false, "s2", "Not safe to stop s2: No cluster leader")]
    public async Task A_failure_is_one_line(bool hasLeader, string arguments, string message)
    {
        await using WebApplication api = await TestWeb.ServeAsync(new FakeOperator { Servers = 3, HasLeader = hasLeader });

        string error = await RunAsync(api, 1, arguments);

        Assert.Contains(message, Assert.Single(error.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("&reserve", true)]
    [InlineData("&reserve=", true)]
    [InlineData("&reserve=true", true)]
    [InlineData("&reserve=1", true)]
    [InlineData("&reserve=false", false)]
    [InlineData("&reserve=False", false)]
    [InlineData("&reserve=0", false)]
    [InlineData("&reserve=no", false)]
    [InlineData("&reserve=yes", true)]
    public async Task A_check_reserves_only_if_the_parameter_is_true(string parameter, bool reserves)
    {
        FakeOperator server = new() { Servers = 3 };
        AgentReply agent = (AgentReply)await server.RequestAsync(new GetAgentRequest());
        server.Script = request => request is GetAgentRequest { StopCheck: not null }
            ? agent with { StopVerdict = new(StopVerdictKind.Safe, "a reason") }
            : null;
        await using ApiServer api = await ApiServer.StartAsync(server);

        Reply reply = await api.SendAsync("GET", "/v1/operator/safe-to-stop?server=s2" + parameter);

        Assert.Equal(200, reply.Status);
        Assert.Equal(reserves, server.Requests.Any(static request => request is GetAgentRequest { StopCheck.Reserves: true }));
    }

    [Fact]
    public async Task A_futile_wait_ends_early()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(1);
        await using WebApplication single = await TestWeb.ServeAsync((await cluster.StabilizeAsync()).Leader);
        await using WebApplication leaderless = await TestWeb.ServeAsync(new FakeOperator { Servers = 3, HasLeader = false });

        string[] errors =
            await Task.WhenAll(RunAsync(single, 1, "-wait 1h s1"), RunAsync(leaderless, 1, "-wait 1h -pre-stop s2"));

        Assert.Contains("0 of 1 voters would be available", errors[0], StringComparison.Ordinal);
        Assert.Contains("No cluster leader", errors[1], StringComparison.Ordinal);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_that_was_never_admitted_may_stop(string engine)
    {
        await using ServerHost server = TestBed.Single(configure: options =>
        {
            options.Name = "s4";
            options.Address = new("s4:1");
            options.Engine = Engines.Of(engine);
            options.RpcHoldTimeout = Duration.Milliseconds(100);
            options.Join.Add(new("s1:1"));
        });
        await server.StartAsync(CancellationToken.None);
        await using WebApplication api = await TestWeb.ServeAsync(server);

        Assert.Equal("Stopping s4 makes nothing worse: it has no vote, and knows no leader\n", await RunAsync(api, 0, "s4"));
        await RunAsync(api, 1, "s1");
    }

    // Every attempt must be refused, but the voters are counted only between elections.
    private static async Task RequireRefusalAsync(WebApplication api, string servers, string reason)
    {
        string refusal = await Wait.UntilAsync(
            () => RunAsync(api, 1, servers), static error => error.Contains("would be available", StringComparison.Ordinal));
        Assert.Contains(reason, refusal, StringComparison.Ordinal);
    }

    private static async Task<string> RunAsync(WebApplication api, int exit, string arguments)
    {
        (string output, string error) = await InProcess.EndAsync(
            exit, ".", null, ["operator", "safe-to-stop", "-address", api.Urls.Single(), .. arguments.Split(' ')]);
        return output + error;
    }
}
