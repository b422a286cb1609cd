using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Runtime;
using RaftSim.Server;
using static RaftSim.Integration.Tests.Hosting.Machines;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that only a server that the cluster has removed by itself returns by itself.</summary>
public sealed class RemovedServerTests
{
    private const string Degraded = "Degraded: 1 removed server still running";

    [Theory]
    [InlineData(Engines.Builtin, true, "s1")]
    [InlineData(Engines.Builtin, false, "s3")]
    [InlineData(Engines.DotNext, true, "s3")]
    [InlineData(Engines.DotNext, false, "s2")]
    public async Task A_removed_server_stays_out_until_an_operator_joins_it(string engine, bool leaves, string asked)
    {
        await using Machines servers = new(engine, Three, Three);
        await servers.FormAsync();
        await RemoveThirdAsync(servers, leaves);

        ServerHost removed = await servers.StartAsync("s3");
        LogIndex last = removed.Status.LastIndex;
        await TestBed.AddAsync(servers["s1"], 1);

        await RequireOutsideAsync(servers, "s3 at s3:1 has left the cluster or was removed", "stop it for good",
            "'raftsim server join s3:1'", "an empty data directory");
        Assert.Equal(last, removed.Status.LastIndex);

        await servers[asked].JoinAsync([new(asked is "s3" ? "s1:1" : "s3:1")]).DefaultTimeout();

        await servers.StabilizeAsync(Three);
        await servers.WaitForStatusAsync("s2", 0, "Healthy: 3 servers, 3 voters");
        Assert.Equal(4, await TestBed.SumAsync(removed));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_join_does_not_undo_the_next_removal_but_an_empty_directory_does(string engine)
    {
        await using Machines servers = new(engine, Three, Three);
        await servers.FormAsync();
        await RemoveThirdAsync(servers, leaves: true);
        ServerHost third = await servers.StartAsync("s3");
        await servers["s1"].JoinAsync([third.Address]).DefaultTimeout();
        await servers.StabilizeAsync(Three);

        await TestBed.RemoveAsync(servers["s1"], new(third.Status.Id.Value, null));

        await RequireOutsideAsync(servers);
        await servers.StopAsync("s3");
        await servers.WaitForStatusAsync("s1", 0, "Healthy: 2 servers");
        servers.Move("s3", "old");
        await servers.StartAsync("s3");
        await servers.StabilizeAsync(Three);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_pruned_server_returns_by_itself(string engine)
    {
        await using Machines servers = new(engine, ["s1"], ["s1"]) { PrunesServers = true };
        await servers.FormAsync();
        await servers.StopAsync("s3");
        await servers.StabilizeAsync("s1", "s2");

        await servers.StartAsync("s3");

        await servers.StabilizeAsync(Three);
        Assert.DoesNotContain(TestReport.Current.Events, static reported => reported.Event.Code.Reason == ReasonCode.Removed);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_that_has_not_noticed_its_removal_can_ask_to_join(string engine)
    {
        await using Machines servers = new(engine, Three, Three);
        ServerHost leader = await servers.FormAsync();
        ServerHost removed = servers[leader.Name is "s3" ? "s2" : "s3"];
        await TestBed.RemoveAsync(leader, new(removed.Status.Id.Value, null));

        await removed.JoinAsync([leader.Address]).DefaultTimeout();

        await servers.StabilizeAsync(Three);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_server_with_a_fixed_id_returns_with_its_volume_after_a_start_without_it(string engine)
    {
        await using Machines servers = new(engine, Three, Three) { HasFixedIds = true };
        await servers.FormAsync();

        foreach ((string away, string? back) in new[] { ("volume", null), ("mount-point", "volume") })
        {
            await servers.StopAsync("s3");
            servers.Move("s3", away);
            if (back is not null)
            {
                servers.Move(back, "s3");
            }

            ServerHost third = await servers.StartAsync("s3");
            await Wait.UntilAsync(() => servers["s1"].Status.Configuration.Members.Any(one => one.Disk == third.Status.Disk));
            await servers.StabilizeAsync(Three);
        }
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_server_that_a_recovery_has_removed_keeps_its_writes(string engine)
    {
        await using Machines servers = new(engine, Three, Three);
        await servers.FormAsync();
        await servers.StopAsync("s1");
        LogIndex lost = await TestBed.AddAsync(await new[] { servers["s2"], servers["s3"] }.StabilizeAsync(voters: 3), 10);
        await servers["s3"].WhenAppliedAsync(lost, default).DefaultTimeout();
        await servers.StopAsync("s2", "s3");
        await RecoverAsync(servers, "s1");
        servers.Move("s2", "old");

        ServerHost removed = await servers.StartAsync("s3");
        LogIndex last = removed.Status.LastIndex;
        await servers.StartAllAsync("s1", "s2");
        await TestBed.AddAsync(await servers.StabilizeAsync("s1", "s2"), 100);

        await RequireOutsideAsync(servers, "s3 at s3:1 was removed by a recovery", "save its writes", "an empty data directory");
        foreach ((string asked, string address) in new[] { ("s1", "s3:1"), ("s2", "s3:1"), ("s3", "s1:1"), ("s3", "s2:1") })
        {
            RaftRequestException refusal =
                await Assert.ThrowsAsync<RaftRequestException>(() => servers[asked].JoinAsync([new(address)]).DefaultTimeout());
            Assert.Contains("raftsim help replaced-writes", refusal.Message, StringComparison.Ordinal);
        }

        await RequireOutsideAsync(servers);
        Assert.Equal(last, removed.Status.LastIndex);
        await servers.StopAsync("s3");
        await RecoverAsync(servers, "s3");
        ServerHost alone = await servers.StartAsync("s3", static options => TestBed.Connect(options, new()));
        Assert.Equal(13, await TestBed.SumAsync(alone));
    }

    private static async Task RecoverAsync(Machines servers, string name) => await InProcess.EndAsync(
        0, ".", null, "storage", "recover", "--data-dir", servers.PathOf(name), "--peers", $"{name}:1", "--yes");

    private static async Task RemoveThirdAsync(Machines servers, bool leaves)
    {
        ServerHost third = servers["s3"];
        if (leaves)
        {
            await TestBed.ReplyAsync<DoneReply>(third, new LeaveRequest());
        }

        await servers.StopAsync("s3");
        await TestBed.RemoveAsync(servers["s1"], new(third.Status.Id.Value, null));
        await servers.StabilizeAsync("s1", "s2");
    }

    private static async Task RequireOutsideAsync(Machines servers, params string[] parts)
    {
        await Wait.UntilAsync(
            () => TestBed.CheckHealthAsync(servers["s3"], TestBed.StateInterval),
            static health => health is { Status: HealthStatus.Unhealthy, Description: { } text }
                && text.StartsWith("this server was removed from its cluster", StringComparison.Ordinal));
        foreach (string member in new[] { "s1", "s2" })
        {
            await servers.WaitForStatusAsync(member, 2, [Degraded, .. parts]);
            await TestBed.HealthAsync(servers[member], static state => state is { Healthy: true, Servers.Count: 2 });
            await Wait.UntilAsync(
                () => TestBed.CheckHealthAsync(servers[member], Wait.Timeout),
                static health => health.Status == HealthStatus.Healthy);
        }
    }
}
