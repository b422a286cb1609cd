using System.Globalization;
using RaftSim.Autopilot;

namespace RaftSim.Simulation.Scenarios;

/// <summary>
/// Parses and formats autopilot settings as NAME=VALUE. Names are case-insensitive, and may be hyphenated like command-line
/// options.
/// </summary>
internal static class ScenarioSettings
{
    private const string FlagRule = "must be true or false";
    private const string CountRule = "must be a whole number, 0 or more";
    private const string TimeRule = "must be a time, such as 200ms or 10s";

    private static readonly string[] _usages =
    [
        "CleanupDeadServers=true|false", "LastContactThreshold=TIME", "MaxTrailingLogs=N", "MinQuorum=N",
        "ServerStabilizationTime=TIME", "EnableRedundancyZones=true|false", "DisableUpgradeMigration=true|false",
        "EnableCustomUpgrades=true|false",
    ];

    private static readonly string[] _names = [.. _usages.Select(static usage => usage.Split('=')[0])];

    /// <summary>Returns the name in a setting of the form NAME=VALUE; null if there is no such setting.</summary>
    public static string? NameOf(string setting) => _names.FirstOrDefault(name => IsSame(name, setting.Split('=')[0]));

    /// <summary>Changes one setting. Returns an error if it is invalid.</summary>
    public static LineError? TryRead(string setting, ref AutopilotConfig config)
    {
        string[] parts = setting.Split('=');
        string? name = NameOf(setting);
        if (parts.Length != 2 || name is null)
        {
            return new($"'{setting}' is not a setting: use {string.Join(", ", _usages)}", setting, _names);
        }

        string value = parts[1];
        bool isFlag = bool.TryParse(value, out bool flag);
        bool isCount = ulong.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out ulong count);
        bool isTime = Duration.TryParse(value, out Duration time, out _);
        (AutopilotConfig changed, bool isValid, string rule) = name switch
        {
            "CleanupDeadServers" => (config with { CleanupDeadServers = flag }, isFlag, FlagRule),
            "LastContactThreshold" => (config with { LastContactThreshold = time }, isTime, TimeRule),
            "MaxTrailingLogs" => (config with { MaxTrailingLogs = count }, isCount, CountRule),
            "MinQuorum" => (config with { MinQuorum = count }, isCount, CountRule),
            "ServerStabilizationTime" => (config with { ServerStabilizationTime = time }, isTime, TimeRule),
            "EnableRedundancyZones" => (config with { EnableRedundancyZones = flag }, isFlag, FlagRule),
            "DisableUpgradeMigration" => (config with { DisableUpgradeMigration = flag }, isFlag, FlagRule),
            "EnableCustomUpgrades" => (config with { EnableCustomUpgrades = flag }, isFlag, FlagRule),
            _ => throw new InvariantException($"the setting {name} is listed, but is not read"),
        };
        if (isValid)
        {
            config = changed;
        }

        return isValid ? null : new($"'{setting}': {rule}", setting);
    }

    /// <summary>Formats all settings in scenario syntax.</summary>
    public static string Format(AutopilotConfig config) => string.Create(
        CultureInfo.InvariantCulture,
        $"CleanupDeadServers={Flag(config.CleanupDeadServers)} LastContactThreshold={config.LastContactThreshold} "
            + $"MaxTrailingLogs={config.MaxTrailingLogs} MinQuorum={config.MinQuorum} "
            + $"ServerStabilizationTime={config.ServerStabilizationTime} "
            + $"EnableRedundancyZones={Flag(config.EnableRedundancyZones)} "
            + $"DisableUpgradeMigration={Flag(config.DisableUpgradeMigration)} "
            + $"EnableCustomUpgrades={Flag(config.EnableCustomUpgrades)}");

    private static string Flag(bool value) => value ? "true" : "false";

    private static bool IsSame(string name, string input) =>
        string.Equals(name, input.Replace("-", "", StringComparison.Ordinal), StringComparison.OrdinalIgnoreCase);
}
