namespace RaftSim.Autopilot;

/// <summary>
/// The autopilot's settings, replicated by Raft. Source: Nomad api/operator_autopilot.go, AutopilotConfiguration.
/// </summary>
/// <remarks>
/// A new instance has the defaults. Source generators mishandle init-only properties: generated JSON code reads a missing setting
/// as zero, and the generated configuration binder sets none.
/// </remarks>
public sealed record AutopilotConfig
{
    /// <summary>The settings that a first leader writes if no others were configured (Nomad's defaults).</summary>
    public static AutopilotConfig Default => new();

    /// <summary>Whether dead servers are removed. Nomad's default: true.</summary>
    [Setting(SettingGroup.Autopilot, "Remove dead servers")]
    public bool CleanupDeadServers { get; init; } = true;

    /// <summary>
    /// The maximum time without leader contact before a server counts as unhealthy. Any value is stored; Nomad's default: 200 ms.
    /// A server reports that time itself. If it is cut off, its last stats count until <c>FailureTimeout</c>, as in Nomad.
    /// </summary>
    [Setting(SettingGroup.Autopilot, "Maximum time without leader contact before a server is unhealthy")]
    public Duration LastContactThreshold { get; init; } = Duration.Milliseconds(200);

    /// <summary>
    /// How many entries a server may trail the leader by before it counts as unhealthy. Nomad's default: 250.
    /// </summary>
    [Setting(SettingGroup.Autopilot, "Maximum number of log entries that a healthy server may be behind")]
    public ulong MaxTrailingLogs { get; init; } = 250;

    /// <summary>
    /// The minimum number of voters that pruning, and an upgrade without zones, must leave. Nomad's default: 0.
    /// </summary>
    [Setting(SettingGroup.Autopilot,
        "Minimum number of voters left by dead server cleanup and, without redundancy zones, by an upgrade")]
    public ulong MinQuorum { get; init; }

    /// <summary>
    /// How long a server must be healthy before it is promoted. Any value is stored; Nomad's default: 10 s. Until a leader has
    /// led for this long, it promotes healthy servers at once, as raft-autopilot does.
    /// </summary>
    [Setting(SettingGroup.Autopilot, "How long a server must be healthy before it is promoted")]
    public Duration ServerStabilizationTime { get; init; } = Duration.Seconds(10);

    /// <summary>Whether one voter per redundancy zone is kept. Default: false.</summary>
    [Setting(SettingGroup.Autopilot, "Keep one voter for each redundancy zone")]
    public bool EnableRedundancyZones { get; init; }

    /// <summary>Whether the upgrade migration is disabled. Default: false.</summary>
    [Setting(SettingGroup.Autopilot, "Disable upgrade migration")]
    public bool DisableUpgradeMigration { get; init; }

    /// <summary>Whether servers' custom upgrade versions are used. Default: false.</summary>
    [Setting(SettingGroup.Autopilot, "Use the servers' custom upgrade versions")]
    public bool EnableCustomUpgrades { get; init; }
}
