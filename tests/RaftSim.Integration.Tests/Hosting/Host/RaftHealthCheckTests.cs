using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftSim.Autopilot;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests what load balancers and rolling updates learn about a server.</summary>
public sealed class RaftHealthCheckTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_that_serves_requests_is_healthy(string engine)
    {
        using IHost host = Program(options => options.Engine = Engines.Of(engine), timeout: Wait.Timeout);
        await TestBed.StartHostAsync(host);

        HealthReportEntry running = await CheckAsync(host);
        await host.StopAsync().DefaultTimeout();
        HealthReportEntry stopped = await CheckAsync(host);

        Assert.Equal((HealthStatus.Healthy, null), (running.Status, running.Description));
        Assert.Equal("Leader", running.Data["role"]);
        Assert.Equal((HealthStatus.Unhealthy, "the server is shutting down"), (stopped.Status, stopped.Description));
    }

    [Fact]
    public async Task A_server_without_a_leader_is_unhealthy()
    {
        using IHost host = Program(
            options => options.Peers.Add(new("s2", new("127.0.0.1:1"))), timeout: TimeSpan.FromMilliseconds(100));
        await TestBed.StartHostAsync(host);

        HealthReportEntry alone = await CheckAsync(host);

        Assert.Equal((HealthStatus.Unhealthy, "s1 received no response from a leader"), (alone.Status, alone.Description));
        await host.StopAsync().DefaultTimeout();
    }

    [Fact]
    public async Task A_server_that_lags_is_unhealthy_until_it_has_caught_up()
    {
        using Gate apply = new();
        await using ServerHost server =
            await TestBed.StartSingleAsync(new StubStateMachine { OnApply = (_, _) => apply.Pass() });
        Task<ServerReply> command = server.RequestAsync(new ProposeRequest(default));
        await apply.WhenReachedAsync();

        // The short limit may also expire before the check has reached the step that cannot finish.
        HealthCheckResult behind = await Wait.UntilAsync(
            () => CheckAsync(server, TimeSpan.FromMilliseconds(100)),
            static result => result.Description is not "s1 received no response from a leader");
        Task<HealthCheckResult> waiting = CheckAsync(server, Wait.Timeout);
        apply.Open();

        Assert.Equal(HealthStatus.Degraded, behind.Status);
        Assert.Matches("^s1 has applied the log up to [0-9]+, but [0-9]+ is committed$", behind.Description);
        Assert.Equal(HealthStatus.Healthy, (await waiting.DefaultTimeout()).Status);
        Assert.IsType<CommandReply>(await command.DefaultTimeout());
    }

    [Fact]
    public async Task The_default_timeout_grows_with_the_election_timeout()
    {
        using Gate apply = new();
        await using ServerHost server = await TestBed.StartSingleAsync(
            new StubStateMachine { OnApply = (_, _) => apply.Pass() },
            static options => options.ElectionTimeout = Duration.Seconds(3_600));
        _ = server.RequestAsync(new ProposeRequest(default));
        await apply.WhenReachedAsync();

        Task<HealthCheckResult> byDefault = CheckAsync(server, timeout: null);
        HealthCheckResult limited = await CheckAsync(server, TimeSpan.FromSeconds(1));
        apply.Open();

        Assert.Equal(HealthStatus.Degraded, limited.Status);
        Assert.Equal(HealthStatus.Healthy, (await byDefault.DefaultTimeout()).Status);
    }

    [Fact]
    public async Task A_server_is_not_ready_while_it_awaits_its_promotion()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            1, hub: new LoopbackHub { EncodesMessages = true }, configure: options =>
            {
                options.Meta[ServerTraits.NonVoterTag] = options.Name is "s3" ? "1" : "";
                options.AutopilotReconcileInterval = Duration.Seconds(3_600);
            });
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        LocalServer voter = await cluster.AddServerAsync(), replica = await cluster.AddServerAsync();

        await TestBed.HealthAsync(leader, state => state is { Healthy: true, Servers.Count: 3 });

        Assert.Equal(HealthStatus.Healthy, (await CheckAsync(replica.Host!, Wait.Timeout)).Status);
        Assert.StartsWith(
            "s2 has no vote yet: will", (await CheckAsync(voter.Host!, Wait.Timeout)).Description, StringComparison.Ordinal);
    }

    private static IHost Program(Action<RaftServerOptions> configure, TimeSpan timeout)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddRaftServer(options =>
        {
            options.Name = "s1";
            options.Ephemeral = true;
            TestBed.Configure(options);
            TestBed.Connect(options, new LoopbackHub());
            options.Peers.Add(new("s1", options.Address));
            configure(options);
        });
        builder.Services.AddHealthChecks().AddRaft(timeout: timeout);
        return builder.Build();
    }

    private static async Task<HealthReportEntry> CheckAsync(IHost host)
    {
        HealthCheckService checks = host.Services.GetRequiredService<HealthCheckService>();
        return (await checks.CheckHealthAsync().DefaultTimeout()).Entries["raft"];
    }

    private static Task<HealthCheckResult> CheckAsync(ServerHost server, TimeSpan? timeout) =>
        TestBed.CheckHealthAsync(server, timeout, HealthStatus.Degraded);
}
