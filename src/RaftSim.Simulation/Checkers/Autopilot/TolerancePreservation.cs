namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that no demotion lowers the failure tolerance below both its previous and its final value. In the final state, each
/// zone with a healthy server has a voter, and each healthy server without a zone is a voter. Source:
/// docs/reference/AUTOPILOT.md, "Upgrade migration".
/// </summary>
/// <param name="model">The reference model of autopilot.</param>
internal sealed class TolerancePreservation(AutopilotModel model) : IAutopilotStepChecker
{
    /// <inheritdoc/>
    public string Name => "tolerance-kept";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (model.Step is { Kind: AutopilotStepKind.Demotion } step)
        {
            HasJudged = true;
            step.Require(Name, DemotionError);
        }
    }

    private static string? DemotionError(ModelCluster view, ModelMember demoted)
    {
        int unhealthy = view.Voters.Length - view.HealthyVoters;
        int before = Tolerance(view.HealthyVoters);
        int now = Tolerance(view.HealthyVoters - 1);
        int end = Tolerance(FinalVoters(view));
        return demoted.IsHealthy && now < Math.Min(before, end)
            ? $"so the failure tolerance fell from {before} to {now}, although it will be {end} in the end"
            : null;

        int Tolerance(int healthy) => Math.Max(0, healthy - ReferenceRules.Majority(healthy + unhealthy));
    }

    // Returns the final number of healthy voters, whether the upgrade completes or keeps waiting.
    private static int FinalVoters(ModelCluster view)
    {
        ModelMember[] zoneless =
            [.. ModelCluster.InZone(view.Eligible, "").Where(static one => one.IsHealthy && (one.IsVoter || one.HasVersion))];
        int newer = zoneless.Count(one => !view.IsOlder(one));
        int waiting = view.MustTakeOver ? newer : zoneless.Count(one => view.IsOlder(one) || one.IsVoter);
        int standbys = view.Zones.Sum(zone => Math.Max(0, zone.Count(one => one.IsHealthy && !view.IsOlder(one)) - 1));
        return Math.Min(newer, waiting) + view.Zones.Count(static zone => zone.Any(static one => one.IsHealthy))
            + Math.Min(view.LostZones, standbys);
    }
}
