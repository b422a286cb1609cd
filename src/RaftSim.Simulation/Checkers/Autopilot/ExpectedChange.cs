namespace RaftSim.Simulation.Checkers;

/// <summary>
/// A change that autopilot is expected to make. The rules state what is wrong, not which server autopilot should choose. In
/// ambiguous cases no change is expected. Source: docs/reference/AUTOPILOT.md, "Rules" and "Zones, upgrades and priorities".
/// </summary>
/// <param name="Checker">The checker name under which a violation is reported.</param>
/// <param name="Reason">The reason.</param>
internal sealed record ExpectedChange(string Checker, string Reason)
{
    /// <summary>The checker name for upgrades.</summary>
    public const string Upgrade = "upgrade-ends";

    /// <summary>Returns an expected change; <see langword="null"/> if the cluster may stay as it is.</summary>
    public static ExpectedChange? Find(ModelCluster view)
    {
        // A healthy server may remain a voter until those that could replace it are stable.
        bool isWaiting = Array.Exists(view.Eligible, static one => one is { IsVoter: false, IsHealthy: true, IsStable: false });
        if (MissingVoter(view) is { } missing)
        {
            return new("votes-given", missing);
        }

        if (!isWaiting && OlderVoter(view) is { } older)
        {
            return new("upgrade-ends", older);
        }

        string? extra = isWaiting ? UnhealthyVoter(view) : UnhealthyVoter(view) ?? ExtraVoter(view);
        if (extra is not null)
        {
            return new("one-voter-per-zone", extra);
        }

        return DeadServer(view) is { } dead ? new("dead-removed", dead) : null;
    }

    /// <summary>Returns why a server must be promoted; <see langword="null"/> if none must.</summary>
    public static string? MissingVoter(ModelCluster view) => view.Eligible.Where(static one => one.IsPromotable)
        .Select(one => PromotionReason(view, one) is { } reason ? $"{one.Id} is stable and {reason}" : null)
        .FirstOrDefault(static reason => reason is not null);

    /// <summary>Returns why an unhealthy server must be demoted; <see langword="null"/> if none must.</summary>
    public static string? UnhealthyVoter(ModelCluster view)
    {
        if (!view.IsAboveMinQuorum || view.IsMigrating)
        {
            return null;
        }

        // Autopilot never demotes the leader, which steps down by itself if its disk stalls.
        ModelMember? found = Array.Find(
            view.Voters, one => !one.IsHealthy && one != view.Leader && view.CanDemote(one) && MustDemote(one, view.ZoneOf(one)));
        return found is null ? null : $"{found.Id} is unhealthy and still votes";

        bool MustDemote(ModelMember one, ModelMember[] zone) =>
            one.IsReadReplica || Array.Exists(zone, static other => other.IsHealthyVoter)
            || HasSuccessor(zone) || IsPrunableInLostZone(one, zone);
        static bool HasSuccessor(ModelMember[] zone) => NeedsVoter(zone) && Array.Exists(zone, static one => one.IsPromotable);
        bool IsPrunableInLostZone(ModelMember one, ModelMember[] zone) =>
            zone.Length > 0 && ModelCluster.IsLost(zone) && one.IsDead && view.Config.CleanupDeadServers;
    }

    // Whether a zone without a healthy voter must get one, whichever version autopilot prefers.
    private static bool NeedsVoter(ModelMember[] zone) =>
        Array.TrueForAll(zone, static one => one.IsPromotable || !(one.IsHealthy || one.IsHungVoter));

