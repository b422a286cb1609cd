namespace RaftSim.Server;

// No server stops during a rolling upgrade because a restore keeps revocations:
// 1. Such a commit enters the log only while all servers in the latest configuration support it.
// 2. From then on, no older server is admitted, even before that entry is committed. A leader admits servers only after the
//    entries of earlier terms are applied.

/// <summary>Leader only: decides whether a restore follows the rule of <see cref="RestoredTokens"/>.</summary>
internal sealed class RevocationGate(ThisServer self, ClusterState state, Compatibility compatibility)
{
    private const int Level = ClusterCommand.RevocationsLevel;

    private Term? _usedIn;

    /// <summary>Whether the log has such a commit, or may get one in this term.</summary>
    public bool IsUsed => state.HasKeptRevocations || _usedIn == self.Raft.Term;

    // The recorded level covers a member that is down.
    private bool IsSupported => compatibility.IsSupportedByAll(Level)
        || (state.CommonVersion.CommandLevel >= Level && !compatibility.IsAnyKnownBelow(Level));

    /// <summary>Returns the commit of a restore as it must be proposed, in this same step.</summary>
    public RestoreStep Approve(RestoreStep commit, SnapshotManifest saved)
    {
        // If no token can survive, both rules have the same effect, and servers of release 0.14.0 may still join.
        bool hasTokens = commit.Caller.Length > 0 || saved.Records.Any(static record => record.IsToken);
        if (!hasTokens || !IsSupported || !ArchiveOrigin.IsOwn(saved, self.Cluster, self.Raft.Configuration))
        {
            return commit;
        }

        _usedIn = self.Raft.Term;
        return commit with { KeepsRevocations = true };
    }
}
