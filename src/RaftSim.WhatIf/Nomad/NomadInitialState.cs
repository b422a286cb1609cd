using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Nomad;

/// <summary>The initial state of a long-running Nomad cluster, as described by a scenario.</summary>
internal sealed class NomadInitialState
{
    // An upgrade takes three rounds: promote, demote, transfer, and one more to demote the old leader.
    private const int RoundsMax = 8;

    private readonly NomadContext _context;

    /// <summary>Computes the state.</summary>
    /// <param name="context">The state shared by all servers.</param>
    /// <param name="scheduler">The scheduler, at time 0.</param>
    /// <param name="initial">The tags of the initial servers.</param>
    /// <param name="describedAt">Until this time autopilot changes nothing.</param>
    public NomadInitialState(NomadContext context, EventScheduler scheduler, AutopilotServer[] initial, Duration describedAt)
    {
        _context = context;
        ScenarioCluster cluster = context.Cluster;
        ScenarioServer[] described = [.. Enumerable.Range(0, initial.Length).Select(cluster.At)];
        Members =
        [
            .. initial.Select((tags, server) =>
                new GossipUpdate(server, described[server].IsDown ? GossipStatus.Failed : GossipStatus.Alive, 1, tags, server)),
        ];
        NextRound = describedAt + scheduler.Below(NomadAutopilot.RoundInterval);
        LeaderSince = new(-(cluster.Config.ServerStabilizationTime + NomadAutopilot.RoundInterval).Nanos);
        foreach ((int server, AutopilotServer tags) in initial.Index())
        {
            FirstSeen[tags.Id] =
                described[server].NonVoterHealthyFor is { } healthy ? new((describedAt - healthy).Nanos) : LeaderSince;
        }

        bool IsVoter(int server) => described[server].NonVoterHealthyFor is null
            && !(described[server].IsReplica && cluster.Product == Product.NomadEnterprise);
        Configuration config = new([.. initial.Select((tags, server) => new ConfiguredServer(
            tags.Id, tags.Address, default, IsVoter(server) ? Suffrage.Voter : Suffrage.NonVoter, default))]);
        Tip = new(new Term(1), new LogIndex(1), config, new LogIndex(1), cluster.Config);
        IEnumerable<int> candidates =
            Enumerable.Range(0, initial.Length).Where(server => IsVoter(server) && !described[server].IsDown);
        Leader = cluster.Leader;
        if (Leader is null && scheduler.Pick(candidates, 1) is [int picked])
        {
            Leader = picked;
        }

        // If the scenario lists the non-voters explicitly, the promotion policy is not applied.
        bool usesPolicy = Array.TrueForAll(described, static one => one.NonVoterHealthyFor is null);
        for (int round = 0; usesPolicy && round < RoundsMax && Leader is not null; round++)
        {
            ApplyPolicy(Leader.Value);
        }
    }

    /// <summary>The gossip member list.</summary>
    public IReadOnlyList<GossipUpdate> Members { get; }

    /// <summary>The log of every server.</summary>
    public LogTip Tip { get; private set; }

    /// <summary>The term of the leader.</summary>
    public Term Term => Tip.Term.Next;

    /// <summary>The leader; null if no voter is up.</summary>
    public int? Leader { get; private set; }

    /// <summary>When the leader's autopilot began.</summary>
    public WallTime LeaderSince { get; }

    /// <summary>When it first saw each server.</summary>
    public SortedDictionary<ServerId, WallTime> FirstSeen { get; } = [];

    /// <summary>When it next promotes and removes servers.</summary>
    public Duration NextRound { get; }

    // One round of autopilot in which every server that is up is healthy and stable. Dead servers stay.
    private void ApplyPolicy(int leader)
    {
        ServerStats stats = new(default, Tip.Term, Tip.Index);
        AutopilotInputs inputs = NomadContext.InputsOf(leader, Tip, Members, LeaderSince, LeaderSince) with
        {
            FetchedStats = [.. Members.Select(one => KeyValuePair.Create(one.Tags.Id, stats))],
        };
        AutopilotState? state = AutopilotEngine.ComputeState(inputs, null, _context.Promoter).State;
        ConfiguredServer[] servers = [.. Tip.RaftConfig.Servers];
        ReconcilePlan plan = AutopilotEngine.Reconcile(inputs with { Now = default }, state, _context.Promoter);
        foreach (AutopilotAction action in plan.Actions)
        {
            int server = Tip.RaftConfig.IndexOf(action.Server);
            if (action.Kind == AutopilotActionKind.TransferLeadership)
            {
                Leader = _context.Cluster.Leader ?? server;
            }
            else
            {
                Suffrage suffrage = action.Kind == AutopilotActionKind.Promote ? Suffrage.Voter : Suffrage.NonVoter;
                servers[server] = servers[server] with { Suffrage = suffrage };
            }
        }

        Tip = Tip with { RaftConfig = new(servers) };
    }
}
