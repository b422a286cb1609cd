using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Faults;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests DotNext over links with a high latency, with the default election timeout.</summary>
public sealed class SlowNetworkTests
{
    // TCP and the transport's greeting take two round trips before the engine's own greeting.
    [Fact]
    public async Task Leaders_are_elected_at_a_round_trip_time_of_300_ms()
    {
        NumberedNetwork network = new();
        network.ForEachLink(static link =>
        {
            link.Latency = TimeSpan.FromMilliseconds(150);
            link.HandshakeTrips = 4;
        });

        // Autopilot runs at its default pace, because a server is unhealthy if its stats do not arrive within one interval.
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: static _ => new SumMachine(),
            configure: options =>
            {
                options.InitialAutopilot = AutopilotConfig.Default;
                options.AutopilotStateInterval = new RaftServerOptions().AutopilotStateInterval;
                TestBed.KeepDeadServers(options);
                network.Attach(options);
            },
            engine: Engines.DotNext);
        (LocalServer first, LocalServer[] others) = await cluster.StabilizeAsync();
        await TestBed.AddAsync(first, times: 1);

        await first.KillAsync();

        await TestBed.AddAsync(others[0], times: 1);
    }
}
