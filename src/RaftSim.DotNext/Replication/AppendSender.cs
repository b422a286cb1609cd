using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;

namespace RaftSim.DotNext;

/// <summary>Chooses the entries of each request to one follower in one term. Used by one task at a time.</summary>
/// <param name="log">The log.</param>
/// <param name="term">The term of the leader.</param>
/// <param name="heartbeat">How long a request may wait for entries from disk. It is then sent without them.</param>
internal sealed class AppendSender(NodeLog log, long term, TimeSpan heartbeat)
{
    // How far the last conflict has moved the next index back; 0 once the logs match.
    private long _backoff;

    // The index through which the logs are taken to match.
    private long _matched;

    /// <summary>The last index that the follower has acknowledged as durable, and is not known to have lost.</summary>
    public long DurableIndex { get; private set; }

    /// <summary>The highest index that a request has carried.</summary>
    public long SentThrough { get; private set; }

    /// <summary>The index that the last response has acknowledged, or 0.</summary>
    public long AckedIndex { get; private set; }

    /// <summary>Whether the last response shows that the follower has lost entries that it had acknowledged.</summary>
    public bool HasLostEntries { get; private set; }

    /// <summary>The last entry that was acknowledged without a retry, which shows that the follower's disk is fast.</summary>
    public long PromptIndex { get; private set; }

    /// <summary>Whether the follower needs entries or a snapshot that the leader must read from its disk.</summary>
    public bool WaitsForDisk { get; private set; }

    /// <summary>Whether the last request had the snapshot instead of entries.</summary>
    public bool IsSnapshot { get; private set; }

    /// <summary>
    /// Sends the first entries of a range, or the snapshot that has replaced them. The last index in the response is the one
    /// after which the next request must begin.
    /// </summary>
    public async ValueTask<Result<ReplicationStatus>> SendAsync(
        ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>> client, long from, long to, CancellationToken token)
    {
        if (_backoff > 0)
        {
            to = from - 1;
        }
        else if (from <= SentThrough)
        {
            // A retry adds no entries. On a slow disk they would need another sync, and it would time out like the first attempt.
            to = Math.Min(to, SentThrough);
        }

        // Read before the entries: if a compaction has made this wrong, the request has the snapshot.
        bool followsOwnEntry = log.TermAt(from - 1) == term;
        LogRead read = log.ReadAsLeader(term, from, to);
        if (read.Loaded is { } loaded)
        {
            await loaded.WaitAsync(heartbeat, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            read = log.ReadAsLeader(term, from, to);
        }

        IsSnapshot = read.Snapshot is not null;
        WaitsForDisk = IsSnapshot || read.Loaded is not null;
        long last = read.Snapshot?.Index ?? from + read.Entries.Count - 1;
        bool hasNewEntries = last > SentThrough;
        SentThrough = Math.Max(SentThrough, last);
        Result<ReplicationStatus> response = read.Snapshot is { } snapshot
            ? await client.ReadAsync<PlaceholderSnapshot, PlaceholderSnapshot[]>([snapshot], last, token).ConfigureAwait(false)
            : await client.ReadAsync<BufferedEntry, List<BufferedEntry>>(read.Entries, null, token).ConfigureAwait(false);
        AckedIndex = 0;
        HasLostEntries = response.Term <= term && ShowsLoss(response.Value, from - 1, followsOwnEntry);
        if (response.Term > term)
        {
            return response;
        }

        if (HasLostEntries)
        {
            ForgetAcknowledgements();
        }

        ReplicationStatus status = Interpret(response.Value, from - 1, last);
        if (hasNewEntries && AckedIndex > 0)
        {
            PromptIndex = AckedIndex;
        }

        return response with { Value = status };
    }

    /// <summary>Records that the follower has lost entries that it had acknowledged.</summary>
    public void ForgetAcknowledgements()
    {
        _matched = 0;
        DurableIndex = 0;
    }

    // One request is sent at a time, so a response is newer than every acknowledgement. The follower's log is too short, or has
    // another entry in the place of an acknowledged one. Only an entry of an earlier term may also be rejected as compacted.
    private bool ShowsLoss(ReplicationStatus status, long previous, bool followsOwnEntry) =>
        !IsSnapshot && status.Result == HeartbeatResult.Rejected
        && (status.LastIndex < DurableIndex || (previous <= DurableIndex && followsOwnEntry));

    private ReplicationStatus Interpret(ReplicationStatus status, long previous, long last)
    {
        // A follower rejects a snapshot that it already has, as after a lost response. DotNext would send it forever. Its
        // entries are committed, but the follower may not have synced them.
        bool hasSnapshot = IsSnapshot && status.Result == HeartbeatResult.Rejected;
        if (hasSnapshot)
        {
            status = status with { Result = HeartbeatResult.Replicated };
        }

        if (status.Result is HeartbeatResult.Replicated or HeartbeatResult.ReplicatedWithLeaderTerm)
        {
            _matched = last;
            DurableIndex = hasSnapshot ? DurableIndex : last;
            AckedIndex = last;
            _backoff = 0;
            return status with { LastIndex = last };
        }

        if (status.LastIndex < previous || previous == 0)
        {
            return status;
        }

        // A follower rejects an entry that it has compacted, unless that has the term at which its log starts. DotNext moves
        // forward only after a success, so it is told of one. Nothing is acknowledged.
        if (previous == _matched && previous < Math.Min(last, status.LastIndex))
        {
            _matched = last;
            return new() { Result = HeartbeatResult.Replicated, LastIndex = last };
        }

        // The logs conflict, and DotNext would go back by one entry. A step ends at the first entry of a term, because a longer
        // one could end among the compacted entries.
        _backoff = Math.Clamp(_backoff * 2, 1, previous);
        return status with { LastIndex = Math.Max(previous - _backoff, log.FirstOfTermAt(previous - 1)) };
    }
}
