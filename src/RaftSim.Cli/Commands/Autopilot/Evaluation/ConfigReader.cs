using RaftSim.Autopilot;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>Reads autopilot's settings.</summary>
internal static class ConfigReader
{
    /// <summary>Reads the settings under <c>config</c>. Missing settings have Nomad's defaults.</summary>
    public static AutopilotConfig Read(JsonInput input) => WithOverrides(AutopilotConfig.Default, input["config"]);

    /// <summary>Applies overrides to the settings. Settings without an override keep their values.</summary>
    public static AutopilotConfig WithOverrides(AutopilotConfig config, JsonInput overrides) => config with
    {
        CleanupDeadServers = overrides["CleanupDeadServers"].AsBool(config.CleanupDeadServers),
        LastContactThreshold = overrides["LastContactThreshold"].AsDuration(config.LastContactThreshold),
        MaxTrailingLogs = overrides["MaxTrailingLogs"].AsUInt64(config.MaxTrailingLogs),
        MinQuorum = overrides["MinQuorum"].AsUInt64(config.MinQuorum),
        ServerStabilizationTime = overrides["ServerStabilizationTime"].AsDuration(config.ServerStabilizationTime),
        EnableRedundancyZones = overrides["EnableRedundancyZones"].AsBool(config.EnableRedundancyZones),
        DisableUpgradeMigration = overrides["DisableUpgradeMigration"].AsBool(config.DisableUpgradeMigration),
        EnableCustomUpgrades = overrides["EnableCustomUpgrades"].AsBool(config.EnableCustomUpgrades),
    };

    /// <summary>Creates the inputs of a decision that depends only on the settings.</summary>
    public static AutopilotInputs Inputs(AutopilotConfig config, JsonInput input) => new()
    {
        Now = default,
        FirstStateTime = default,
        Config = config,
        RaftServers = [],
        KnownServers = [],
        Leader = default,
        IsLeader = true,
        LastIndex = default,
        LastTerm = default,
        ReconciliationEnabled = input["reconciliation_enabled"].AsBool(defaultValue: true),
    };
}
