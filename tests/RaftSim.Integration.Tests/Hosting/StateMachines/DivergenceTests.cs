using System.Collections.Concurrent;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the comparison of states on real servers.</summary>
public sealed class DivergenceTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_diverged_server_is_unhealthy_until_a_restore(string engine)
    {
        using TempDirectory directory = new();
        ConcurrentDictionary<string, DivergingMachine> machines = new(StringComparer.Ordinal);
        await using LocalCluster cluster = await TestBed.StartAsync(
            3, directory.Path, null, name => machines[name] = new(hasChecksum: true), TestBed.KeepDeadServers, engine);
        LocalServer right = cluster.Servers[0];
        LocalServer wrong = cluster.Servers[2];
        await TestBed.ReplyAsync<CommandReply>(right, new ProposeRequest(default));
        await cluster.StabilizeAsync();

        machines[wrong.Name].Drift();
        EventCode diverged = new(EventAction.JudgeHealth, EventPhase.Failed, ReasonCode.StateDiffers);
        await Wait.ForEventAsync(one => one.Event.Code == diverged);
        AssertEach(
            TestReport.Current.Events.Where(one => one.Event.Code == diverged),
            one => Assert.Equal(wrong.Status.Id, one.Event.Subject));
        HealthCheckResult health = await CheckAsync(wrong);
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.Contains("differs from that of the majority", health.Description, StringComparison.Ordinal);
        Assert.Equal(HealthStatus.Healthy, (await CheckAsync(right)).Status);

        await using MemoryStream archive = new();
        await new RaftClient(right).SaveAsync(archive, stale: true).DefaultTimeout();
        await new RaftClient(right).RestoreAsync(archive).DefaultTimeout();
        await cluster.StabilizeAsync();
        await Wait.UntilAsync(() => CheckAsync(wrong), static result => result.Status == HealthStatus.Healthy);
    }

    private static Task<HealthCheckResult> CheckAsync(LocalServer server) => TestBed.CheckHealthAsync(server.Host!, Wait.Timeout);
}
