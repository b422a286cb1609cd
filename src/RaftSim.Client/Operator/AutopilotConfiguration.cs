using System.Text.Json.Nodes;

namespace RaftSim.Client;

/// <summary>The cluster-wide autopilot settings.</summary>
public sealed record AutopilotConfiguration
{
    internal const string Path = "/v1/operator/autopilot/configuration";

    /// <summary>Whether dead servers are removed.</summary>
    public bool CleanupDeadServers { get; init; } = true;

    /// <summary>The maximum time without leader contact before a server is unhealthy.</summary>
    public TimeSpan LastContactThreshold { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The maximum number of log entries by which a healthy server may trail the leader.</summary>
    public ulong MaxTrailingLogs { get; init; } = 250;

    /// <summary>The minimum number of voters that dead server cleanup must leave.</summary>
    public ulong MinQuorum { get; init; }

    /// <summary>How long a server must be healthy before it is promoted to voter.</summary>
    public TimeSpan ServerStabilizationTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Whether each redundancy zone has one voter.</summary>
    public bool EnableRedundancyZones { get; init; }

    /// <summary>Whether upgrade migration is disabled, so that new servers are promoted regardless of their version.</summary>
    public bool DisableUpgradeMigration { get; init; }

    /// <summary>Whether upgrades use the servers' custom versions.</summary>
    public bool EnableCustomUpgrades { get; init; }

    /// <summary>The index of the first write.</summary>
    public ulong CreateIndex { get; init; }

    /// <summary>The index of the last write, which check-and-set compares.</summary>
    public ulong ModifyIndex { get; init; }

    internal static AutopilotConfiguration Read(JsonFields json) => new()
    {
        CleanupDeadServers = json[nameof(CleanupDeadServers)].Bool,
        LastContactThreshold = json[nameof(LastContactThreshold)].Duration ?? default,
        MaxTrailingLogs = json[nameof(MaxTrailingLogs)].Number,
        MinQuorum = json[nameof(MinQuorum)].Number,
        ServerStabilizationTime = json[nameof(ServerStabilizationTime)].Duration ?? default,
        EnableRedundancyZones = json[nameof(EnableRedundancyZones)].Bool,
        DisableUpgradeMigration = json[nameof(DisableUpgradeMigration)].Bool,
        EnableCustomUpgrades = json[nameof(EnableCustomUpgrades)].Bool,
        CreateIndex = json[nameof(CreateIndex)].Number,
        ModifyIndex = json[nameof(ModifyIndex)].Number,
    };

    internal string ToJson() => new JsonObject
    {
        [nameof(CleanupDeadServers)] = CleanupDeadServers,
        [nameof(LastContactThreshold)] = TimeSpanText.Format(LastContactThreshold),
        [nameof(MaxTrailingLogs)] = MaxTrailingLogs,
        [nameof(MinQuorum)] = MinQuorum,
        [nameof(ServerStabilizationTime)] = TimeSpanText.Format(ServerStabilizationTime),
        [nameof(EnableRedundancyZones)] = EnableRedundancyZones,
        [nameof(DisableUpgradeMigration)] = DisableUpgradeMigration,
        [nameof(EnableCustomUpgrades)] = EnableCustomUpgrades,
    }.ToJsonString();
}
