namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that every promotion and demotion is justified. A server is demoted only if it is a read replica, or if another
/// server replaces it in its zone or in an upgrade. It is promoted only if its zone or the upgrade needs a voter. Source:
/// docs/reference/AUTOPILOT.md, "Zones, upgrades and priorities".
/// </summary>
/// <param name="model">The reference model of autopilot.</param>
internal sealed class VoterReplacement(AutopilotModel model) : IAutopilotStepChecker
{
    /// <inheritdoc/>
    public string Name => "voters-replaced";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (model.Step is { Kind: AutopilotStepKind.Promotion or AutopilotStepKind.Demotion } step)
        {
            HasJudged = true;
            step.Require(Name, (view, subject) => (subject.HasVersion, step.Kind) switch
            {
                (false, _) => "although it does not know the version of that server",
                (_, AutopilotStepKind.Promotion) => PromotionError(view, subject),
                _ => DemotionError(view, subject) ?? QuorumError(view, subject),
            });
        }
    }

    /// <summary>Returns why a stable server must not be promoted; <see langword="null"/> if it may.</summary>
    public static string? PromotionError(ModelCluster view, ModelMember promoted)
    {
        ModelMember[] zone = view.ZoneOf(promoted);
        bool isOlder = view.IsOlder(promoted);
        bool hasVoter = Array.Exists(zone, one => one.IsHealthyVoter && (isOlder || !view.IsOlder(one)));
        int substitutes = view.IsMigrating ? 0 : view.ExtraVoters;
        bool needsSubstitute = view.LostZones > substitutes;
        if (hasVoter && !needsSubstitute)
        {
            return $"although zone {promoted.Zone} has a healthy voter, and no lost zone needs a substitute";
        }

        if (isOlder)
        {
            return zone.Length == 0 && view.HasEnoughNewer ? "although there are enough newer servers" : null;
        }

        // While newer servers wait, they vote only where older ones cannot.
        if (IsNeeded() || view.MayTakeOver)
        {
            return null;
        }

        return "although the newer servers are too few to take over";

        bool IsNeeded()
        {
            if (zone.Length == 0)
            {
                return view.LiveVoters < view.VoterTarget.Max;
            }

            bool hasHealthyOlder = Array.Exists(zone, one => one.IsHealthy && view.IsOlder(one));
            bool isAnyZoneDown = Array.Exists(view.Zones, static other => other.All(static one => !one.IsHealthy));
            return !hasHealthyOlder || isAnyZoneDown;
        }
    }

    private static string? DemotionError(ModelCluster view, ModelMember demoted)
    {
        ModelMember[] zone = view.ZoneOf(demoted);
        if (demoted.IsReadReplica)
        {
            return null;
        }

        if (demoted.IsHealthy && zone.Count(static one => one.IsHealthyVoter) == 1)
        {
            return $"which is healthy and was the only voter of zone {demoted.Zone}";
        }

        bool isPrunable = !demoted.IsAlive && view.Config.CleanupDeadServers;
        bool IsSpareInZone() => demoted.IsHealthy
            ? view.ExtraVoters > view.ZonesWithoutVoter
            : Array.Exists(zone, static one => one.IsReady) || (ModelCluster.IsLost(zone) && isPrunable);
        if (zone.Length > 0 && IsSpareInZone())
        {
            return null;
        }

        int successors = view.Newer.Count(static one => one.IsHealthyVoter);
        bool areTooFew = view.Zones.Length == 0 && successors < ReferenceRules.VotersNeeded(view.VoterTarget.Min);
        if (!view.IsOlder(demoted))
        {
            return "although no other server replaces it";
        }

        if (areTooFew)
        {
            return $"although {successors} healthy newer servers vote, and {view.VoterTarget.Min} voted before the upgrade";
        }

        return !view.MayTakeOver || !view.HaveNewerMajority ? "although the newer voters cannot take over" : null;
    }

    // An unhealthy voter may be demoted before its successor is promoted.
    private static string? QuorumError(ModelCluster view, ModelMember demoted)
    {
        int remaining = view.Voters.Length - 1;
        if (!demoted.IsHealthy)
        {
            remaining += view.Members.Count(static one => one.IsPromotable);
        }

        bool isExempt = demoted.IsHealthy && (demoted.IsReadReplica || view.Config.EnableRedundancyZones);
        if (!view.CanDemote(demoted))
        {
            return "and left no healthy majority";
        }

        return !isExempt && (ulong)remaining < view.Config.MinQuorum
            ? $"and left fewer voters than MinQuorum {view.Config.MinQuorum}"
            : null;
    }
}
