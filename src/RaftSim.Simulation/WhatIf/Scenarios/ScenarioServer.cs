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

    /// <summary>Whether it is a read replica.</summary>
    public bool IsReplica { get; init; }

    /// <summary>Whether the server is already down when the run starts.</summary>
    public bool IsDown { get; init; }

    /// <summary>Whether it dies at the moment that the lines describe, so that the others have yet to notice.</summary>
    public bool HasJustDied { get; init; }

    /// <summary>Whether it is down at the first event, noticed or not.</summary>
    public bool IsDead => IsDown || HasJustDied;

    /// <summary>For a member without a vote, how long it has been healthy; null if it has its vote by the policy.</summary>
    public Duration? Waiting { get; init; }

    /// <summary>Whether no line denies it a vote.</summary>
    public bool Votes => !IsReplica && Waiting is null;
}
