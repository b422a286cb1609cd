using RaftSim.Autopilot;
using RaftSim.Cli.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Cli.Settings;

/// <summary>Warns about settings that are specified and valid, but have no effect.</summary>
internal static class IgnoredSettings
{
    /// <summary>Warns about settings that belong to the other command, or that another setting overrides.</summary>
    public static void WarnAtStart(SettingValues values, string command, IReadOnlyList<Setting> known)
    {
        foreach (Setting other in KnownSettings.All.ExceptBy(
            known.Select(static one => one.Key), static one => one.Key, StringComparer.Ordinal))
        {
            values.WarnIgnored(other, $"\"raftsim {command}\" has no such setting");
        }

        if (values.Flag(KnownSettings.Ephemeral))
        {
            values.WarnIgnored(KnownSettings.DataDir, "--ephemeral keeps everything in memory");
        }
        else if (known.Contains(KnownSettings.ClusterDataDir) && values.TextOrNull(KnownSettings.DataDir) is "")
        {
            values.WarnIgnored(KnownSettings.DataDir, "it is empty, so the data is in the current directory");
        }

        if (values.TextOrNull(KnownSettings.AclFile) is not null && !values.Flag(KnownSettings.Acl))
        {
            values.WarnIgnored(KnownSettings.Acl, "--acl-file enables access control");
        }
    }

    /// <summary>Waits for a leader, and warns of settings that the cluster's stored ones override or disable.</summary>
    public static async Task WarnOfStoredOverridesAsync(
        SettingValues values, IOperator server, ClientHints hints, TimeProvider time, CancellationToken stopping)
    {
        static bool IsZero(object value) => value is 0UL or Duration { Nanos: 0 };
        Setting[] configured =
        [
            .. KnownSettings.Common.Where(static one => one.Property?.DeclaringType == typeof(AutopilotConfig))
                .Where(one => values.TextOrNull(one) is not null && !IsZero(values.Value(one))),
        ];
        Setting[] zones = [KnownSettings.RedundancyZone, KnownSettings.RedundancyZones];
        Setting[] versions = [KnownSettings.UpgradeVersion, KnownSettings.UpgradeVersions];
        bool hasTags = zones.Concat(versions).Any(one => values.TextOrNull(one) is not null);
        while (configured.Length > 0 || hasTags)
        {
            if (await server.RequestAsync(new GetAutopilotConfigRequest(Stale: false), stopping) is AutopilotConfigReply stored)
            {
                foreach (Setting setting in configured.Where(
                    one => !values.Value(one).Equals(one.Property!.GetValue(stored.Config))))
                {
                    string change = FormattableString.Invariant($"{setting.Option}={values.Value(setting)}").ToLowerInvariant();
                    string current = FormattableString.Invariant($"{setting.Property!.GetValue(stored.Config)}");
                    string action = hints.NeedsToken ? "set NOMAD_TOKEN and run" : "run";
                    string command = hints.CommandLineFor($"operator autopilot set-config {change}");
                    values.WarnIgnored(setting, $"the cluster has stored {current}; to change that, {action}: {command}");
                }

                if (!stored.Config.EnableRedundancyZones)
                {
                    Array.ForEach(zones, one => values.WarnIgnored(one, "the cluster has not set EnableRedundancyZones"));
                }

                if (!stored.Config.EnableCustomUpgrades)
                {
                    Array.ForEach(versions, one => values.WarnIgnored(one, "the cluster has not set EnableCustomUpgrades"));
                }

                return;
            }

            await Task.Delay(TimeSpan.FromSeconds(1), time, stopping);
        }
    }
}
