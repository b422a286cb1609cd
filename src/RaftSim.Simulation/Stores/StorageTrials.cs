using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Stores;

/// <summary>
/// Ends a world with a trial of storage. Trials use nothing of that world: they need states that faults seldom produce, and
/// outcomes that faults would excuse.
/// </summary>
internal sealed class StorageTrials(SimWorld world) : IFinalCheck
{
    /// <summary>All trials. The seeds take turns with them.</summary>
    public static Trial[] All =>
    [
        new("folders are forged", Forgeries.Run),
        new("a log is written to a disk that is often full", static random => new LogTrial(random, copiesOnWrite: false).Run()),
        new("a log is written to a copy-on-write disk", static random => new LogTrial(random, copiesOnWrite: true).Run()),
        new("a log has large segments", static random => new LargeLogTrial(random).Run()),
        new("snapshots are interrupted at each step", SnapshotStoreTrial.Run),
        new("a state is copied outside of a server", static random => new StateStreamTrial(random).Run()),
        .. FetchTrials.All, .. OwnSnapshotTrials.All, .. StartTrials.All, .. DiskStateTrials.All,
    ];

    /// <inheritdoc/>
    public string Name => Trial.Name;

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; }

    /// <summary>Runs the trial of the world's seed, unless the world tests a user's state machine.</summary>
    public void Finish()
    {
        if (world.Answers is null && All is var all)
        {
            Run(all[world.Seed % (ulong)all.Length]);
        }
    }

    /// <summary>Runs a trial, and fails the world for a broken promise.</summary>
    internal void Run(Trial trial)
    {
        HasJudged = true;
        try
        {
            trial.Run(Draw.Of(world.Seed, Concern.StorageTrial).Stream());
        }
        catch (Exception exception)
        {
            string what = exception switch
            {
                ViolationException => exception.Message,
                SimulationFailedException { Result.Violation: { } violation } => violation.Explanation,
                _ => $"it threw {exception}",
            };
            world.Fail(Name, $"in a trial in which {trial.Description}: {what}");
        }
    }
}
