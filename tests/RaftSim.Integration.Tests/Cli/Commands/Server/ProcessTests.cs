using System.Net;
using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;
using static RaftSim.Integration.Tests.Cli.ProcessCluster;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests servers in separate processes, including <c>kill -9</c>.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class ProcessTests
{
    // After a server is killed, the health status is 429. Then the server is removed, and the cluster is healthy without
    // failure tolerance. When the server returns, it is added and promoted. SIGTERM ends it without an error. LocalClusterTests
    // shows in virtual time that the leader stays the same.
    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_killed_process_is_pruned_and_promoted_again_when_it_returns(string engine)
    {
        await using ProcessCluster cluster = new(engine);
        await cluster.StartAsync(All);
        Health whole = await cluster.HealthyAsync(0);
        Assert.Equal(1, whole.FailureTolerance);
        int victim = (whole.Leading + 1) % 3;
        int witness = (whole.Leading + 2) % 3;

        await cluster[victim].KillAsync();
        await cluster.HealthAsync(witness, health => health is { Status: HttpStatusCode.TooManyRequests, Voters.Count: 3 });
        await cluster.ConfigureAsync(witness, trailingLogs: 250, removesDead: true);
        Health pruned = await cluster.HealthAsync(witness, health => health is { Status: HttpStatusCode.OK, Servers: 2 });
        Assert.Equal(0, pruned.FailureTolerance);

        await cluster.StartAsync([victim]);
        Health healed = await cluster.HealthyAsync(witness);
        Assert.Equal((1, whole.Voters[victim]), (healed.FailureTolerance, healed.Voters[victim]));
        await cluster[victim].StopAsync();

        // The PUT has overridden two flags. After a pause, a server may also warn that it has not reached another one in time.
        Assert.DoesNotMatch(
            @"(?m)^(?!warning: --\S+ .*the cluster has stored|\S+ warning \S+: Cannot reach .*no response within).+$",
            cluster[victim].Error.Text);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task After_all_processes_were_killed_the_configuration_is_as_before(string engine)
    {
        await using ProcessCluster cluster = new(engine);
        await cluster.StartAsync(All);
        await cluster.HealthyAsync(0);
        await cluster.ConfigureAsync(1, trailingLogs: 77);
        string before = await cluster.ConfigurationAsync(2);

        await Task.WhenAll(All.Select(server => cluster[server].KillAsync()));
        await cluster.StartAsync(All);

        await cluster.HealthyAsync(0);
        Assert.Equal(before, await cluster.ConfigurationAsync(0));
        Assert.Contains("\"MaxTrailingLogs\":77", before, StringComparison.Ordinal);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Acknowledged_writes_survive_when_all_die_and_one_stays_away(string engine)
    {
        await using ProcessCluster cluster = new(engine);
        await cluster.StartAsync(All);
        int leader = (await cluster.HealthyAsync(0)).Leading;
        for (int round = 0; round < Repeats.Of(quick: 1, full: All.Length); round++)
        {
            // The leader is the first to stay away, because only its disk has every write for certain.
            int away = (leader + round) % All.Length;
            int through = (away + 1) % All.Length;
            int acknowledged = 0;
            TaskCompletionSource several = new(TaskCreationOptions.RunContinuationsAsynchronously);
            Task writing = Task.Run(async () =>
            {
                while (true)
                {
                    await cluster.ConfigureAsync(through, trailingLogs: acknowledged + 1);
                    if (++acknowledged == 20)
                    {
                        several.TrySetResult();
                    }
                }
            });
            await Task.WhenAny(several.Task, writing).Unwrap().DefaultTimeout();

            // The server that the writer uses dies first. Otherwise it might have time to report the death of the leader.
            await Task.WhenAll(All.OrderBy(server => server != through).Select(server => cluster[server].KillAsync()));
            await Assert.ThrowsAnyAsync<HttpRequestException>(() => writing);

            await cluster.StartAsync([.. All.Where(server => server != away)]);
            await cluster.HealthAsync(through, health => health.Voters.Count == 3);
            int stored = (int)JsonNode.Parse(await cluster.ConfigurationAsync(through))!["MaxTrailingLogs"]!;
            Assert.InRange(stored, acknowledged, acknowledged + 1);
            await cluster.StartAsync([away]);
            await cluster.HealthyAsync(away);
        }
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_server_with_an_emptied_directory_returns_as_a_new_one(string engine)
    {
        await using ProcessCluster cluster = new(engine);
        await cluster.StartAsync(All);
        Health whole = await cluster.HealthyAsync(0);
        int victim = (whole.Leading + 1) % 3;
        int witness = (whole.Leading + 2) % 3;

        await cluster[victim].KillAsync();
        Directory.Delete(cluster.DirectoryOf(victim), recursive: true);
        await cluster.StartAsync([victim]);

        Health healed = await cluster.HealthAsync(witness, health =>
            health is { Status: HttpStatusCode.OK, Voters.Count: 3 } && !health.Voters.ContainsValue(whole.Voters[victim]));
        Assert.Equal(1, healed.FailureTolerance);
    }
}
