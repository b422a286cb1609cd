using System.Collections.Concurrent;
using RaftSim.Autopilot;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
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
        (LocalServer first, _) = await cluster.StabilizeAsync();
        ServerHost[] initial = [.. cluster.Servers.Select(static server => server.Host!)];

        LocalServer replica = await cluster.AddServerAsync();
        SetAutopilotConfigRequest zones = new(first.Options.InitialAutopilot with { EnableRedundancyZones = true }, null);
        await Wait.UntilAsync(async () => await first.RequestAsync(zones) is SetAutopilotConfigReply { Applied: true });

        ServerEvent admission = await RefusalAsync(EventAction.AddServer);
        Assert.Equal(replica.Status.Id, admission.Subject);
        Assert.Contains("is a read replica, and is not admitted until", admission.Text, StringComparison.Ordinal);
        ServerEvent setting = await RefusalAsync(EventAction.ChangeSettings);
        Assert.StartsWith("EnableRedundancyZones has no effect until", setting.Text, StringComparison.Ordinal);
        Assert.Equal(3, (await initial.StabilizeAsync()).Status.Configuration.Servers.Length);

        LocalServer old = cluster.Servers[2];
        await old.KillAsync();
        old.Options.Engine = new DotNextEngine();
        await old.StartAsync();
        await TestBed.HealthAsync(old, static state => state is { Healthy: true, ReadReplicas.Count: 1, Voters.Count: 3 });

        static async Task<ServerEvent> RefusalAsync(EventAction action) => (await Wait.ForEventAsync(
            one => one.Event.Code == new EventCode(action, EventPhase.Refused, ReasonCode.OlderRelease))).Event;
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
        await cluster.StabilizeAsync(voters: 1);

        await nodes["s2"].Trail.UpdateTermAsync(1_000, resetLastVote: true, CancellationToken.None);

        LogIndex last = await TestBed.AddAsync(cluster.Servers[0], times: 3);
        await Wait.UntilAsync(() => replica.Status.Applied >= last && cluster.Leader?.Status.Term.Value > 1_000);
    }
}
