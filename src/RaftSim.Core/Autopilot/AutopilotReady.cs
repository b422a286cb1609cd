namespace RaftSim.Autopilot;

/// <summary>The work that the driver hands to its shell.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AutopilotReady
{
    internal static AutopilotReady Nothing { get; } = new();

    /// <summary>The round for which to request stats; 0 for no request.</summary>
    public ulong StatsRound { get; init; }

    /// <summary>The servers to ask for their stats.</summary>
    public IReadOnlyList<ServerId> StatsFrom { get; init; } = [];

    /// <summary>The action to carry out now; report its result with <see cref="AutopilotDriver.ActionCompleted"/>.</summary>
    public AutopilotAction? Action { get; init; }

    /// <summary>The events since the last call.</summary>
    public IReadOnlyList<AutopilotEvent> Events { get; init; } = [];

    /// <summary>Whether a new state was computed.</summary>
    public bool StateUpdated { get; init; }
}
