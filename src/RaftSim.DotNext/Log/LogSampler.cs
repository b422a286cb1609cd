using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>Reads a node's Raft state for the checks of a fault test, while DotNext continues on its own threads.</summary>
internal sealed class LogSampler : ILogEntryConsumer<IRaftLogEntry, (long? Snapshot, Term[] Terms)>
{
    private static readonly LogSampler _reader = new();

    /// <inheritdoc/>
    public bool LogEntryMetadataOnly => true;

    /// <inheritdoc cref="ISampledConsensus.Sample"/>
    public static RaftSample? Sample(DotNextNode node, LogIndex from)
    {
        // The commit index is read before the entries and the term after them, so that concurrent changes cannot make the
        // commit index too high or the term too low for them.
        long elected = node.Log.ElectedTerm;
        long commit = node.Log.LastCommittedEntryIndex;
        long last = node.Log.LastEntryIndex;
        long first = Math.Max(1, (long)from.Value);
        using CancellationTokenSource giveUp = new();
        Task<(long? Snapshot, Term[] Terms)> read = node.Log.ReadAsync(_reader, first, last, giveUp.Token).AsTask();

        // The installation of a snapshot holds the log's lock while it waits for the caller's thread.
        giveUp.Cancel();
        ((Task)read).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
        if (read is not { IsCompletedSuccessfully: true, Result: var (snapshot, terms) } || node.Log.LastEntryIndex != last)
        {
            return null;
        }

        long term = node.Term;
        LogIndex start = new((ulong)(snapshot ?? first));
        return new(new((ulong)term), elected == term, new((ulong)commit), start, terms, node.MemberNames);
    }

    /// <inheritdoc/>
    public ValueTask<(long? Snapshot, Term[] Terms)> ReadAsync<TEntry, TList>(
        TList entries, long? snapshotIndex, CancellationToken token)
        where TEntry : IRaftLogEntry
        where TList : IReadOnlyList<TEntry> =>
        ValueTask.FromResult((snapshotIndex, entries.Select(static entry => new Term((ulong)entry.Term)).ToArray()));
}
