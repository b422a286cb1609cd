using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Trials;

/// <summary>
/// A script for a small world of its own, in which each request has one right outcome at one right time. Faults would excuse
/// almost any other outcome.
/// </summary>
/// <param name="Name">Describes what happens.</param>
/// <param name="PerMille">The share of the worlds with services that run it. It is low for a costly trial.</param>
/// <param name="Script">Forms the cluster, and tries it.</param>
internal sealed record Trial(string Name, int PerMille, Action<TrialCluster> Script)
{
    public static Trial[] All =>
    [
        .. TimeLimitTrials.All, .. LostWriteTrials.All, .. ReadTrials.All, .. SessionTrials.All, .. RecordTrials.All,
        .. WatchTrials.All, .. SkipTrials.All, .. ChecksumTrials.All, .. CrowdTrials.All, .. OperatorTrials.All,
    ];

    /// <summary>Runs the script, and fails the cluster's origin for a broken promise.</summary>
    public void Run(TrialCluster cluster)
    {
        cluster.Origin.Say($"in another world, {Name}");
        try
        {
            SimCallers.Guard(() => Script(cluster));
        }
        catch (SimulationFailedException failed)
        {
            Fail(failed.Result!.Violation!.Checker, failed.Result.Violation.Explanation);
        }
        catch (ViolationException violation)
        {
            Fail(violation.Checker, violation.Message);
        }

        cluster.Origin.Say("the other world has ended");
        cluster.Origin.Include(cluster.World);

        void Fail(string checker, string why) => cluster.Origin.Fail(checker, $"in another world, where {Name}: {why}");
    }
}
