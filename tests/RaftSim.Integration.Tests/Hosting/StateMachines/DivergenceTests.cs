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
        await using LocalCluster cluster = new(new LocalClusterOptions
        {
            DataFolder = directory.Path,
            StateMachine = name => machines[name] = new DivergingMachine(hasChecksum: true),
            Configure = options =>
            {
                TestBed.Defaults(engine)(options);
                options.AutopilotStateInterval = Duration.Milliseconds(100);
            },
        });
        await cluster.StartAsync().DefaultTimeout();
        LocalServer right = cluster.Servers[0];
        LocalServer wrong = cluster.Servers[2];
        await Wait.ForAsync(async () => await right.RequestAsync(new ProposeRequest(default)) as CommandReply);

        machines[wrong.Name].Drift();
        Assert.StartsWith(wrong.Name, (await UntilDifferingAsync(1))[0], StringComparison.Ordinal);
        HealthCheckResult health = await CheckAsync(wrong);
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.Contains("differs from that of the majority", health.Description, StringComparison.Ordinal);
        Assert.Equal(HealthStatus.Healthy, (await CheckAsync(right)).Status);

        await using MemoryStream archive = new(), state = new();
        Assert.Null(await OperatorSnapshot.SaveAsync(right, true, archive, DateTimeOffset.UnixEpoch, default));
        archive.Position = 0;
        ArchiveMeta meta = await SnapshotArchive.ReadAsync(archive, state, default);
        Assert.Null(await OperatorSnapshot.RestoreAsync(right, meta, state, default));
        await UntilDifferingAsync(0);
        await Wait.ForAsync(async () => (await CheckAsync(wrong)).Status == HealthStatus.Healthy ? wrong : null);

        Task<string[]> UntilDifferingAsync(int count) => Wait.ForAsync(async () =>
            await right.RequestAsync(new GetAutopilotExplanationRequest()) is AutopilotExplanationReply reply
            && reply.Explanation.Servers.Count == 3
            && reply.Explanation.Servers.Where(server => server.HealthReason.Contains("differs", StringComparison.Ordinal))
                .Select(server => server.Name).ToArray() is var names && names.Length == count
                ? names
                : null);
    }

    private static Task<HealthCheckResult> CheckAsync(LocalServer server)
    {
        RaftHealthCheck check = new(server.Host!, Wait.Timeout);
        return check.CheckHealthAsync(new() { Registration = new("raft", check, HealthStatus.Unhealthy, []) });
    }
}
