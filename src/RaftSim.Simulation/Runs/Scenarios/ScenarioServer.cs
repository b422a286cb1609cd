namespace RaftSim.Simulation.Scenarios;

/// <summary>The description of one server in a scenario.</summary>
internal sealed record ScenarioServer
{
    /// <summary>The name; empty for the default names s0, s1 and so on.</summary>
    public string Name { get; init; } = "";

    /// <summary>The redundancy zone; empty for none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>The build version; empty for the default.</summary>
    public string Version { get; init; } = "";

    /// <summary>The custom upgrade version; empty for none.</summary>
    public string UpgradeVersion { get; init; } = "";

    /// <summary>Its priority for leadership.</summary>
    public int LeaderPriority { get; init; }

    /// <summary>Whether it is a read replica.</summary>
    public bool IsReplica { get; init; }

    /// <summary>Whether the server is already down when the run starts.</summary>
    public bool IsDown { get; init; }

    /// <summary>
    /// Whether it fails at the time of the described state, so that the others have not detected the failure yet.
    /// </summary>
    public bool HasJustFailed { get; init; }

    /// <summary>Whether it is down at the first event, detected or not.</summary>
    public bool IsDead => IsDown || HasJustFailed;

    /// <summary>
    /// For a declared non-voter, how long it has been healthy; null if the promotion policy decides its suffrage.
    /// </summary>
    public Duration? NonVoterHealthyFor { get; init; }

    /// <summary>Whether it is neither a read replica nor a declared non-voter.</summary>
    public bool IsVoter => !IsReplica && NonVoterHealthyFor is null;
}
