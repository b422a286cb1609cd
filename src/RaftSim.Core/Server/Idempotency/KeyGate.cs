namespace RaftSim.Server;

// No server ignores an idempotency key, and none stops because of one during a rolling upgrade:
// 1. A keyed command has its own kind: in the log, when it is forwarded, and over gRPC. Once a cluster has used a key, so do its
//    snapshots, checkpoints and archives (SnapshotMap). Releases up to 0.13.0 refuse all of these, or stop at them.
// 2. Keys first enter the log, by a command or by a restore, when all servers in the latest configuration support them.
// 3. From then on, no older server is admitted, even before that entry is committed. A leader admits servers only after the
//    entries of earlier terms are applied. So later keys need not wait for a member that is down.

/// <summary>Leader only: keeps idempotency keys and servers that do not support them apart.</summary>
internal sealed class KeyGate(ThisServer self, ClusterState state, Compatibility compatibility)
{
    private Term? _approvedIn;

    /// <summary>Whether the log has keys, or may get them in this term.</summary>
    public bool IsUsed => state.HasUsedKeys || _approvedIn == self.Raft.Term;

    /// <summary>Returns whether a request may bring keys into the log. Otherwise refuses it, or leaves it waiting.</summary>
    public bool TryApprove(PendingRequest pending)
    {
        if (!IsUsed && compatibility.RefuseOrHoldIfUnsupported(pending, ClusterCommand.IdempotencyKeysLevel))
        {
            return false;
        }

        _approvedIn = self.Raft.Term;
        return true;
    }
}