    private static string? PromotionReason(ModelCluster view, ModelMember candidate)
    {
        bool isOlder = view.IsOlder(candidate);
        bool isPreferred = isOlder ? !view.MayTakeOver : view.MustTakeOver;
        if (candidate.Zone.Length == 0)
        {
            int required = view.Zones.Length == 0 ? ReferenceRules.VotersNeeded(view.VoterTarget.Min) : 0;
            bool areMissing = view.LiveVoters < required || (isOlder && view.OlderVoters > 0 && view.ReadyNewer < required);
            string? shortage = areMissing ? "voters are missing" : null;
            return isPreferred ? "has no vote" : shortage;
        }

        // In an upgrade, each zone needs a newer voter besides its older one.
        ModelMember[] zone = view.ZoneOf(candidate);
        bool hasVoter = Array.Exists(zone, one => (one.IsHealthyVoter || one.IsHungVoter) && (isOlder || !view.IsOlder(one)));
        if (NeedsVoter(zone) || (isPreferred && !hasVoter))
        {
            return $"zone {candidate.Zone} has no healthy voter" + (view.Older.Length > 0 && !isOlder ? " of its version" : "");
        }

        int hungZones = view.Zones.Count(static other => ModelCluster.IsLost(other) && other.Any(static one => one.IsHungVoter));
        return view.LostZones - hungZones > view.ExtraVoters && (!isOlder || isPreferred)
            ? $"zone {view.Zones.First(ModelCluster.IsLost).Key} is lost and has no substitute"
            : null;
    }

    private static string? ExtraVoter(ModelCluster view)
    {
        if (Array.Find(view.Voters, static one => one is { IsReadReplica: true, IsHealthy: true }) is { } replica
            && view.CanDemote(replica) && Array.Exists(view.Eligible, static one => one.IsHealthyVoter))
        {
            return $"{replica.Id} is a read replica and votes";
        }

        // A server that the leader has not heard from yet may turn out to be another zone without a healthy voter.
        int unknown = view.Members.Count(static one => !one.HasVersion);
        if (view.IsMigrating || view.ExtraVoters <= view.ZonesWithoutVoter + unknown)
        {
            return null;
        }

        IGrouping<string, ModelMember> zone = view.Zones.MaxBy(static zone => zone.Count(static one => one.IsHealthyVoter))!;
        return view.CanDemote(zone.First(static one => one.IsHealthyVoter))
            ? $"zone {zone.Key} has {zone.Count(static one => one.IsVoter)} voters"
            : null;
    }

    private static string? OlderVoter(ModelCluster view)
    {
        if (Array.Find(view.Older, static one => one.IsVoter) is not { } older || !view.HasEnoughNewer
            || !Array.TrueForAll(view.Members, static one => one.HasVersion))
        {
            return null;
        }

        // With zones, MinQuorum protects only unhealthy voters. It never blocks a leadership transfer.
        bool areAllHealthy = view.HealthyVoters == view.Voters.Length;
        bool isAllowed = view.IsAboveMinQuorum
            || (areAllHealthy && (view.Config.EnableRedundancyZones || view.Leader is { IsOutdated: true }));
        bool isSafe = areAllHealthy || (view.HaveNewerMajority && Array.TrueForAll(view.Voters, view.CanDemote));
        return isAllowed && isSafe
            ? $"{older.Id} runs {older.Version} and still votes, although there are enough newer servers"
            : null;
    }

    /// <summary>Returns why a server must be removed; <see langword="null"/> if none must.</summary>
    public static string? DeadServer(ModelCluster view)
    {
        // A round removes fewer than half of the voters, so with two voters it removes none.
        bool mayRemoveVoter = view.IsAboveMinQuorum && view.Voters.Length > 2
            && view.Voters.Count(static one => one.IsAlive) >= ReferenceRules.Majority(view.Voters.Length - 1);
        ModelMember? dead = view.Config.CleanupDeadServers ? Array.Find(view.Members, MayRemove) : null;
        return dead is null ? null : $"{dead.Id} is dead and may be removed";

        bool MayRemove(ModelMember one) => one.IsDead && (mayRemoveVoter || !one.IsVoter) && !IsLastInZone(one);

        bool IsLastInZone(ModelMember one) => !one.IsReadReplica && view.ZoneOf(one).Length == 1;
    }
}
