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
    [ClassData(typeof(DefaultEngine))]
    [Slow]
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
    [Vetted]
    public async Task A_hook_checks_all_named_servers_and_a_refusal_reaches_it()
    {
        FakeOperator server = new() { Servers = 3 };
        AgentReply agent = (AgentReply)await server.RequestAsync(new GetAgentRequest());
        server.Script = request => request is GetAgentRequest { StopCheck: { IsHook: true, Stopping.Count: 2 } }
            ? agent with { StopVerdict = StopVerdict.NotYet("a reason") }
            : null;
        await using WebApplication port = await TestWeb.ServeAsync(server);
        await using ApiServer api = await ApiServer.StartAsync(server);

        string error = await RunAsync(port, 1, "-pre-stop s2 s3");

        Assert.EndsWith("Not safe to stop s2, s3: a reason\n", error, StringComparison.Ordinal);
        Assert.Equal(429, (await api.SendAsync("GET", "/v1/operator/safe-to-stop?server=s2,s3&reserve")).Status);
    }

    [Fact]
    [Slow]
    public async Task A_futile_wait_ends_early()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(1);
        await using WebApplication single = await TestWeb.ServeAsync((await cluster.StabilizeAsync()).Leader);

        string error = await RunAsync(single, 1, "-wait 1h s1");

        Assert.Contains("0 of 1 voters would be available", error, StringComparison.Ordinal);
    }

    // A letter is a response that takes 5 s, and the last one repeats: L is "No cluster leader", and O is another failure.
    [Theory]
    [InlineData("-pre-stop -wait 1h", "L", false, 60)]
    [InlineData("-pre-stop -wait 1h", "L", true, 60)]
    [InlineData("-pre-stop -wait 1h", "LLLLOL", false, 60)]
    [InlineData("-pre-stop -wait 1h", "O", false, 10)]
    [InlineData("-pre-stop -wait 1h", "LLLLO", false, 30)]
    [InlineData("-pre-stop -wait 20s", "L", false, 20)]
    [InlineData("-wait 70s", "L", false, 70)]
    [Slow]
    public async Task A_hook_waits_a_minute_only_for_a_leader(string options, string responses, bool asksAnother, int seconds)
    {
        SteppedClock clock = new();
        ErrorReply other = new(ServerErrorKind.NotReady, "not ready");
        int requests = 0;
        await using WebApplication second = await TestWeb.ServeAsync(new FakeOperator { Script = _ => other });
        await using WebApplication first = await TestWeb.ServeAsync(new FakeOperator
        {
            Script = _ =>
            {
                clock.Seconds += 5;
                bool isLeaderless = responses[Math.Min(requests++, responses.Length - 1)] is 'L';
                return isLeaderless ? new ErrorReply(ServerErrorKind.NoLeader, "No cluster leader") : other;
            },
        });
        string addresses = first.Urls.Single() + (asksAnother ? $",{second.Urls.Single()}" : "");

        await InProcess.EndAsync(
            1, ".", terminal => terminal with { Time = clock },
            ["operator", "safe-to-stop", "-address", addresses, .. options.Split(' '), "s2"]);

        Assert.Equal(seconds, clock.Seconds);
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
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

    // Only the test advances its timestamps. Its timers follow the real clock.
    private sealed class SteppedClock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
