using RaftSim.Autopilot;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that a server with the name of a failed member replaces it, whatever the prune delay.</summary>
public sealed class NameTakeoverTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task An_empty_server_replaces_a_peer_that_the_leader_has_never_heard_from(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: static options =>
        {
            options.Name = options.Name is "s4" ? "s3" : options.Name;
            options.PruneDelay = Duration.Seconds(600);
            options.InitialAutopilot = options.InitialAutopilot with { MinQuorum = 3 };
        }, engine: engine);
        await cluster.StabilizeAsync();
        await Task.WhenAll(cluster.Servers.Select(static server => server.KillAsync())).DefaultTimeout();
        await Task.WhenAll(cluster.Servers.Take(2).Select(static server => server.StartAsync())).DefaultTimeout();

        LocalServer successor = await cluster.AddServerAsync().DefaultTimeout();

        AutopilotState state =
            await TestBed.HealthAsync(cluster.Servers[0], current => current.Voters.Contains(successor.Status.Id));
        Assert.Equal(
            ["s1.global", "s2.global", "s3.global"],
            state.Servers.Select(static server => server.Server.Name).Order(StringComparer.Ordinal));
    }
}
