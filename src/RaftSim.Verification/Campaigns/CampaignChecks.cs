using System.Globalization;
using RaftSim.Simulation;
using RaftSim.Simulation.Timing;

namespace RaftSim.Verification.Campaigns;

/// <summary>
/// The final checks of a campaign beyond invariant violations: missing seeds, fault and state coverage, and timing requirements.
/// </summary>
internal static class CampaignChecks
{
    // With at least this many seeds, each kind of "all" must have been injected in some world.
    private const ulong CoverageSeedsMin = 300;

    // A report names at most this many ranges of missing seeds.
    private const int ShownRangesMax = 5;

    // Every state occurs in at least one of 200 worlds. The probability that 2,000 worlds all miss one is below 1 in
    // 20,000.
    private const ulong StateWorldsMin = 2_000;

    /// <summary>
    /// Returns the states that a swarm campaign with this many worlds is expected to reach, but did not. Returns none for fewer
    /// than 2,000 worlds, for faults other than <see cref="FaultPlan.All"/>, and for runs of less than a minute.
    /// </summary>
    public static IReadOnlyList<SimState> MissingStates(StatesReached reached, ulong worlds, FaultPlan faults, Duration duration)
    {
        bool isExpected = worlds >= StateWorldsMin && duration >= Duration.Seconds(60)
            && faults.IsSwarm && faults.Kinds.Count == FaultPlan.All.Kinds.Count;
        return isExpected ? reached.Missing : [];
    }

    /// <summary>Whether an engine can reach all states. Many are defined by the messages and roles of the built-in one.</summary>
    public static bool RequiresStates(string engine) => engine is SimEngine.BuiltInName;

    /// <summary>Reports requested seeds that have no result, such as those that hung; returns the exit code.</summary>
    public static int RequireSeeds(CampaignRecord record, Action<string> report)
    {
        SeedSet missing = record.Missing;
        if (missing.Ranges.Count == 0)
        {
            return 0;
        }

        CultureInfo culture = CultureInfo.InvariantCulture;
        string some = Join(missing.Ranges.Take(ShownRangesMax).Select(range =>
            string.Create(culture, $"{range.First}{(range.First == range.Last ? "" : $"..{range.Last}")}")));
        string more = missing.Ranges.Count > ShownRangesMax ? ", and others" : "";
        report(string.Create(
            culture, $"FAILED: results of {missing.Count} of {record.Requested.Count} seeds are missing: {some}{more}"));
        return 1;
    }

    /// <summary>
    /// Reports faults never injected, states never reached and violated timing requirements; returns the exit code.
    /// </summary>
    public static int CheckCoverage(CampaignRecord record, IEnumerable<Requirement> requirements, Action<string> report)
    {
        SimCampaign campaign = record.Campaign;

        // If a fault was never injected in any world, the run has not shown that the cluster survives it. With a custom
        // number of servers or zones, some of the swarm's fault kinds cannot be injected.
        bool isDefaultShape = record is { Servers: null, Zones: null };
        bool expectsAllFaults = !record.Faults.IsSwarm || (isDefaultShape && campaign.Worlds >= CoverageSeedsMin);
        IReadOnlyList<FaultKind> neverInjected = expectsAllFaults ? campaign.NeverStruck(record.Faults.Kinds) : [];
        if (neverInjected.Count > 0)
        {
            report(record.Faults.IsSwarm
                ? $"FAILED: faults that never occurred in any of these worlds: {Join(neverInjected.Select(FaultCounts.NameOf))}"
                : $"FAILED: {MissingFaults.Name}: {MissingFaults.DescribeCampaign(neverInjected)}");
        }

        // The same holds for a state that none of a very large number of worlds has reached.
        IReadOnlyList<SimState> unreached = isDefaultShape && RequiresStates(record.Engine)
            ? MissingStates(campaign.Reached, campaign.Worlds, record.Faults, record.Duration)
            : [];
        if (unreached.Count > 0)
        {
            report(
                $"FAILED: states that were never reached in any of these worlds: {Join(unreached.Select(StatesReached.NameOf))}");
        }

        string[] violations = [.. requirements.Select(requirement => requirement.Breach(campaign.Times)).OfType<string>()];
        foreach (string violation in violations)
        {
            report($"FAILED: {violation}");
        }

        return neverInjected.Count == 0 && unreached.Count == 0 && violations.Length == 0 ? 0 : 1;
    }

    private static string Join(IEnumerable<string> names) => string.Join(", ", names);
}
