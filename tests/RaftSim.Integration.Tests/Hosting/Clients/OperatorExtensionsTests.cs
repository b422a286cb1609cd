using Microsoft.Extensions.Time.Testing;
using RaftSim.Autopilot;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests autopilot and membership through the extension methods of a server.</summary>
public sealed class OperatorExtensionsTests
{
    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task Each_operation_works_through_a_follower(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: TestBed.KeepLeader, engine: engine);
        await cluster.StabilizeAsync();
        LocalServer[] followers = [.. cluster.Servers.Where(server => server != cluster.Leader)];
        LocalServer server = followers[0];

        await server.SetAutopilotAsync(new() { CleanupDeadServers = false }).DefaultTimeout();
        AutopilotConfigReply read = await server.GetAutopilotAsync().DefaultTimeout();
        Assert.Equal(AutopilotConfig.Default with { CleanupDeadServers = false }, read.Config);
        Assert.True(await server.TrySetAutopilotAsync(read.Config with { MinQuorum = 2 }, read.ModifyIndex).DefaultTimeout());
        Assert.False(await server.TrySetAutopilotAsync(new(), read.ModifyIndex).DefaultTimeout());
        Assert.Equal(3, (await server.GetHealthAsync().DefaultTimeout()).Voters.Count);

        RaftRequestException unknown =
            await Assert.ThrowsAsync<RaftRequestException>(() => server.RemovePeerAsync(new("nobody")));
        Assert.Contains("\"nobody\"", unknown.Message, StringComparison.Ordinal);

        await followers[1].KillAsync().DefaultTimeout();
        RaftRequestException dead = await Assert.ThrowsAsync<RaftRequestException>(() => followers[1].GetHealthAsync());
        Assert.Equal(RaftRequestError.Unavailable, dead.Error);

        await server.RemovePeerAsync(followers[1].Status.Id).DefaultTimeout();
        Assert.Equal(2, (await server.GetRaftConfigurationAsync().DefaultTimeout()).Servers.Count);
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task A_follower_transfers_the_leadership_and_leaves(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: TestBed.KeepLeader, engine: engine);
        await cluster.StabilizeAsync();
        LocalServer leader = cluster.Leader!;
        LocalServer[] followers = [.. cluster.Servers.Where(server => server != leader)];

        await Assert.ThrowsAsync<RaftRequestException>(() => followers[0].TransferLeadershipAsync(new ServerId("nobody")));
        TransferLeadershipReply transfer = await followers[0].TransferLeadershipAsync(followers[1].Status.Id).DefaultTimeout();
        Assert.Equal((leader.Status.Id, followers[1].Status.Id), (transfer.From, transfer.To));

