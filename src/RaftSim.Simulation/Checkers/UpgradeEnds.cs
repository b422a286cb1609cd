using RaftSim.Autopilot;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that an upgrade completes if enough new servers stay healthy: no old server votes any more, and none leads.
/// If there are too few new servers, the old ones keep their votes. If upgrades are switched off, there is no upgrade.
/// The leader's state shows the progress and the newest version.
/// </summary>
internal static class UpgradeEnds
{
    public const string Name = "upgrade-ends";

    /// <summary>Returns what is wrong with the votes in the end; empty if they are right.</summary>
    public static string WhyNot(QuietView view)
    {
        if (!view.IsEnough || view.AreAllNeeded)
        {
            return "";
        }

        foreach (QuietServer server in view.Old.Where(view.Votes))
        {
            return $"s{server.True.Number} runs {server.True.VersionBy(view.Config)} and still votes, although there are "
                + "enough newer servers";
        }

        return "";
    }

    /// <summary>Returns what is wrong with the leader's report on the upgrade in the end; empty if it is right.</summary>
    public static string WhyNotSaid(QuietView view, UpgradeInfo? said)
    {
        if (said is null || Rulebook.CompareVersions(said.TargetVersion, view.Newest) != 0)
        {
            return $"the leader treats \"{said?.TargetVersion}\" as the newest version, but the newest is {view.Newest}";
        }

        bool isRight = (view.Config.DisableUpgradeMigration, view.IsMixed, view.Old.Any(view.Votes)) switch
        {
            (true, _, _) => said.Status == UpgradeStatus.Disabled,
            (_, false, _) => said.Status == UpgradeStatus.Idle,
            (_, _, false) => said.Status is UpgradeStatus.AwaitNewServers or UpgradeStatus.AwaitServerRemoval,
            _ => said.Status is not (UpgradeStatus.Disabled or UpgradeStatus.Idle or UpgradeStatus.AwaitServerRemoval),
        };
        return isRight ? "" : $"the leader says that the upgrade to {view.Newest} is at {said.Status}";
    }
}
