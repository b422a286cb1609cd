using System.Collections.Concurrent;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the comparison of states on real servers.</summary>
public sealed class DivergenceTests
{
    [Theory]
    [ClassData(typeof(DefaultEngine))]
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

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task A_report_outlasts_a_restart_of_all_servers_until_the_next_comparison(string engine)
    {
        using TempDirectory directory = new();
        ConcurrentDictionary<string, DivergingMachine> machines = new(StringComparer.Ordinal);
        await using LocalCluster cluster = await TestBed.StartAsync(
            3, directory.Path, null, name => machines[name] = new(hasChecksum: true), TestBed.KeepDeadServers, engine);
        LocalServer wrong = cluster.Servers[2];
        await TestBed.ReplyAsync<CommandReply>(wrong, new ProposeRequest(default));
        machines[wrong.Name].Drift();
        await Wait.UntilAsync(() => wrong.Status.Divergence.IsDetected);
        await Task.WhenAll(cluster.Servers.Select(server => server.StopAsync())).DefaultTimeout();

        // Alone, it cannot be compared.
        await wrong.StartAsync().DefaultTimeout();
        Assert.True(wrong.Status.Divergence.IsDetected);

        // The drift was not in the log, so the restart has undone it.
        await Task.WhenAll(cluster.Servers.Take(2).Select(server => server.StartAsync())).DefaultTimeout();
        await Wait.UntilAsync(() => CheckAsync(wrong), static result => result.Status == HealthStatus.Healthy);
        await Task.WhenAll(cluster.Servers.Select(server => server.StopAsync())).DefaultTimeout();
        await wrong.StartAsync().DefaultTimeout();
        Assert.False(wrong.Status.Divergence.IsDetected);
    }

    [Fact]
    public async Task A_stored_report_of_format_1_is_read()
    {
        using TempDirectory directory = new();
        await Archives.ExtractStoredAsync("diverged-1.tar.gz", directory.Path);
        Assert.Equal(new(new(57), IsTie: true), new DivergenceFile(directory.Path).Latest);
    }

    [Theory]
    [InlineData("\u0001\b")]
    [InlineData("\u0002\b9")]
    public async Task A_corrupt_report_or_one_of_a_later_format_is_ignored(string content)
    {
        using TempDirectory directory = new();
        await File.WriteAllTextAsync(Path.Combine(directory.Path, DivergenceFile.FileName), content);
        Assert.False(new DivergenceFile(directory.Path).Latest.IsDetected);
    }

    private static Task<HealthCheckResult> CheckAsync(LocalServer server) => TestBed.CheckHealthAsync(server.Host!, Wait.Timeout);
}
