using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that no configuration change records too few voters for an upgrade. A later leader knows only that number, so the
/// next upgrade would lose voters. Source: docs/reference/AUTOPILOT.md, "Upgrade in place".
/// </summary>
/// <param name="model">The reference model of autopilot.</param>
internal sealed class RecordedVoterTarget(AutopilotModel model) : IAutopilotStepChecker
{
    /// <inheritdoc/>
    public string Name => "voters-recorded";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ref readonly RaftStatus now = ref observation.Now;
        if (!observation.HasChangedConfiguration)
        {
            return;
        }

        HasJudged = true;
        int recorded = now.Configuration.Upgrade.Voters > 0 ? now.Configuration.Upgrade.Voters : now.Configuration.VoterCount;
        int min = model.VoterTargets.Of(now, observation.Log).Min;
        if (recorded < min)
        {
            throw new ViolationException(Name, $"configuration {now.ConfigurationIndex} of server {observation.Server} says "
                + $"that an upgrade must keep {recorded} voters, but it must keep {min}");
        }
    }
}
