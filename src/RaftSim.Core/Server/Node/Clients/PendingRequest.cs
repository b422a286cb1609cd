namespace RaftSim.Server;

/// <summary>The stages of a request.</summary>
internal enum PendingStage
{
    /// <summary>Nothing has been done yet: the request waits for a leader, or for the leader to be ready.</summary>
    Waiting,

    /// <summary>The request was sent to the leader.</summary>
    Forwarded,

    /// <summary>The request is in this leader's log.</summary>
    Proposed,

    /// <summary>The request is a read, and waits for a majority to confirm that this server still leads.</summary>
    Reading,

    /// <summary>The request is a query that was passed to the state machine.</summary>
    Querying,

    /// <summary>The request is the leadership transfer in progress.</summary>
    Transferring,

    /// <summary>The request is a query on a follower, and waits until that server has reached its read index.</summary>
    CatchingUp,
}

/// <summary>The server that forwarded a request, and the term in which it considered this server the leader.</summary>
internal readonly record struct ForwardOrigin(ServerId Id, DiskId Disk, ServerAddress Address, Term Term);

/// <summary>A request that has not received its reply yet.</summary>
internal sealed class PendingRequest(in CommandId command, ServerRequest request)
{
    /// <summary>The request's id.</summary>
    public CommandId Command { get; } = command;

    /// <summary>The request itself.</summary>
    public ServerRequest Request { get; } = request;

    /// <summary>The client's correlation id, if the client is local.</summary>
    public ulong? RequestId { get; init; }

    /// <summary>Where to send the reply, if another server forwarded the request.</summary>
    public ForwardOrigin? ForwardedBy { get; init; }

    /// <summary>The current stage.</summary>
    public PendingStage Stage { get; set; }

    /// <summary>When this server received the request.</summary>
    public MonoTime ReceivedAt { get; init; }

    /// <summary>The deadline after which the outcome is reported as unknown.</summary>
    public MonoTime Deadline { get; init; }

    /// <summary>Why the request is blocked, if the reason is not a missing leader.</summary>
    public string? BlockedReason { get; set; }

    /// <summary>Whether this leader has deferred the request's command until the log has capacity.</summary>
    public bool IsDeferred { get; set; }

    /// <summary>When the request was sent to the leader.</summary>
    public MonoTime SentAt { get; set; }

    /// <summary>The leader that the request was sent to.</summary>
    public ServerId SentTo { get; set; }

    /// <summary>The message that was sent to that leader.</summary>
    public ForwardedRequest? Message { get; set; }

    /// <summary>How often the <see cref="Retransmitter"/> has sent that message again.</summary>
    public int Retransmissions { get; set; }

    /// <summary>The round trips of its probe since the latest copy.</summary>
    public int RoundTrips { get; set; }

    /// <summary>Whether the request's entry was committed. The state machine then has the result, or will have it.</summary>
    public bool IsCommitted { get; set; }

    /// <summary>The term of the leader that the request was sent to, or the term of its entry in the log.</summary>
    public Term Term { get; set; }

    /// <summary>
    /// The index of the request's entry in the log; for a read, its read index; for a query that was passed to the state
    /// machine, the index of the last entry applied before it.
    /// </summary>
    public LogIndex Index { get; set; }

    /// <summary>For the commit of a restore, once it is committed: what its reply reports.</summary>
    public TokenChanges? TokenChanges { get; set; }

    /// <summary>For a join request: the progress so far.</summary>
    public JoinAttempt? Join { get; set; }

    /// <summary>Set if this server is removing itself to leave the cluster.</summary>
    public LeaveAttempt? Leave { get; init; }

    /// <summary>
    /// Whether an earlier attempt may have succeeded. The reply must then not claim that the request had no effect.
    /// </summary>
    public bool MayBeApplied { get; set; }
}
