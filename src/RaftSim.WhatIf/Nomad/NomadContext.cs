using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Nomad;

/// <summary>The state shared by all servers of a modelled cluster.</summary>
/// <param name="Network">The network.</param>
/// <param name="Servers">The number of servers, including those that are added later.</param>
/// <param name="Cluster">Their description.</param>
/// <param name="Commits">The commits that leaders have acknowledged.</param>
/// <param name="Raise">Reports an event of a leader's autopilot.</param>
internal sealed record NomadContext(
    NomadNetwork Network, int Servers, ScenarioCluster Cluster, CommitTracker Commits, Action<ServerEvent> Raise)
{
    /// <summary>Raft's timeouts.</summary>
    public NomadTimeouts Timeouts => new(Cluster.Timing.RaftMultiplier ?? 1);

    /// <summary>
    /// The promotion policy. The community edition promotes every stable server, regardless of zone, version or tags.
    /// </summary>
    public IPromoter Promoter { get; } =
        Cluster.Product == Product.NomadEnterprise ? new AutopilotPromoter() : new StablePromoter();

    /// <summary>Returns a leader's autopilot inputs, without server stats.</summary>
    public static AutopilotInputs InputsOf(
        int leader, LogTip tip, IEnumerable<GossipUpdate> members, WallTime now, WallTime firstStateTime)
    {
        ConfiguredServer[] servers = [.. tip.RaftConfig.Servers];
        ServerAddress address = NomadAddresses.Of(leader);
        return new()
        {
            Now = now,
            FirstStateTime = firstStateTime.IsNone ? now : firstStateTime,
            Config = tip.Settings,
            RaftServers =
            [
                .. servers.Select(static server => new RaftServer(
                    server.Id, server.Address, server.Suffrage == Suffrage.Voter ? RaftSuffrage.Voter : RaftSuffrage.NonVoter)),
            ],
            KnownServers = [.. members.Select(static one => one.Tags with { NodeStatus = StatusOf(one.Status) })],
            Leader = Array.Find(servers, server => server.Address == address).Id,
            IsLeader = true,
            LastIndex = tip.Index,
            LastTerm = tip.Term,
        };
    }

    private static NodeStatus StatusOf(GossipStatus status) => status switch
    {
        GossipStatus.Failed => NodeStatus.Failed,
        GossipStatus.Left => NodeStatus.Left,
        _ => NodeStatus.Alive,
    };
}
