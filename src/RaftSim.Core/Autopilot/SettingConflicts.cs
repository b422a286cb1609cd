using static System.FormattableString;

namespace RaftSim.Autopilot;

/// <summary>Finds settings that are valid individually, but conflict with each other.</summary>
internal static class SettingConflicts
{
    /// <summary>Returns one line for each conflict, which names both settings.</summary>
    /// <param name="settings">The settings of autopilot.</param>
    /// <param name="state">The servers.</param>
    /// <param name="heartbeatInterval">The leader's heartbeat interval.</param>
    /// <param name="contactIntervalMax">The time within which the engine contacts each follower in any case, if any.</param>
    public static IEnumerable<string> Of(
        AutopilotConfig settings, AutopilotState state, Duration heartbeatInterval, Duration? contactIntervalMax)
    {
        bool isContactedInTime = settings.LastContactThreshold > contactIntervalMax;
        if (settings.LastContactThreshold <= heartbeatInterval && !isContactedInTime)
        {
            yield return $"LastContactThreshold {settings.LastContactThreshold} is not above HeartbeatInterval "
                + $"{heartbeatInterval}, so working servers are reported as unhealthy and are not promoted";
        }

        if (!settings.EnableRedundancyZones)
        {
            yield break;
        }

        int voters = VotersByZone(settings, state);
        if ((ulong)voters < settings.MinQuorum && voters < state.Servers.Count - state.ReadReplicas.Count)
        {
            yield return Invariant($"EnableRedundancyZones lets only {voters} of the servers vote, one in each zone. ")
                + Invariant($"MinQuorum {settings.MinQuorum} limits only the removal of dead servers: add a zone");
        }
    }

    /// <summary>Returns how many servers may vote: one in each zone, and each one without a zone.</summary>
    public static int VotersByZone(AutopilotConfig settings, AutopilotState state)
    {
        string[] zones =
        [
            .. state.Servers.Where(static one => !ServerTraits.IsReadReplica(one.Server))
                .Select(one => ServerTraits.ZoneOf(one.Server, settings)),
        ];
        return zones.Count(static zone => zone.Length == 0)
            + new SortedSet<string>(zones.Where(static zone => zone.Length > 0), StringComparer.Ordinal).Count;
    }

    /// <summary>Returns one line for each read replica that votes, if autopilot cannot demote it.</summary>
    public static IEnumerable<string> OfReadReplicas(AutopilotState state, bool isReconciliationEnabled)
    {
        if (isReconciliationEnabled && state.ReadReplicas.Count < state.Servers.Count)
        {
            return [];
        }

        string reason = isReconciliationEnabled ? "the cluster has only read replicas" : "autopilot's reconciliation is off";
        return state.Servers.Where(static one => one.HasVotingRights && ServerTraits.IsReadReplica(one.Server))
            .Select(one => $"{AutopilotEngine.NameOf(one.Server)} votes despite NonVotingServer, because {reason}");
    }
}
