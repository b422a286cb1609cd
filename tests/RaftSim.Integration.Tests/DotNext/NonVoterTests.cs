using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using RaftSim.Autopilot;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests what only DotNext needs for servers without a vote. <see cref="AutopilotPolicyTests"/> has the rules.</summary>
public sealed class NonVoterTests
{
    // A leader of an earlier release would give a vote to every server.
    [Fact]
    public async Task Read_replicas_and_zones_wait_until_every_server_supports_them()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new(), configure: static options =>
        {
            TestBed.KeepDeadServers(options);
            options.Engine = options.Name is "s3" ? new DotNextEngine { ProtocolLevel = 0 } : new DotNextEngine();
            options.Meta[ServerTraits.NonVoterTag] = options.Name is "s4" ? "1" : "";
        });
        ConcurrentQueue<string> events = [];
        using IDisposable subscription = cluster.Subscribe((_, raised) => events.Enqueue(raised.Text));
        (LocalServer leader, _) = await cluster.StabilizeAsync();

        await cluster.AddServerAsync();
        AutopilotConfig zoned = leader.Options.InitialAutopilot with { EnableRedundancyZones = true };
        await Wait.UntilAsync(
            () => leader.RequestAsync(new SetAutopilotConfigRequest(zoned, null)), static reply => reply is not ErrorReply);

        await ReportedAsync("is a read replica, and is not admitted until every server supports non-voters");
        await ReportedAsync("EnableRedundancyZones has no effect until every server supports non-voters");
        Assert.Equal(3, (await TestBed.HealthAsync(leader, static _ => true)).Servers.Count);

        LocalServer old = cluster.Servers[2];
        await old.KillAsync();
        old.Options.Engine = new DotNextEngine();
        await old.StartAsync();
        await TestBed.HealthAsync(
            old, static state => state is { Healthy: true, ReadReplicas.Count: 1, Voters.Count: 3 });

        Task ReportedAsync(string text) =>
            Wait.UntilAsync(() => events.Any(one => one.Contains(text, StringComparison.Ordinal)));
    }

    // s2 ran an earlier release when s1 last heard it. A later leader has recorded its upgrade.
    [Fact]
    public void A_follower_prefers_the_configuration_to_what_it_has_heard_before()
    {
        DiskId[] disks = [new(0, 1), new(0, 2)];
        Configuration servers = new([
            new(new("s1"), new("s1:1"), disks[0], Suffrage.Voter, new(1)),
            new(new("s2"), new("s2:1"), disks[1], Suffrage.Voter, new(1))]);
        NamedConfiguration recorded = NamedConfiguration.Empty.Next(servers, supportsNonVoters: true);
        PeerTracker peers = new("s1", NullLogger.Instance, Duration.Seconds(1));
        PeerHeartbeat old = new() { ProtocolLevel = 0 };
        peers.RecordHeartbeat(old.ToMessage(new("s2"), new("s1")) with { Disk = disks[1] }, old, default, default);
        Assert.False(peers.AllSupportNonVoters(recorded, disks[0]));

        peers.OnConfigurationChanged(recorded, isLeader: false);

        Assert.True(peers.AllSupportNonVoters(recorded, disks[0]));
    }

    // A former voter may have campaigned before it lost its vote.
    [Fact]
    public async Task A_non_voter_with_a_higher_term_gets_the_log_again()
    {
        ConcurrentDictionary<string, DotNextNode> nodes = new();
        await using LocalCluster cluster = await TestBed.StartAsync(1, null, new(), static _ => new SumMachine(), options =>
        {
            options.Engine = new DotNextEngine { NodeOpened = node => nodes[options.Name] = node };
            options.Meta[ServerTraits.NonVoterTag] = options.Name is "s2" ? "1" : "";
        });
        LocalServer replica = await cluster.AddServerAsync();
        await TestBed.HealthAsync(cluster.Servers[0], static state => state is { Healthy: true, Servers.Count: 2 });

        await nodes["s2"].Trail.UpdateTermAsync(1_000, resetLastVote: true, CancellationToken.None);

        LogIndex last = await TestBed.AddAsync(cluster.Servers[0], times: 3);
        await Wait.UntilAsync(() => replica.Status.Applied >= last && cluster.Leader?.Status.Term.Value > 1_000);
    }
}
