using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNextEntry = DotNext.Net.Cluster.Consensus.Raft.StateMachine.LogEntry;

namespace RaftSim.DotNext;

/// <summary>A member list in a log.</summary>
/// <param name="Index">Its index.</param>
/// <param name="Term">Its term.</param>
/// <param name="FollowsServerEntry">Whether an entry of the server with that term is known to precede it.</param>
internal readonly record struct LoggedMemberList(long Index, long Term, bool FollowsServerEntry);

/// <summary>
/// Derives a commit index from the member lists among a log's entries. A leader appends a list only when the previous one is
/// committed, so the entries prove that commit even if the message with the commit index was cut off, or a crash has lost it.
/// </summary>
internal sealed class LoggedMemberLists : ILogEntryConsumer<IRaftLogEntry, long>
{
    /// <summary>Reads a range of the log, and returns <see cref="ProvenCommit"/> of its lists.</summary>
    public static LoggedMemberLists Reader { get; } = new();

    /// <inheritdoc/>
    public bool LogEntryMetadataOnly => true;

    /// <summary>Returns the index of the last list that a later one proves to be committed; 0 for none.</summary>
    /// <param name="lists">Consecutive member lists of a log, in their order.</param>
    public static long ProvenCommit(IReadOnlyList<LoggedMemberList> lists)
    {
        for (int next = lists.Count - 1; next > 0; next--)
        {
            // An offline recovery appends its list whether or not the previous one is committed. The terms alone do not show one:
            // if it is interrupted after it has stored its term, ordinary leaders continue from there. They begin with a no-op.
            if (lists[next].FollowsServerEntry || !MemberAdvertisement.SpansRecovery(lists[next - 1].Term, lists[next].Term))
            {
                return lists[next - 1].Index;
            }
        }

        return 0;
    }

    /// <inheritdoc/>
    public ValueTask<long> ReadAsync<TEntry, TList>(TList entries, long? snapshotIndex, CancellationToken token)
        where TEntry : IRaftLogEntry
        where TList : IReadOnlyList<TEntry>
    {
        List<LoggedMemberList> lists = [];
        long serverEntryTerm = 0;
        foreach (DotNextEntry entry in entries.OfType<DotNextEntry>())
        {
            if (entry.IsConfiguration)
            {
                lists.Add(new(entry.Index, entry.Term, entry.Term == serverEntryTerm));
            }
            else if (entry.CommandId is not null)
            {
                serverEntryTerm = entry.Term;
            }
        }

        return ValueTask.FromResult(ProvenCommit(lists));
    }
}
