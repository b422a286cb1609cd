namespace RaftSim.Server;

/// <summary>Records in the form that their reader needs. An instance never changes.</summary>
/// <typeparam name="T">The type itself.</typeparam>
internal interface IRecordView<out T>
{
    /// <summary>Returns the view with a record whose name it does not have.</summary>
    /// <param name="record">The record.</param>
    /// <param name="shift">The <see cref="ServerReply.IndexShift"/> that came with it.</param>
    T With(ClusterRecord record, ulong shift);

    /// <summary>Returns the view without a record, which it may not have.</summary>
    T Without(string name);
}

/// <summary>A step that brings a <see cref="RecordCopy{T}"/> up to date. The next one follows even if it has failed.</summary>
internal enum CatchUpStep
{
    /// <summary>Reads the server's own records.</summary>
    ReadOwn,

    /// <summary>Reads the leader's records, and waits for an election if necessary.</summary>
    AskLeader,

    /// <summary>
    /// Reads the leader's records, unless that takes longer than <see cref="RecordCopy{T}.Patience"/>.
    /// </summary>
    AskLeaderBriefly,

    /// <summary>Marks the copy as complete.</summary>
    Complete,
}

/// <summary>
/// A reader's copy of one server's records, such as the tokens that the operator API checks. It decides what to ask, which
/// replies count, and when the copy can be trusted. The caller sends the requests, so the simulator runs the same decisions.
/// </summary>
/// <typeparam name="T">The form of the records.</typeparam>
/// <param name="Prefix">The beginning of the records' names.</param>
/// <param name="Empty">The view without any record.</param>
internal sealed record RecordCopy<T>(string Prefix, T Empty)
    where T : class, IRecordView<T>
{
    /// <summary>A follower that is cut off names its leader for a while, and must answer nevertheless.</summary>
    public Duration Patience { get; } = Duration.Seconds(2);

    /// <summary>The records after <see cref="Index"/>.</summary>
    public T Known { get; private init; } = Empty;

    /// <summary>The index of the entry that last changed any record.</summary>
    public LogIndex Index { get; private init; }

    /// <summary>
    /// Whether the server has had a leader since its start, and has applied the log that it started with. Until then it may have
    /// only the records of its last snapshot, including a token that was deleted since.
    /// </summary>
    public bool IsComplete { get; init; }

    /// <summary>Whether a stale read would add nothing, given the server's <see cref="ClusterState.RecordsIndex"/>.</summary>
    public bool Includes(LogIndex published) => published <= Index;

    /// <summary>Returns the request for the changes since this copy.</summary>
    public GetRecordsRequest Request(bool isStale) => new(Prefix, isStale) { Known = Index, OnlyChanges = true };

    /// <summary>Adds the reply to a <see cref="Request"/> of this copy or an earlier one, in any order.</summary>
    public RecordCopy<T> With(RecordsReply reply, bool isStale)
    {
        RecordCopy<T> copy = this with { IsComplete = IsComplete || !isStale };
        if (reply.Records is null || reply.Index <= Index)
        {
            return copy;
        }

        T kept = reply.Deleted?.Aggregate(Known, static (rest, name) => rest.Without(name)) ?? Empty;
        return copy with
        {
            Known = reply.Records.Aggregate(kept, (all, one) => all.Without(one.Name).With(one, reply.IndexShift)),
            Index = reply.Index,
        };
    }

    /// <summary>
    /// Whether a verdict by this copy stands without <see cref="CatchUp"/>. A denied token may be new, and one that allows a
    /// change may just have been deleted.
    /// </summary>
    public bool IsEnough(bool isAllowed, bool isChange) => IsComplete && isAllowed && !isChange;

    /// <summary>
    /// Returns the steps that add what the leader has and the server lacks so far. They wait for an election only if the copy
    /// cannot be complete without one.
    /// </summary>
    /// <param name="agent">What the server says about itself; <see langword="null"/> if it did not answer.</param>
    public IEnumerable<CatchUpStep> CatchUp(AgentReply? agent)
    {
        if (!IsComplete && !HasAppliedOwnLog(agent))
        {
            yield return CatchUpStep.AskLeader;
            yield break;
        }

        if (!IsComplete)
        {
            // The server may have applied the rest of its log since the copy was made.
            yield return CatchUpStep.ReadOwn;
        }

        if (agent is { Status: { Leader.IsNone: false } status } && !(IsComplete && status.Leader == status.Self))
        {
            yield return CatchUpStep.AskLeaderBriefly;
        }

        yield return CatchUpStep.Complete;
    }

    // A leader may have replaced the end of that log by fewer entries.
    private static bool HasAppliedOwnLog(AgentReply? agent) => agent is { LeaderContact: not null, Status: { } status }
        && (status.Applied >= agent.RecoveredThrough || status.Applied >= status.LastIndex);
}
