using static System.FormattableString;

namespace RaftSim.Autopilot;

/// <summary>Finds outcomes of the settings that may be unintended. They may also be intended, so they are not logged.</summary>
internal static class AutopilotNotes
{
    /// <summary>The end of the note on older newcomers.</summary>
    public const string RollbackCommand = SetConfig + " -disable-upgrade-migration=true";

    private const string SetConfig = "raftsim operator autopilot set-config";

    /// <summary>Returns one line for each note. A suggested command ends its line.</summary>
    /// <param name="settings">The stored settings.</param>
    /// <param name="state">The servers.</param>
    /// <param name="addedAt">Returns the log index at which a server was added.</param>
    public static IEnumerable<string> Of(AutopilotConfig settings, AutopilotState state, Func<ServerId, LogIndex> addedAt)
    {
        // After an upgrade the older servers have no vote either, but they were there first.
        if (state.Upgrade is { Status: not (UpgradeStatus.Disabled or UpgradeStatus.AwaitNewVoters) } upgrade
            && upgrade.Target.Voters.Count > 0
            && upgrade.Other.NonVoters.Any(older => upgrade.Target.Voters.All(voter => addedAt(voter) < addedAt(older))))
        {
            yield return $"servers older than {upgrade.TargetVersion} have joined, and get no vote. If this is a rollback, set "
                + $"DisableUpgradeMigration: {RollbackCommand}";
        }

        int voters = SettingConflicts.VotersByZone(settings with { EnableRedundancyZones = true }, state);
        int candidates = state.Servers.Count(
            static one => one.Server.NodeStatus == NodeStatus.Alive && !ServerTraits.IsReadReplica(one.Server));
        bool hasTooFewZones = voters < 3 && candidates >= 3;
        if (hasTooFewZones && state.RedundancyZones.Count > 0)
        {
            yield return Invariant($"redundancy zones let only {voters} of {candidates} servers vote, so no voter may fail. ")
                + $"Use three zones, or turn EnableRedundancyZones off: {SetConfig} -enable-redundancy-zones=false";
        }

        if (!settings.EnableRedundancyZones && HasTag(ServerTraits.ZoneTag))
        {
            yield return "zone tags have no effect, because EnableRedundancyZones is off. " + (hasTooFewZones
                ? Invariant($"With it, only {voters} of the servers would vote")
                : $"To use them: {SetConfig} -enable-redundancy-zones=true");
        }

        if (!settings.EnableCustomUpgrades && HasTag(ServerTraits.VersionTag))
        {
            yield return "upgrade version tags have no effect, because EnableCustomUpgrades is off. "
                + $"To use them: {SetConfig} -enable-custom-upgrades=true";
        }

        if (settings.DisableUpgradeMigration && HasTag(ServerTraits.VersionTag))
        {
            yield return "upgrade version tags have no effect, because DisableUpgradeMigration is set";
        }

        if (!settings.CleanupDeadServers && HasTag(ServerTraits.PruneDelayTag))
        {
            yield return "prune delay tags have no effect, because CleanupDeadServers is off";
        }

        bool HasTag(string key) => state.Servers.Any(one => one.Server.Meta.GetValueOrDefault(key) is { Length: > 0 });
    }
}
