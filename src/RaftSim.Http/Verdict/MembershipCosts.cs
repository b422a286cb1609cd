using RaftSim.Autopilot;
using static System.FormattableString;

namespace RaftSim.Http.Verdict;

/// <summary>Says what a change of membership or of the leader would do to the cluster.</summary>
internal static class MembershipCosts
{
    /// <summary>Says why the leader would refuse to remove a server of the Raft configuration; empty if it would not.</summary>
    public static string ObstacleToRemoval(ClusterStatus status, StatusServer server)
    {
        if (status is not { HasHealthReport: true, Voters: { } voters } || !server.IsVoter)
        {
            return "";
        }

        if (voters == 1)
        {
            return $"{server.Name} is the only voter: it cannot be removed.";
        }

        int running = status.Peers.Count(other => other != server && other is { IsVoter: true, IsDown: false });
        return running < AutopilotEngine.Quorum(voters - 1)
            ? $"{server.Name} cannot be removed now: too few of the other voters run. Start or remove the failed ones first."
            : "";
    }

    /// <summary>Returns the consequences of removing a server of the Raft configuration; empty without a health report.</summary>
    public static IEnumerable<string> OfRemoval(ClusterStatus status, StatusServer server)
    {
        if (status is not { HasHealthReport: true, Voters: { } voters } || ObstacleToRemoval(status, server) is not "")
        {
            yield break;
        }

        int working = status.WorkingVoters - (server.IsFailing ? 0 : 1);
        yield return server.IsVoter switch
        {
            false => $"{server.Name} is not a voter: removing it does not change the failure tolerance.",
            _ when working < AutopilotEngine.Quorum(voters - 1) =>
                $"{server.Name} is a voter. Without it too few healthy voters are left, and the cluster may stop.",
            _ => $"{server.Name} is a voter. Without it the cluster {DescribeTolerance(status, voters - 1, working)}.",
        };

        if (server.Role is StatusRole.Leader)
        {
            yield return $"{server.Name} is the leader. Writes pause for about a second, until another is elected.";
        }

        if (!server.IsDown)
        {
            yield return $"{server.Name} keeps running outside the cluster. To remove and stop it, run "
                + "\"raftsim server leave\" with its HTTP address in -address.";
        }
    }

    /// <summary>Says why a server of the Raft configuration cannot become the leader; empty if it can.</summary>
    public static string ObstacleToTransfer(ClusterStatus status, StatusServer server) => server switch
    {
        _ when string.Equals(server.Name, status.Leader, StringComparison.Ordinal) => $"{server.Name} is the leader already.",
        { IsVoter: false } => $"{server.Name} cannot take over: it has no vote.",
        _ when !status.IsAlive(server) => $"{server.Name} cannot take over: it does not respond.",
        _ => "",
    };

    /// <summary>Returns the consequences of transferring the leadership to a server; empty without a health report.</summary>
    public static IEnumerable<string> OfTransfer(ClusterStatus status, StatusServer server)
    {
        if (!status.HasHealthReport || ObstacleToTransfer(status, server) is not "")
        {
            yield break;
        }

        yield return $"Writes pause briefly while {server.Name} takes over from {status.Leader}.";
        if (server.IsFailing)
        {
            yield return $"{server.Name} is unhealthy: it may not be able to take over. In that case nothing changes.";
        }
    }

    /// <summary>Returns the consequences of joining a server of which only the address is known.</summary>
    public static IEnumerable<string> OfJoin(ClusterStatus status)
    {
        if (status.Peers.Count == 0)
        {
            yield return $"{status.QueriedServer} joins the cluster at that address and receives its state.";
            yield break;
        }

        yield return "Unless it is a member already, the server joins as a non-voter and receives a copy of all data.";
        yield return "Autopilot may promote it once it has been healthy for "
            + (status.Facts.Settings?.ServerStabilizationTime.ToString() ?? "ServerStabilizationTime")
            + ". A read replica never votes, and redundancy zones or an upgrade can keep a server from voting.";
        if (status is { HasHealthReport: true, Voters: { } voters })
        {
            yield return Invariant($"If it becomes one of {voters + 1} voters, the cluster ")
                + $"{DescribeTolerance(status, voters + 1, status.WorkingVoters + 1)}.";
        }
    }

    private static string DescribeTolerance(ClusterStatus status, int voters, int working)
    {
        int tolerance = AutopilotEngine.FailureTolerance(voters, working);
        return $"survives {(tolerance == 0 ? "no further failure" : ClusterStatus.Plural(tolerance, "more failure"))}"
            + (tolerance == status.FailureTolerance ? ", as before" : "");
    }
}
