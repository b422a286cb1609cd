using RaftSim.Raft;
using static RaftSim.Server.SettingNames;

namespace RaftSim.Server;

/// <summary>
/// Stops a single server that has, or is about to get, another member. Otherwise the setting would outlive the cluster of one,
/// and the server would form a second cluster when it loses its data.
/// </summary>
internal sealed class SingleServerGuard(ThisServer self, Shutdown shutdown, JoinState joinState)
{
    /// <summary>Stops this server if it must be single, and is not.</summary>
    public void StopIfNotAlone()
    {
        if (!self.Options.IsSingle)
        {
            return;
        }

        if (HasOtherMember())
        {
            shutdown.Fail(MembershipRemedies.ForSingleAmongOthers(self.Options.Name));
        }
        else if (self.HasEmptyLog && (joinState.IsJoining || !self.Cluster.IsNone))
        {
            shutdown.Fail($"{self.Options.Name} has no data, and a cluster with other servers expects it at "
                + $"{self.Options.Address}. Start it without {SingleServer}, and either bring its data back, or set {Join} and "
                + $"{Bind}. Only to form a new, empty cluster, give it another address and an empty data directory");
        }
    }

    private bool HasOtherMember()
    {
        foreach (ConfiguredServer server in self.Raft.LatestConfiguration.Servers)
        {
            if (server.Id != self.Id)
            {
                return true;
            }
        }

        return false;
    }
}