        ServerId leaving = followers[0].Status.Id;
        await followers[0].LeaveAsync().DefaultTimeout();
        RaftConfigurationReply peers = await leader.GetRaftConfigurationAsync().DefaultTimeout();
        Assert.DoesNotContain(leaving, peers.Servers.Select(server => server.Id));
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task A_join_fails_unless_a_server_is_in_the_cluster(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(engine: engine);
        await cluster.StabilizeAsync();
        LocalServer server = cluster.Servers[0];

        JoinReply joined = await server.JoinAsync([cluster.Servers[1].Address]).DefaultTimeout();
        RaftRequestException refused =
            await Assert.ThrowsAsync<RaftRequestException>(() => server.JoinAsync([new("127.0.0.1:1")]).DefaultTimeout());

        Assert.Equal(1, joined.Joined);
        Assert.Contains("127.0.0.1:1", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task Reads_wait_for_a_server_that_has_not_started(string engine)
    {
        await using ServerHost server = TestBed.Single(configure: options => options.Engine = Engines.Of(engine));
        Task<AutopilotConfigReply> stale = server.GetAutopilotAsync(stale: true);
        Task<AutopilotState> health = server.GetHealthAsync();

        await server.StartAsync().DefaultTimeout();

        Assert.True((await stale.DefaultTimeout()).Config.CleanupDeadServers);
        Assert.Single((await health.DefaultTimeout()).Servers);
    }

    [Fact]
    public async Task A_read_waits_for_a_local_cluster_that_has_not_started()
    {
        await using LocalCluster cluster = new(new() { Servers = 1 });
        Task<AutopilotState> health = cluster.Servers[0].GetHealthAsync();

        await cluster.StartAsync().DefaultTimeout();

        Assert.Single((await health.DefaultTimeout()).Servers);
    }

    [Theory]
    [InlineData(ServerErrorKind.NoLeader, 2)]
    [InlineData(ServerErrorKind.OutcomeUnknown, 1)]
    [InlineData(ServerErrorKind.Refused, 1)]
    public async Task Only_a_request_without_a_leader_is_retried_and_not_forever(ServerErrorKind kind, int expected)
    {
        FakeTimeProvider time = new();
        ServerReply error = new ErrorReply(kind, "the reason");
        int attempts = 0;
        StubOperator server = new((_, _) =>
        {
            attempts++;
            return Task.FromResult(error);
        });

        Task<ServerReply> reply = OperatorExtensions.RetryAsync(server, new RemoveServerRequest("a", null), time, default);
        time.Advance(TimeSpan.FromSeconds(15));

        Assert.Equal((error, expected), (await reply.DefaultTimeout(), attempts));
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task A_wait_outlasts_an_election_but_not_its_server(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: TestBed.KeepDeadServers, engine: engine);
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        LocalServer follower = cluster.Servers.First(server => server != leader);
        ServerId dead = leader.Status.Id;
        Task<AutopilotState> failed = follower.WaitForHealthAsync(health => health.Find(dead) is { Health.Healthy: false });

        await leader.KillAsync().DefaultTimeout();

        Assert.Equal(0, (await failed.DefaultTimeout()).FailureTolerance);
        await Assert.ThrowsAsync<RaftRequestException>(() => leader.WaitForHealthAsync(_ => true).DefaultTimeout());
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task A_wait_sees_neither_a_silent_nor_a_removed_server_as_before(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: TestBed.KeepDeadServers, engine: engine);
        (_, LocalServer[] others) = await cluster.StabilizeAsync();
        (LocalServer server, LocalServer dead) = (others[0], others[1]);

        // Each condition holds before the fault, and again once a report shows it.
        await dead.KillAsync().DefaultTimeout();
        AutopilotState silent = await server.WaitForHealthAsync(
            health => health.Healthy || health.FindByName(dead.Name)!.Server.NodeStatus == NodeStatus.Failed).DefaultTimeout();
        await TestBed.RemoveAsync(server, new RemoveServerRequest(dead.Status.Id.Value, null));
        AutopilotState removed = await server.WaitForHealthAsync(_ => true).DefaultTimeout();

        Assert.False(silent.Healthy);
        Assert.Null(removed.FindByName(dead.Name));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task At_the_limit_an_old_report_decides_if_a_leader_still_serves_it(bool hasLeader)
    {
        FakeTimeProvider time = new();
        AutopilotHealthReply old = new(new() { Healthy = true }) { Ages = new(Duration.Seconds(500), []) };
        ServerReply reply = old;
        StubOperator server = new((_, _) => Task.FromResult(reply));
        Task<AutopilotState> wait = OperatorExtensions.WaitAsync(server, new(one => one.Healthy, "", limit: null), time, default);
        Assert.False(wait.IsCompleted);

        reply = hasLeader ? old : new ErrorReply(ServerErrorKind.NoLeader, "No cluster leader");
        time.Advance(TimeSpan.FromMinutes(2));

        Exception? timeout = await Record.ExceptionAsync(() => wait).DefaultTimeout();
        Assert.Matches(hasLeader ? "^passed$" : "Healthy True.*its age is 10m20s", timeout?.Message ?? "passed");
    }

    // By the system's clock, the report of a stopped clock would soon seem to have begun after the call.
    [Fact]
    public async Task A_wait_measures_ages_by_the_clock_of_its_server()
    {
        await using LocalCluster cluster = new(new() { Servers = 1, Time = new FakeTimeProvider() });
        await cluster.StartAsync().DefaultTimeout();
        await cluster.Servers[0].GetHealthAsync().DefaultTimeout();
        FakeTimeProvider time = new();
        DateTimeOffset limit = time.GetUtcNow().AddSeconds(2);
        HealthWait wait = new(_ => time.GetUtcNow() < limit, "", Duration.Seconds(2));

        Task timeout = OperatorExtensions.WaitAsync(cluster.Servers[0], wait, time, default);
        await Wait.UntilAsync(async () =>
        {
            await cluster.Servers[0].GetHealthAsync();
            time.Advance(HealthWait.Interval.ToTimeSpan());
            return timeout.IsCompleted;
        });

        await Assert.ThrowsAsync<TimeoutException>(() => timeout);
    }

    [Theory]
    [InlineData("replies", "autopilot explains: the problem")]
    [InlineData("throws", "no explanation")]
    [InlineData("hangs", "no explanation")]
    public async Task A_wait_times_out_with_or_without_an_explanation(string behaviour, string expected)
    {
        FakeTimeProvider time = new();
        TaskCompletionSource asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        StubOperator server = new(async (request, _) =>
        {
            if (request is GetAutopilotHealthRequest)
            {
                return new AutopilotHealthReply(new() { FailureTolerance = 4 });
            }

            asked.SetResult();
            return behaviour switch
            {
                "replies" => new AutopilotExplanationReply(new() { Problem = "the problem" }),
                "throws" => throw new IOException(),
                _ => await new TaskCompletionSource<ServerReply>().Task,
            };
        });

        Task wait = OperatorExtensions.WaitAsync(server, new(_ => false, "the condition", limit: null), time, default);
        time.Advance(TimeSpan.FromMinutes(2));
        await asked.Task.DefaultTimeout();
        time.Advance(TimeSpan.FromSeconds(2));

        Exception? timeout = await Record.ExceptionAsync(() => wait).DefaultTimeout();
        Assert.Matches($"(?s)the condition.*FailureTolerance 4.*{expected}", Assert.IsType<TimeoutException>(timeout).Message);
    }

    [Fact]
    public async Task Cancellation_ends_the_wait()
    {
        await using ServerHost server = TestBed.Single();
        using CancellationTokenSource cancellation = new();
        Task health = server.GetHealthAsync(cancellation.Token);
        Task wait = server.WaitForHealthAsync(_ => true, cancellationToken: cancellation.Token);

        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => health.DefaultTimeout());
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => wait.DefaultTimeout());
    }
}
