using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Decides whether a server that names another leader to a sole voter is in a second cluster. A current or pruned member must do
/// so for the failure timeout, because after a pause it still names its former leader.
/// </summary>
internal sealed class OtherLeaderReports(ThisServer self)
{
    private readonly SortedDictionary<ServerId, MonoTime> _reportedSince = [];

    /// <summary>Records a response to an inquiry, and returns whether it shows a second cluster.</summary>
    public bool Confirm(in Envelope response, bool namesOtherLeader)
    {
        Configuration configuration = self.Raft.Configuration;
        bool isMember = configuration.Contains(response.From) || configuration.FindAbsent(response.From) is not null;
        if (!namesOtherLeader || !isMember)
        {
            _reportedSince.Remove(response.From);
            return namesOtherLeader;
        }

        _reportedSince.TryAdd(response.From, self.HandledAt);
        return self.Listening.Elapsed(_reportedSince[response.From], self.HandledAt) > self.Options.FailureTimeout;
    }

    /// <summary>Forgets the reports of a server that has returned to this one.</summary>
    public void Reset(ServerId server) => _reportedSince.Remove(server);
}
