namespace RaftSim.Autopilot;

/// <summary>The phase of an upgrade migration. Source: Consul api/operator_autopilot.go, AutopilotUpgradeStatus.</summary>
public enum UpgradeStatus : byte
{
    /// <summary>All servers run the same version.</summary>
    Idle,

    /// <summary>There are newer servers, but too few to take over.</summary>
    AwaitNewVoters,

    /// <summary>The newer servers are being promoted.</summary>
    Promoting,

    /// <summary>The older servers are being demoted.</summary>
    Demoting,

    /// <summary>Leadership is being transferred to a newer server.</summary>
    LeaderTransfer,

    /// <summary>Only newer servers vote, but there are fewer of them than there were older ones.</summary>
    AwaitNewServers,

    /// <summary>The migration is done, and the older servers may be removed.</summary>
    AwaitServerRemoval,

    /// <summary>The migration is disabled.</summary>
    Disabled,
}

/// <summary>
/// An upgrade migration: which servers run the newest version, and which do not. All lists are sorted like
/// <see cref="AutopilotState.Voters"/>.
/// </summary>
public sealed record UpgradeInfo
{
    /// <summary>The current phase.</summary>
    public UpgradeStatus Status { get; init; }

    /// <summary>The newest version of any server, as that server reports it; empty for none.</summary>
    public string TargetVersion { get; init; } = "";

    /// <summary>How the upgrade began, even if the migration is disabled. Default: all servers run one version.</summary>
    internal UpgradeStart Start { get; init; }

    /// <summary>The servers that run the newest version.</summary>
    public UpgradeSide Target { get; init; } = UpgradeSide.Empty;

    /// <summary>The servers that run another version.</summary>
    public UpgradeSide Other { get; init; } = UpgradeSide.Empty;

    /// <summary>Both sides for each zone, without replicas, in ordinal order of the zones; empty without zones.</summary>
    public IReadOnlyList<UpgradeZone> Zones { get; init; } = [];
}

/// <summary>The servers on one side of a migration.</summary>
/// <param name="Voters">The voters.</param>
/// <param name="NonVoters">The non-voters.</param>
/// <param name="ReadReplicas">Read replicas, whether they are currently voters or not.</param>
public sealed record UpgradeSide(
    IReadOnlyList<ServerId> Voters, IReadOnlyList<ServerId> NonVoters, IReadOnlyList<ServerId> ReadReplicas)
{
    /// <summary>No servers.</summary>
    public static UpgradeSide Empty { get; } = new([], [], []);
}

/// <summary>Both sides of a migration in one zone.</summary>
/// <param name="Name">The name of the zone.</param>
/// <param name="Target">The servers that run the newest version.</param>
/// <param name="Other">The servers that run another version.</param>
public sealed record UpgradeZone(string Name, UpgradeSide Target, UpgradeSide Other);

/// <summary>A redundancy zone.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Servers">
/// All its servers except read replicas, sorted like <see cref="AutopilotState.Voters"/>.
/// </param>
/// <param name="Voters">The servers that vote.</param>
/// <param name="FailureTolerance">How many healthy servers may fail while one remains: one less than there are.</param>
public sealed record RedundancyZone(
    string Name, IReadOnlyList<ServerId> Servers, IReadOnlyList<ServerId> Voters, int FailureTolerance);
