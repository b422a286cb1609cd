namespace RaftSim.Simulation.Checkers;

/// <summary>
/// A change that autopilot is expected to make. The rules state what is wrong, not which server autopilot should choose. In
/// ambiguous cases no change is expected. Source: docs/AUTOPILOT.md, "Rules" and "The whole policy".
/// </summary>
/// <param name="Checker">The checker name under which a violation is reported.</param>
/// <param name="Why">The reason.</param>
internal sealed record DueChange(string Checker, string Why)
{
    /// <summary>The checker name for upgrades.</summary>
    public const string Upgrade = "upgrade-ends";

    /// <summary>Returns an expected change; <see langword="null"/> if the cluster may stay as it is.</summary>
    public static DueChange? In(Electorate view)
    {
        // A healthy server may keep its vote until those that could replace it are stable.
        bool isWaiting = Array.Exists(view.Eligible, static one => one is { Votes: false, IsHealthy: true, IsStable: false });
        if (MissingVote(view) is { } missing)
        {
            return new("votes-given", missing);
        }

        if ((isWaiting ? null : OlderVote(view)) is { } older)
        {
            return new("upgrade-ends", older);
        }

        if ((UnhealthyVote(view) ?? (isWaiting ? null : ExtraVote(view))) is { } extra)
        {
            return new("one-voter-per-zone", extra);
        }

        return DeadServer(view) is { } dead ? new("dead-removed", dead) : null;
    }

    /// <summary>Returns why a server must be promoted; <see langword="null"/> if none must.</summary>
    public static string? MissingVote(Electorate view) => view.Eligible.Where(static one => one.IsCandidate)
        .Select(one => WhyVotes(view, one) is { } why ? $"{one.Id} is stable and {why}" : null)
        .FirstOrDefault(static why => why is not null);

    /// <summary>Returns why an unhealthy server must be demoted; <see langword="null"/> if none must.</summary>
    public static string? UnhealthyVote(Electorate view)
    {
        return view.IsAboveMinQuorum && !view.AreVotesMoving
            && Array.Find(view.Voters, one => !one.IsHealthy && view.CanSpare(one) && IsDue(one, view.ZoneOf(one))) is { } found
            ? $"{found.Id} is unhealthy and still votes"
            : null;

        bool IsDue(Elector one, Elector[] zone) => one.IsReplica || Array.Exists(zone, static other => other.IsHealthyVoter)
            || (IsDueVoter(zone) && Array.Exists(zone, static other => other.IsCandidate))
            || (zone.Length > 0 && Electorate.IsLost(zone) && !one.IsAlive && view.Config.CleanupDeadServers);
    }

    // Whether a zone without a healthy voter must get one, whichever version autopilot prefers.
    private static bool IsDueVoter(Elector[] zone) => Array.TrueForAll(zone, static one => one.IsCandidate || !one.IsHealthy);

    private static string? WhyVotes(Electorate view, Elector candidate)
    {
        bool isOlder = view.IsOlder(candidate);
        bool isItsTurn = isOlder ? !view.MayTakeOver : view.MustTakeOver;
        if (candidate.Zone.Length == 0)
        {
            int kept = view.Zones.Length == 0 ? Rulebook.VotersNeeded(view.Census.Least) : 0;
            bool areMissing = view.LiveVoters < kept || (isOlder && view.OlderVoters > 0 && view.ReadyNewer < kept);
            string? shortage = areMissing ? "voters are missing" : null;
            return isItsTurn ? "has no vote" : shortage;
        }

        // In an upgrade, each zone needs a newer voter besides its older one.
        Elector[] zone = view.ZoneOf(candidate);
        bool isServed = Array.Exists(zone, one => one.IsHealthyVoter && (isOlder || !view.IsOlder(one)));
        if (IsDueVoter(zone) || (isItsTurn && !isServed))
        {
            return $"zone {candidate.Zone} has no healthy voter" + (view.Older.Length > 0 && !isOlder ? " of its version" : "");
        }

        return view.LostZones > view.Substitutes && (!isOlder || isItsTurn)
            ? $"zone {view.Zones.First(Electorate.IsLost).Key} is lost and has no substitute"
            : null;
    }

    private static string? ExtraVote(Electorate view)
    {
        if (Array.Find(view.Voters, static one => one is { IsReplica: true, IsHealthy: true }) is { } replica
            && view.CanSpare(replica) && Array.Exists(view.Eligible, static one => one.IsHealthyVoter))
        {
            return $"{replica.Id} is a read replica and votes";
        }

        // A server that the leader has not heard from yet may turn out to be another zone without a healthy voter.
        int unknown = view.Members.Count(static one => !one.IsKnown);
        if (view.AreVotesMoving || view.Substitutes <= view.ZonesWithoutVoter + unknown)
        {
            return null;
        }

        IGrouping<string, Elector> zone = view.Zones.MaxBy(static zone => zone.Count(static one => one.IsHealthyVoter))!;
        return view.CanSpare(zone.First(static one => one.IsHealthyVoter))
            ? $"zone {zone.Key} has {zone.Count(static one => one.Votes)} voters"
            : null;
    }

    private static string? OlderVote(Electorate view)
    {
        if (Array.Find(view.Older, static one => one.Votes) is not { } older || !view.AreEnough
            || !Array.TrueForAll(view.Members, static one => one.IsKnown))
        {
            return null;
        }

        // With zones, MinQuorum protects only unhealthy voters. It never blocks a leadership transfer.
        bool areAllHealthy = view.HealthyVoters == view.Voters.Length;
        bool isFree = view.IsAboveMinQuorum
            || (areAllHealthy && (view.Config.EnableRedundancyZones || view.Leader is { IsBehind: true }));
        bool isSafe = areAllHealthy || (view.HaveNewerMajority && Array.TrueForAll(view.Voters, view.CanSpare));
        return isFree && isSafe
            ? $"{older.Id} runs {older.Version} and still votes, although there are enough newer servers"
            : null;
    }

    /// <summary>Returns why a server must be removed; <see langword="null"/> if none must.</summary>
    public static string? DeadServer(Electorate view)
    {
        // A round removes fewer than half of the voters, so with two voters it removes none.
        bool mayVoterGo = view.IsAboveMinQuorum && view.Voters.Length > 2
            && view.Voters.Count(static one => one.IsAlive) >= Rulebook.Majority(view.Voters.Length - 1);
        return view.Config.CleanupDeadServers && Array.Find(
            view.Members, one => !one.IsAlive && (mayVoterGo || !one.Votes) && (one.IsReplica || view.ZoneOf(one).Length != 1))
            is { } dead
            ? $"{dead.Id} is dead and may be removed"
            : null;
    }
}
