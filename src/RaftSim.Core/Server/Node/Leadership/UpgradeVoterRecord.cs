using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Carries the <see cref="UpgradeVoters"/> record from one Raft configuration to the next, because autopilot and Raft do not
/// reference each other. It contains no policy.
/// </summary>
internal static class UpgradeVoterRecord
{
    /// <summary>Adds the record to a change.</summary>
    /// <param name="change">The change.</param>
    /// <param name="configuration">The configuration before the change.</param>
    /// <param name="state">The latest state of the leader's autopilot.</param>
    /// <param name="isRequested">
    /// Whether a removal was requested by an operator or the server itself, rather than by autopilot.
    /// </param>
    /// <param name="isReplica">Whether a server that is added is a read replica.</param>
    public static ConfigurationChange AttachTo(
        in ConfigurationChange change, Configuration configuration, AutopilotState? state, bool isRequested,
        bool isReplica = false)
    {
        UpgradeVoters voters = new(
            configuration.Upgrade,
            AutopilotView.ServersOf(configuration),
            [.. configuration.Absent.Where(static server => server.IsMissed).Select(static server => server.Id)],
            configuration.GivenUp,
            state);
        UpgradeRecord update = change.Kind switch
        {
            ConfigurationChangeKind.AddNonVoter => voters.Added(change.Server, isReplica),
            ConfigurationChangeKind.Promote => voters.Promoted(),

            // It may be the first half of a removal, after which the voter would still count.
            ConfigurationChangeKind.Demote when change.IsUnrecorded => voters.Removed(change.Server, isRequested: false),
            ConfigurationChangeKind.Demote => voters.Demoted(change.Server),
            ConfigurationChangeKind.Remove => voters.Removed(change.Server, isRequested),
            _ => voters.Unchanged(),
        };
        return change with
        {
            Upgrade = update.Start.Voters > 0 ? update.Start : default,
            GivenUp = update.Retired,
            IsUncounted = !voters.CountsWhileAbsent(change.Server),
        };
    }
}
