namespace RaftSim.Server;

// No server ignores an idempotency key, and none stops because of one during a rolling upgrade:
// 1. A keyed command has its own kind: in the log, when it is forwarded, and over gRPC. Once a cluster has used a key, so do its
//    snapshots, checkpoints and archives (SnapshotMap). Releases up to 0.13.0 refuse all of these, or stop at them.
// 2. Keys first enter the log, by a command or by a restore, when all servers in the latest configuration support them.
// 3. From then on, no older server is admitted, even before that entry is committed. A leader admits servers only after the
//    entries of earlier terms are applied. So later keys need not wait for a member that is down.
// 4. A refused command does not count as a use. The lookup of its key would, so before the first key, it is not logged. A
//    linearizable read then shows that there is no key at all.

/// <summary>Leader only: keeps idempotency keys and servers that do not support them apart.</summary>
internal sealed class KeyGate(ThisServer self, ClusterState state, Compatibility compatibility, CommandGate gate)
{
    private Term? _usedIn;

    /// <summary>Whether the log has keys, or may get them in this term.</summary>
    public bool IsUsed => state.HasUsedKeys || _usedIn == self.Raft.Term;

    /// <summary>Returns whether a request may bring keys into the log. Otherwise refuses it, or leaves it waiting.</summary>
    public bool TryApprove(PendingRequest pending) =>
        IsUsed || !compatibility.RefuseOrHoldIfUnsupported(pending, ClusterCommand.IdempotencyKeysLevel);

    /// <summary>Records that an entry brings keys into the log, in the same step in which it was approved.</summary>
    public void RecordUse() => _usedIn = self.Raft.Term;

    /// <summary>Returns the refusal of a keyed command, as long as this leader knows of no key.</summary>
    public ErrorReply? RefusalBeforeFirstKey(ServerRequest request) =>
        !IsUsed && CommandGate.Check(self, ref request) is null && request is ProposeRequest command
            ? gate.RefusalOfNewKey(command)
            : null;
}
