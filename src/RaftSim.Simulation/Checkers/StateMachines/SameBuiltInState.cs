namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks at the end of a run that servers that have emitted the same committed entries have the same built-in state, from the
/// log or from a snapshot. It is applied in the same step, ahead of the user's state machine.
/// </summary>
internal sealed class SameBuiltInState(IReadOnlyWorld world) : IBuiltInChecker
{
    /// <inheritdoc/>
    public string Name => "same-state";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.RunEnded += Compare;

    private void Compare()
    {
        SortedDictionary<LogIndex, (int Server, string State)> states = [];
        foreach (SimServer server in world.Servers)
        {
            if (server.Node is not { IsStarted: true } node || !server.IsObserved)
            {
                continue;
            }

            LogIndex emitted = node.Consensus!.Status.HandedOut;
            string state = $"{node.State.Autopilot} of {node.State.CreateIndex} and {node.State.ModifyIndex} at "
                + $"{node.State.SessionTime}";
            if (states.TryAdd(emitted, (server.Number, state)))
            {
                continue;
            }

            HasJudged = true;
            if (string.Equals(states[emitted].State, state, StringComparison.Ordinal))
            {
                continue;
            }

            throw new ViolationException(Name, $"servers {states[emitted].Server} and {server.Number} know "
                + $"everything up to {emitted} to be committed, but have {states[emitted].State}, and {state}");
        }
    }
}
