namespace RaftSim.Autopilot;

/// <summary>The observed state of one server of a cluster, for <see cref="AutopilotEngine.Assess"/>.</summary>
/// <param name="Name">Its unique name.</param>
/// <param name="IsAlive">Whether your failure detector considers it alive. Only a server that is not alive is removed.</param>
public sealed record ObservedServer(string Name, bool IsAlive)
{
    /// <summary>Whether it is the leader. Default: no.</summary>
    public bool IsLeader { get; init; }

    /// <summary>Whether it is a voter. Default: yes.</summary>
    public bool IsVoter { get; init; } = true;

    /// <summary>The time since it has heard from the leader. Default: 0.</summary>
    public Duration LastContact { get; init; }

    /// <summary>The index of its last log entry. Default: <see langword="null"/>, for that of the leader.</summary>
    public ulong? LastIndex { get; init; }

    /// <summary>The term of its last log entry. Default: <see langword="null"/>, for that of the leader.</summary>
    public ulong? LastTerm { get; init; }

    /// <summary>For how long it has been healthy, which decides its promotion. Default: 0.</summary>
    public Duration HealthyFor { get; init; }

    /// <summary>Its version, for upgrade migration. Default: 1.0.0.</summary>
    public string Version { get; init; } = "1.0.0";

    /// <summary>Its redundancy zone. Default: none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Whether it must never vote. Default: no.</summary>
    public bool IsReadReplica { get; init; }
}

/// <summary>The result of <see cref="AutopilotEngine.Assess"/>: health, failure tolerance and the next actions.</summary>
public sealed class AutopilotAssessment
{
    internal AutopilotAssessment(
        AutopilotState state, IReadOnlyDictionary<string, string> unhealthy, IReadOnlyList<AutopilotAction> actions,
        IReadOnlyList<string> refusals)
    {
        IsHealthy = state.Healthy;
        FailureTolerance = state.FailureTolerance;
        Unhealthy = unhealthy;
        Actions = actions;
        Refusals = refusals;
    }

    /// <summary>Whether every server is healthy.</summary>
    public bool IsHealthy { get; }

    /// <summary>How many healthy voters may fail while a quorum remains.</summary>
    public int FailureTolerance { get; }

    /// <summary>The names of the unhealthy servers, each with the reason.</summary>
    public IReadOnlyDictionary<string, string> Unhealthy { get; }

    /// <summary>
    /// The next actions, in order. Execute them one at a time, stop at a failure, and assess the cluster again.
    /// </summary>
    public IReadOnlyList<AutopilotAction> Actions { get; }

    /// <summary>The actions that were blocked, each as one line with the reason.</summary>
    public IReadOnlyList<string> Refusals { get; }
}
