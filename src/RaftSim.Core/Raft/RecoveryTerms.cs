namespace RaftSim.Raft;

// An offline recovery drops committed entries, which Raft rules out, and the servers that have them may return.
//
// Invariants, and the rules that keep them:
// 1. No log that lacks a recovery's entry is elected in a later term, so no lost server can replace the recovered entries. A
//    server does not campaign while a recovery lies between its last entry and its term. The built-in engine also does not reveal
//    its term to a server from before the recovery, which may run a release without that rule.
// 2. A server whose committed entries were replaced acknowledges no later entry, so it is no replica and cannot be elected. It
//    stops when a leader's log contradicts them (RaftLog.ContradictsCommitted). RecoveryGuard usually refuses it before that.
// 3. Such a server serves no consistent read. A follower first needs a committed entry of its leader's term (FollowerReads).
// 4. A cluster without a recovery is not affected. Only the third rule applies to its terms, and a read index already implies it.
// 5. A copy of a data directory that is recovered alone changes neither the configuration nor the term of its former cluster. It
//    needs no other server to lead, so it does not announce itself (ThisServer.IsRecoveredAlone).

/// <summary>Recognizes an offline recovery by its term, which is all that a log or a snapshot keeps of it.</summary>
internal static class RecoveryTerms
{
    /// <summary>The least by which a recovery raises the term. It is more than elections ever use.</summary>
    public const ulong Gap = 1 << 20;

    /// <summary>
    /// Whether a recovery lies between two terms. Half of the gap is slack for elections that the recovered server missed.
    /// </summary>
    public static bool SpansRecovery(Term earlier, Term later) => later > earlier && later.Value - earlier.Value >= Gap / 2;

    /// <summary>
    /// Returns the term for the entries that a recovery writes before its configuration. The recovery lies between the two terms,
    /// so a log that ends with such an entry does not campaign. The term is still a quarter of the gap above the stored one, more
    /// than elections use, and keeps the recovery's random offset.
    /// </summary>
    public static Term Preceding(Term recovery) => new(recovery.Value - (Gap / 4 * 3));

    /// <summary>Whether a term comes after any recovery.</summary>
    public static bool FollowsRecovery(Term term) => SpansRecovery(Term.Zero, term);
}
