using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Faults;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests DotNext over links with a high latency or a low bandwidth, with the default election timeout.</summary>
public sealed class SlowNetworkTests
{
    private readonly NumberedNetwork _network = new();

    // TCP and the transport's greeting take two round trips before the engine's own greeting.
    [Fact]
    public async Task Leaders_are_elected_at_a_round_trip_time_of_300_ms()
    {
        _network.ForEachLink(static link =>
        {
            link.Latency = TimeSpan.FromMilliseconds(150);
            link.HandshakeTrips = 4;
        });

        // Autopilot runs at its default pace, because a server is unhealthy if its stats do not arrive within one interval.
        await using LocalCluster cluster = await StartAsync(static options =>
        {
            options.InitialAutopilot = AutopilotConfig.Default;
            options.AutopilotStateInterval = new RaftServerOptions().AutopilotStateInterval;
        });
        (LocalServer first, LocalServer[] others) = await cluster.StabilizeAsync();
        await TestBed.AddAsync(first, times: 1);

        await first.KillAsync();

        await TestBed.AddAsync(others[0], times: 1);
    }

    [Theory]
    [InlineData(6, Limits.CommandBytesMax, false)]
    [InlineData(6, Limits.CommandBytesMax, true)]
    [InlineData(60, 100_000, false)]
    [Slow]
    public async Task A_follower_catches_up_over_8_Mbit_per_second(int entries, int bytes, bool isReplica)
    {
        await using LocalCluster cluster = await StartAsync(options =>
            options.Meta[ServerTraits.NonVoterTag] = isReplica && options.Name is "s3" ? "1" : "");
        await cluster.StabilizeAsync(voters: isReplica ? 2 : 3);
        LocalServer slow = cluster.Servers[2];
        await slow.KillAsync();
        LogIndex last = default;
        for (int i = 0; i < entries; i++)
        {
            last = (await cluster.Servers[0].CommitAsync(new(new byte[bytes]))).Index;
        }

        _network[0, 2].BytesPerSecond = _network[1, 2].BytesPerSecond = 1_000_000;
        await slow.StartAsync();

        await Wait.UntilAsync(() => slow.Status.Applied >= last);
    }

    private Task<LocalCluster> StartAsync(Action<RaftServerOptions> configure) => TestBed.StartAsync(
        stateMachine: static _ => new SumMachine(),
        configure: options =>
        {
            configure(options);
            TestBed.KeepDeadServers(options);
            _network.Attach(options);
        },
        engine: Engines.DotNext);
}
