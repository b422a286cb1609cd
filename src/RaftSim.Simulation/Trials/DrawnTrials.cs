using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Trials;

/// <summary>Runs the trials that a seed draws, after its world has recovered.</summary>
internal sealed class DrawnTrials(SimWorld world, Draw draw) : IFinalCheck
{
    /// <inheritdoc/>
    public string Name => TrialCluster.Name;

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; }

    /// <summary>The trials, each with its draws. These depend on its name, so a new trial changes no other.</summary>
    public IEnumerable<(Trial Trial, Draw Draw)> Drawn => Trial.All
        .Select(trial => (Trial: trial, Draw: draw.At(OutputDigest.Of(trial.Name, 0) >> 1)))
        .Where(static one => one.Draw.PerMille(Draw.OnlyValue, one.Trial.PerMille));

    /// <inheritdoc/>
    public void Finish()
    {
        foreach ((Trial trial, Draw own) in Drawn)
        {
            HasJudged = true;
            trial.Run(new TrialCluster(world, own.Stream()));
        }
    }
}
