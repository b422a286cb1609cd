namespace RaftSim.Server;

// Decides about writes if the leader was lost before it answered. A command must never be applied twice, so one that is
// not repeatable is sent to another leader only when it certainly was not applied and never will be:
//
// 1. It is proposed in one term only, that of the leader it was sent to, and at most once (MayTake, Advance).
// 2. Terms never decrease along a log (dissertation §3.5), so every committed entry of that term comes before the first
//    committed entry of a later one.
// 3. This server handles every committed entry, in order. If it has seen an entry of a later term but not the command,
//    the command was never committed, and no later leader will commit it.
//
// The third point fails if this server does not see the entries or cannot recognize its own: a snapshot was installed,
// or the entry is a configuration, which names no command. The write may then have been applied (MayBeDone). A transfer
// of leadership has no entry at all. The callers of these requests wait for the old leader's answer, but not longer
// than one election timeout after this server has learned of the next leader.
public sealed partial class ServerNode
{
    // Sends writes that were certainly not applied to the next leader. Returns true if this may have changed the state
    // of the Raft engine.
    private bool SettleLostWrites(MonoTime now)
    {
        if (!_lostWrites.TrySettle(_applier.Submitted))
        {
            return false;
        }

        bool hasWaiting = _callers.Pending.WaitingCount > 0;
        AdvanceWaiting(now);
        ScheduleCheck(now);
        return hasWaiting;
    }
}
