namespace RaftSim.Autopilot;

/// <summary>A planned promotion or demotion, and the reason for it.</summary>
internal readonly record struct SuffrageChange(PolicyServer Server, DecisionReason Reason);

/// <summary>Decides which servers of a group should vote. Rules: docs/reference/AUTOPILOT.md, "Redundancy zones".</summary>
internal sealed class VoterPlan
{
    private readonly SortedSet<ServerId> _extra = [];

    // Computed lazily: it is needed only when a healthy server is to be demoted, but states are computed all the time.
    private Lazy<(PolicyServer? NextCandidate, int Tolerance)>? _onceStable;

    /// <summary>
    /// The servers to promote, in this order. A change without a reason is made because the server is stable.
    /// </summary>
    public List<SuffrageChange> Promotions { get; } = [];

    /// <summary>
    /// A healthy server that will be promoted as soon as it is stable; <see langword="null"/> if there is no such server. Until
    /// then, the servers that are to be demoted may still be needed.
    /// </summary>
    public PolicyServer? NextCandidate => _onceStable?.Value.NextCandidate;

    /// <summary>The failure tolerance after all these changes, once every healthy server has become stable.</summary>
    public int Tolerance => _onceStable?.Value.Tolerance ?? 0;

    /// <summary>The servers to demote, in this order: the dead first.</summary>
    public List<SuffrageChange> Demotions { get; } = [];

    /// <summary>Whether a server votes, or is to vote, in place of a lost zone.</summary>
    public bool IsExtra(ServerId server) => _extra.Contains(server);

    /// <summary>Decides which servers of <paramref name="pool"/> should vote.</summary>
    /// <param name="pool">
    /// The servers that may vote, without read replicas, sorted by <see cref="AutopilotEngine.CompareVoters"/>.
    /// </param>
    /// <param name="config">The settings.</param>
    public static VoterPlan Of(IEnumerable<PolicyServer> pool, AutopilotConfig config)
    {
        PolicyServer[] servers = [.. pool];
        VoterPlan plan = Plan(servers, config);
        if (Array.Exists(servers, IsStabilizing))
        {
            plan._onceStable = new(() => PlanOnceStable(servers, config));
        }

        return plan;
    }

    private static bool IsStabilizing(PolicyServer server) =>
        server is { IsVoter: false, IsHealthy: true, IsStable: false, HasMetadata: true };

    private static (PolicyServer? NextCandidate, int Tolerance) PlanOnceStable(PolicyServer[] pool, AutopilotConfig config)
    {
        PolicyServer[] stabilized = [.. pool.Select(static server => server with { IsStable = server.IsHealthy })];
        VoterPlan plan = Plan(stabilized, config);
        SortedSet<ServerId> promoted = [.. plan.Promotions.Select(static change => change.Server.Id)];
        PolicyServer? first = Array.Find(pool, server => IsStabilizing(server) && promoted.Contains(server.Id));
        return (first, plan.ToleranceOf(stabilized));
    }

    private static VoterPlan Plan(PolicyServer[] pool, AutopilotConfig config)
    {
        VoterPlan plan = new();
        if (config.EnableRedundancyZones)
        {
            plan.PlanZones(pool, config.CleanupDeadServers);
        }
        else
        {
            plan.PromoteAll(pool);
        }

        return plan;
    }

    private int ToleranceOf(PolicyServer[] pool)
    {
        SortedSet<ServerId> demoted = [.. Demotions.Select(static change => change.Server.Id)];
        PolicyServer[] voters =
        [
            .. pool.Where(server => server.IsVoter && !demoted.Contains(server.Id)),
            .. Promotions.Select(static change => change.Server),
        ];
        return AutopilotEngine.FailureTolerance(voters.Length, voters.Count(static server => server.IsHealthy));
    }

    private void PromoteAll(IEnumerable<PolicyServer> pool)
    {
        // In order of id, as in raft-autopilot.
        Promotions.AddRange(pool
            .Where(static server => server.IsPromotable)
            .OrderBy(static server => server.Id)
            .Select(static server => new SuffrageChange(server, DecisionReason.None)));
    }

    private void PlanZones(IReadOnlyList<PolicyServer> pool, bool cleansUpDead)
    {
        // A server without a zone counts as its own zone and has no substitute.
        PromoteAll(pool.Where(static server => server.Zone.Length == 0));
        ZonePlan[] zones = [.. PolicyView.ByZone(pool).Select(static zone => new ZonePlan(zone.Key, [.. zone]))];
        foreach (ZonePlan zone in zones)
        {
            zone.AddPromotion(Promotions);
            zone.DemoteDead(Demotions, cleansUpDead);
        }

        PlanExtraVoters(zones);
    }

    // While a zone is lost, an extra server of another zone votes in its place. An extra voter that exists already is
    // demoted only when the zone has a voter again.
    private void PlanExtraVoters(ZonePlan[] zones)
    {
        int toKeep = zones.Count(static zone => zone.LacksHealthyVoter);
        int lostZones = zones.Count(static zone => zone.IsLost);
        var surplus = new List<PolicyServer>(zones.SelectMany(static zone => zone.SurplusVoters));
        surplus.Sort(static (left, right) => AutopilotEngine.CompareVoters(left.State, right.State));
        for (int i = 0; i < surplus.Count; i++)
        {
            if (i < toKeep)
            {
                _extra.Add(surplus[i].Id);
            }
            else
            {
                Demotions.Add(new(surplus[i], new(ReasonCode.ZoneHasVoter, $"zone {surplus[i].Zone} already has a voter")));
            }
        }

        for (int missing = lostZones - _extra.Count; missing > 0; missing--)
        {
            if (zones.Where(static zone => zone.Standbys.Count > 0).MaxBy(static zone => zone.Standbys.Count) is not { } zone)
            {
                return;
            }

            PolicyServer chosen = zone.Standbys.Dequeue();
            _extra.Add(chosen.Id);
            Promotions.Add(new(chosen, new(ReasonCode.StandsInForZone, "it replaces the voter of a lost zone")));
        }
    }
}
