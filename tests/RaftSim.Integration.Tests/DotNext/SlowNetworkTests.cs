using RaftSim.Autopilot;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Faults;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests DotNext over links with a high latency or a low bandwidth, with the default election timeout.</summary>
public sealed class SlowNetworkTests
{
    private readonly NumberedNetwork _network = new();

    // TCP and the transport's greeting take two round trips before the engine's own greeting.
    [Fact]
    public async Task Leaders_are_elected_at_a_round_trip_time_of_300_ms()
    {
        foreach (FaultyLink link in Enumerable.Range(0, 9).Select(link => _network[link / 3, link % 3]))
        {
            link.Latency = TimeSpan.FromMilliseconds(150);
            link.HandshakeTrips = 4;
        }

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
    public async Task A_follower_catches_up_over_8_Mbit_per_second(int entries, int bytes, bool isReplica)
    {
        await using LocalCluster cluster = await StartAsync(options =>
            options.Meta[ServerTraits.NonVoterTag] = isReplica && options.Name is "s3" ? "1" : "");
        await TestBed.HealthAsync(
            cluster.Servers[0], state => state.Healthy && state.Voters.Count == (isReplica ? 2 : 3));
        LocalServer slow = cluster.Servers[2];
        await slow.KillAsync();
        LogIndex last = default;
        for (int i = 0; i < entries; i++)
        {
            last = (await Wait.ForAsync(async () =>
                await cluster.Servers[0].RequestAsync(new ProposeRequest(new byte[bytes])) as CommandReply)).Index;
        }

        _network[0, 2].BytesPerSecond = _network[1, 2].BytesPerSecond = 1_000_000;
        await slow.StartAsync();

        await Wait.UntilAsync(() => slow.Status.Applied >= last);
    }

    [Theory]
    [InlineData(300, "")]
    [InlineData(900, "Warning: s1 has no leader, and the round-trip time to other servers is 900ms. With the engine dotnext, "
        + "raise ElectionTimeout (--election-timeout) from 1s to at least 2.8s on every server")]
    public void A_network_that_is_too_slow_for_an_election_is_reported_once(int milliseconds, string expected)
    {
        ListeningLogger logger = new();
        PeerTracker peers = new("s1", logger, Duration.Seconds(1));
        for (int second = 1; second <= 30; second++)
        {
            MonoTime now = new(Duration.Seconds(second).Nanos);
            peers.WarnIfTooSlow(hasLeader: false, now);
            RaftMessage heartbeat = new PeerHeartbeat { SentAt = now }.ToMessage(new("s1"), new("s2"));

            // A single late response says nothing about the network.
            Duration roundTrip = Duration.Milliseconds(second == 2 ? 950 : milliseconds);
            peers.RecordResponse(PeerHeartbeat.ResponseTo(heartbeat, PeerHeartbeat.NonVoterLevel, Term.Zero), now + roundTrip);
        }

        Assert.Equal(expected, string.Concat(logger.Lines));
    }

    [Fact]
    public void A_starved_thread_pool_is_not_reported_as_a_slow_network()
    {
        ListeningLogger logger = new();
        PeerTracker peers = new("s1", logger, Duration.Seconds(1));
        MonoTime sentAt = new(1);
        MonoTime now = sentAt + Duration.Seconds(15);
        peers.WarnIfTooSlow(hasLeader: false, sentAt);
        RaftMessage heartbeat = new PeerHeartbeat { SentAt = sentAt }.ToMessage(new("s1"), new("s2"));

        peers.Stalls.BeginIteration(poolWaitsSince: sentAt, now);
        peers.Stalls.ExpectIteration(MonoTime.Never);
        peers.RecordResponse(PeerHeartbeat.ResponseTo(heartbeat, PeerHeartbeat.NonVoterLevel, Term.Zero), now);
        peers.WarnIfTooSlow(hasLeader: false, now + Duration.Seconds(10));

        Assert.Empty(logger.Lines);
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
