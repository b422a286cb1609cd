using RaftSim.Autopilot;
using static System.FormattableString;
using static RaftSim.Http.Verdict.StatusServer;

namespace RaftSim.Http.Verdict;

/// <summary>
/// Describes an upgrade, and what its migration waits for. Rules: docs/reference/AUTOPILOT.md, "Upgrade migration".
/// </summary>
internal sealed class UpgradeProgress(ClusterStatus status)
{
    private readonly UpgradeInfo _upgrade = status.Facts.Upgrade ?? new();

    /// <summary>The state of the upgrade; null if all running servers have the same version.</summary>
    public string? Summary
    {
        get
        {
            string[] versions =
            [
                .. status.Peers.Where(static server => server.Version.Length > 0)
                    .CountBy(static server => server.Version, StringComparer.Ordinal)
                    .OrderBy(static version => UpgradeVersion.Parse(version.Key),
                        Comparer<UpgradeVersion>.Create(UpgradeVersion.Compare))
                    .Select(static version => Invariant($"{version.Value} on {version.Key}")),
            ];
            if (Activity is { } activity)
            {
                return $"to {_upgrade.TargetVersion}: autopilot {activity}"
                    + (versions.Length > 1 ? $" ({string.Join(", ", versions)})" : "");
            }

            return versions.Length > 1 ? $"the versions differ: {string.Join(", ", versions)}" : null;
        }
    }

    /// <summary>What the operator must do for the migration to continue; null if it needs nothing.</summary>
    public string? NextStep => _upgrade.Status switch
    {
        _ when MayBeRollback => null,
        UpgradeStatus.AwaitNewVoters => StepForNewVoters(),
        UpgradeStatus.AwaitNewServers => StepForNewServers(),
        UpgradeStatus.AwaitServerRemoval => $"Check that each old server is safe to stop, and remove it: {NamesOf(Old)}.",
        _ => null,
    };

    private string? Activity => _upgrade.Status switch
    {
        UpgradeStatus.AwaitNewVoters => "waits until there are enough new servers to replace the voters",
        UpgradeStatus.Promoting => "promotes the new servers",
        UpgradeStatus.Demoting => "demotes the old servers",
        UpgradeStatus.LeaderTransfer => "moves leadership to a new server",
        UpgradeStatus.AwaitNewServers or UpgradeStatus.AwaitServerRemoval when MayBeRollback =>
            "gives the older newcomers no vote",
        UpgradeStatus.AwaitNewServers => "waits for more new servers",
        UpgradeStatus.AwaitServerRemoval => "waits for you to remove the old servers",
        _ => null,
    };

    // The note has the step.
    private bool MayBeRollback =>
        status.Facts.Notes.Any(static note => note.Contains(AutopilotNotes.RollbackCommand, StringComparison.Ordinal));

    private StatusServer[] Old => Find([.. _upgrade.Other.Voters, .. _upgrade.Other.NonVoters, .. _upgrade.Other.ReadReplicas]);

    private StatusServer[] RunningNew => Array.FindAll(
        Find([.. _upgrade.Target.Voters, .. _upgrade.Target.NonVoters, .. _upgrade.Target.ReadReplicas]),
        static server => !server.IsDown);

    private string StepForUnstableServers =>
        $"Wait until the servers of version {_upgrade.TargetVersion} have been healthy for ServerStabilizationTime. If the "
        + "upgrade still waits then, start more of them.";

    // A read replica replaces only a read replica, and any other server only one of its own zone.
    private static (bool IsReplica, string Zone) KindOf(StatusServer server) =>
        server.Role is StatusRole.Replica ? (true, "") : (false, server.Zone);

    private static string Describe(int count, (bool IsReplica, string Zone) kind) =>
        ClusterStatus.Plural(count, kind.IsReplica ? "read replica" : "server")
        + (kind.Zone is "" ? "" : $" in zone {kind.Zone}");

    private string StepForNewVoters()
    {
        StatusServer[] oldVoters = Find(_upgrade.Other.Voters);
        StatusServer[] candidates = Array.FindAll(RunningNew, static server => server.Role is not StatusRole.Replica);
        StatusServer[] alone =
            [.. oldVoters.Where(voter => voter.Zone.Length > 0 && !candidates.Any(server => KindOf(server) == KindOf(voter)))];
        if (alone is [] && candidates.Count(static server => !server.IsVoter) >= Math.Max(1, oldVoters.Length))
        {
            return StepForUnstableServers;
        }

        string missing = alone is []
            ? "more servers that may vote"
            : string.Join(" and ", alone.Select(KindOf).Distinct().Select(static kind => Describe(1, kind)));
        StatusServer[] old = alone is [] ? Array.FindAll(Old, static server => server.Role is not StatusRole.Replica) : alone;
        return $"To continue the upgrade to {_upgrade.TargetVersion}, start {missing} with that version"
            + (old is [] ? "." : $", or upgrade {NamesOf(old)}.");
    }

    private string StepForNewServers()
    {
        StatusServer[] running = RunningNew;
        (StatusServer[] Old, int Missing)[] shortfalls =
        [
            .. from old in Old.GroupBy(KindOf)
               let missing = old.Count() - running.Count(server => KindOf(server) == old.Key)
               where missing > 0
               select (old.ToArray(), missing),
        ];
        if (shortfalls is [])
        {
            return StepForUnstableServers;
        }

        return $"To finish the upgrade to {_upgrade.TargetVersion}, start "
            + string.Join(" and ", shortfalls.Select(static shortfall => Describe(shortfall.Missing, KindOf(shortfall.Old[0]))))
            + $" with that version, or upgrade or remove {NamesOf(shortfalls.SelectMany(static shortfall => shortfall.Old))}.";
    }

    private StatusServer[] Find(IReadOnlyList<ServerId> ids) =>
        [.. status.Peers.Where(server => ids.Contains(new(server.Label.Id)))];
}
