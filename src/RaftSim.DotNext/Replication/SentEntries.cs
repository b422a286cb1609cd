using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNextEntry = DotNext.Net.Cluster.Consensus.Raft.StateMachine.LogEntry;

namespace RaftSim.DotNext;

/// <summary>The entries that a leader sends to one member, and the member's answer.</summary>
/// <param name="sender">DotNext's sender, which reads the entries and returns the answer.</param>
/// <param name="term">The term of the leader.</param>
internal sealed class SentEntries(ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>> sender, long term)
    : ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>>
{
    // A member that lags gets the entries in parts. DotNext would send all of them at once, and again from the start if
    // that took longer than its timeout.
    private const long BytesMax = 1 << 20;

    /// <summary>The end of the log that the member has confirmed, or 0.</summary>
    public long Confirmed { get; private set; }

    /// <inheritdoc/>
    public bool LogEntryMetadataOnly => sender.LogEntryMetadataOnly;

    /// <inheritdoc/>
    public async ValueTask<Result<ReplicationStatus>> ReadAsync<TEntry, TList>(
        TList entries, long? snapshotIndex, CancellationToken token)
        where TEntry : IRaftLogEntry
        where TList : IReadOnlyList<TEntry>
    {
        int count = snapshotIndex is null ? CountToSend<TEntry, TList>(entries) : entries.Count;
        Result<ReplicationStatus> answer = count == entries.Count
            ? await sender.ReadAsync<TEntry, TList>(entries, snapshotIndex, token).ConfigureAwait(false)
            : await sender.ReadAsync<TEntry, TEntry[]>([.. entries.Take(count)], snapshotIndex, token).ConfigureAwait(false);
        for (int i = 0; i < count; i++)
        {
            if (entries[i] is DotNextEntry stored)
            {
                MappedPages.Release(stored);
            }
        }

        if (snapshotIndex is { } end && answer.Value.Result == HeartbeatResult.Rejected && answer.Term <= term)
        {
            // A member rejects a snapshot that it already has. This happens when its first answer was lost, and DotNext
            // would then send the same snapshot forever.
            answer = new() { Term = answer.Term, Value = new() { Result = HeartbeatResult.Replicated, LastIndex = end } };
        }

        if (answer.Value.Result is HeartbeatResult.ReplicatedWithLeaderTerm or HeartbeatResult.Replicated)
        {
            Confirmed = answer.Value.LastIndex;
        }

        return answer;
    }

    private static int CountToSend<TEntry, TList>(TList entries)
        where TEntry : IRaftLogEntry
        where TList : IReadOnlyList<TEntry>
    {
        long bytes = 0;
        for (int i = 0; i < entries.Count; i++)
        {
            bytes += entries[i].Length ?? 0;
            if (bytes > BytesMax)
            {
                return Math.Max(i, 1);
            }
        }

        return entries.Count;
    }
}
