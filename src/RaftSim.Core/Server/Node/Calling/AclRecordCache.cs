using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>An immutable, reader-specific view of the cluster's ACL records.</summary>
/// <typeparam name="T">The implementing type.</typeparam>
internal interface IAclRecordView<out T>
{
    /// <summary>Returns the view with a record added. The view must not contain its name yet.</summary>
    /// <param name="record">The record.</param>
    /// <param name="restoreIndexOffset">The <see cref="ServerReply.RestoreIndexOffset"/> that came with it.</param>
    T With(ClusterRecord record, ulong restoreIndexOffset);

    /// <summary>Returns the view with a record removed, if present.</summary>
    T Without(string name);
}

/// <summary>A step in refreshing an <see cref="AclRecordCache{T}"/>. The next step runs even if this one fails.</summary>
internal enum CatchUpStep
{
    /// <summary>Reads the local server's records.</summary>
    ReadLocal,

    /// <summary>Reads the leader's records, and waits for an election if necessary.</summary>
    ReadLeader,

    /// <summary>
    /// Reads the leader's records, unless that takes longer than <see cref="AclRecordCache{T}.LeaderTimeout"/>.
    /// </summary>
    ReadLeaderWithTimeout,

    /// <summary>Marks the cache as complete.</summary>
    Complete,
}

/// <summary>
/// A reader's cache of one server's records, such as the tokens that the operator API checks. It decides what to request, which
/// replies to apply, and when the cache can be trusted. The caller does the I/O, so the simulator runs the same logic.
/// </summary>
/// <typeparam name="T">The type of the view.</typeparam>
/// <param name="Prefix">The name prefix of the records.</param>
/// <param name="Empty">The view without any record.</param>
internal sealed record AclRecordCache<T>(string Prefix, T Empty)
    where T : class, IAclRecordView<T>
{
    /// <summary>
    /// The timeout for reading from the leader. A partitioned follower still reports its leader for a while, but must respond
    /// anyway.
    /// </summary>
    public Duration LeaderTimeout { get; } = Duration.Seconds(2);

    /// <summary>The records as of <see cref="Index"/>.</summary>
    public T View { get; private init; } = Empty;

    /// <summary>The index of the entry that last changed any record.</summary>
    public LogIndex Index { get; private init; }

    /// <inheritdoc cref="ClusterState.ReadFloor"/>
    public LogIndex IndexFloor { get; private init; }

    /// <summary>
    /// Whether the server has had a leader since its start, and has applied the log that it started with. Until then it may have
    /// only the records of its last snapshot, including a token that was deleted since.
    /// </summary>
    public bool IsComplete { get; init; }

    /// <summary>Whether a stale read would add nothing, given the server's <see cref="ClusterState.RecordsIndex"/>.</summary>
    public bool Includes(LogIndex published) => published <= Index;

    /// <summary>Returns the request for the changes since this cache's index.</summary>
    public GetRecordsRequest Request(bool isStale) =>
        new(Prefix, isStale) { Known = Index, OnlyChanges = true, IsCacheComplete = isStale && IsComplete };

    /// <summary>
    /// Applies the reply to a <see cref="Request"/> from this or an earlier version of the cache. Replies may arrive in any
    /// order.
    /// </summary>
    public AclRecordCache<T> With(RecordsReply reply, bool isStale)
    {
        AclRecordCache<T> cache = this with
        {
            IsComplete = IsComplete || !isStale, IndexFloor = LogIndex.Max(IndexFloor, reply.IndexFloor),
        };
        if (reply.Records is null || reply.Index <= Index)
        {
            return cache;
        }

        T kept = reply.Deleted?.Aggregate(View, static (rest, name) => rest.Without(name)) ?? Empty;
        foreach (ClusterRecord record in reply.Records)
        {
            kept = kept.Without(record.Name).With(record, reply.RestoreIndexOffset);
        }

        return cache with { View = kept, Index = reply.Index };
    }

    /// <summary>
    /// Whether <see cref="CatchUp"/> would read nothing, because the server is the leader. Its records must just have been read.
    /// </summary>
    /// <param name="role">The server's role after that read; <see langword="null"/> if it is not known.</param>
    public bool IsAuthoritative(RaftRole? role) => IsComplete && role == RaftRole.Leader;

    /// <summary>
    /// Whether an access decision based on this cache is valid without <see cref="CatchUp"/>. A denied token may be new, and one
    /// that allows a change may just have been deleted.
    /// </summary>
    public bool IsSufficient(bool isAllowed, bool isWrite) => IsComplete && isAllowed && !isWrite;

    /// <summary>
    /// Returns the steps that bring the cache up to date with the leader. They wait for an election only if the cache cannot be
    /// complete without one.
    /// </summary>
    /// <param name="agent">The server's status; <see langword="null"/> if it did not respond.</param>
    public IEnumerable<CatchUpStep> CatchUp(AgentReply? agent)
    {
        if (!IsComplete && !HasAppliedRecoveredLog(agent))
        {
            yield return CatchUpStep.ReadLeader;
            yield break;
        }

        if (!IsComplete)
        {
            // The server may have applied the rest of its log since the cache was filled.
            yield return CatchUpStep.ReadLocal;
        }

        bool isCompleteOnLeader = IsComplete && agent is { Status: { } status } && status.Leader == status.Self;
        if (agent is { Status.Leader.IsNone: false } && !isCompleteOnLeader)
        {
            yield return CatchUpStep.ReadLeaderWithTimeout;
        }

        yield return CatchUpStep.Complete;
    }

    // A leader may have truncated the recovered log and appended fewer entries.
    private static bool HasAppliedRecoveredLog(AgentReply? agent) => agent is { LeaderContact: not null, Status: { } status }
        && (status.Applied >= agent.RecoveredThrough || status.Applied >= status.LastIndex);
}
