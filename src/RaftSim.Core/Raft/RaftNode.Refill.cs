namespace RaftSim.Raft;

// Refills a follower whose log has gone backwards, as when it returns with an older copy of its disk. The dissertation assumes
// that this never happens (§3.8), so its match index never falls.
//
// Safety argument (each hazard, and what prevents it):
// 1. A false report. Only the follower judges, by comparing its present log with an entry that it has acknowledged in its present
//    term. That entry was durable, and only a later term replaces it. So the age and order of messages do not matter.
// 2. A commit that counts a void acknowledgement. The leader resets the match index, and ignores every reply to an Append that it
//    sent before (Progress.Refills). What is committed stays committed, because the leader has it.
// 3. A follower that commits entries of its old copy, which a later leader has replaced. It takes the commit index of a heartbeat
//    only if it still has the acknowledged entry, and with it all earlier ones (§3.5).
internal sealed partial class RaftNode
{
    private readonly Queue<LogLoss> _logLosses = new();

    /// <inheritdoc/>
    public bool TryTakeLogLoss(out LogLoss loss) => _logLosses.TryDequeue(out loss);

    // Leader: handles a rejected heartbeat. Several may be on their way, and only the first one counts.
    private void Refill(Progress p, in RaftMessage rejection)
    {
        if (rejection.Refills == p.Refills && p.Match > LogIndex.Zero)
        {
            _logLosses.Enqueue(new(p.Id, p.Match));
            p.BeginRefill();
        }
    }

    // Follower: committed entries are the same in every log, and may be compacted.
    private bool LacksAcknowledgedEntry(in RaftMessage heartbeat) => heartbeat.Index > _commit
        && (heartbeat.LogTerm == Term.Zero
            ? heartbeat.Index > _log.LastIndex
            : !_log.Has(new(heartbeat.Index, heartbeat.LogTerm)));
}
