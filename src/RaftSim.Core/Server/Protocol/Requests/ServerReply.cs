using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>The single reply to a request: a result, a refusal (nothing was done), or "outcome unknown".</summary>
public abstract record ServerReply
{
    private protected ServerReply() { }

    /// <summary>
    /// In replies about settings and ACL records: the <see cref="ClusterState.RestoreIndexOffset"/>. The HTTP API adds it
    /// to their indexes, so that those stay monotonic after a restore into a new cluster.
    /// </summary>
    internal ulong RestoreIndexOffset { get; init; }
}

/// <summary>A command was committed and applied.</summary>
/// <param name="Index">The index of its entry; for a repeat in a session or with a key, that of the first command.</param>
/// <param name="Result">The state machine's result.</param>
public sealed record CommandReply(LogIndex Index, ReadOnlyMemory<byte> Result) : ServerReply
{
    /// <summary>For the commit of a restore: what it has done to the tokens; <see langword="null"/> for nothing.</summary>
    internal TokenChanges? TokenChanges { get; init; }
}

/// <summary>The state machine's result for a query.</summary>
/// <param name="Index">The state machine had applied everything up to this index when it ran the query.</param>
/// <param name="Result">The result.</param>
public sealed record QueryReply(LogIndex Index, ReadOnlyMemory<byte> Result) : ServerReply
{
    /// <inheritdoc cref="ClusterState.ReadFloor"/>
    internal LogIndex IndexFloor { get; init; }
}

/// <summary>A client session was opened.</summary>
/// <param name="Session">The session id.</param>
internal sealed record SessionReply(LogIndex Session) : ServerReply
{
    /// <summary>The cluster, for <see cref="ServerRequest.SessionCluster"/>. The client's own server adds it.</summary>
    public ClusterId Cluster { get; init; }
}

/// <summary>Leadership was transferred.</summary>
/// <param name="From">The server that led before.</param>
/// <param name="FromAddress">Its address.</param>
/// <param name="To">The server that leads now; the same one if it was already the leader.</param>
/// <param name="ToAddress">Its address.</param>
public sealed record TransferLeadershipReply(
    ServerId From, ServerAddress FromAddress, ServerId To, ServerAddress ToAddress) : ServerReply;

/// <summary>A part of a snapshot export.</summary>
/// <param name="Save">Identifies the export.</param>
/// <param name="Part">The number of the part, from 0.</param>
/// <param name="Last">The last entry that the state includes.</param>
/// <param name="Content">The bytes. The parts in order make up the state.</param>
/// <param name="IsLast">Whether it is the last part.</param>
/// <param name="StateMachine">The <see cref="IStateMachine.SnapshotName"/>.</param>
public sealed record SavedPartReply(
    ulong Save, ulong Part, LogPosition Last, ReadOnlyMemory<byte> Content, bool IsLast, string StateMachine) : ServerReply;

/// <summary>The request was executed. There is no further result.</summary>
public sealed record DoneReply : ServerReply;

/// <summary>One server of a Raft configuration, with what is known about it.</summary>
/// <param name="Id">The Raft id.</param>
/// <param name="Node">The member name <c>node.region</c>, or <c>(unknown)</c>.</param>
/// <param name="Address">The Raft address.</param>
/// <param name="IsLeader">Whether the responding server considers it the leader.</param>
/// <param name="Suffrage">Whether it votes.</param>
/// <param name="RaftProtocol">The protocol version as a string, or <c>unknown</c>.</param>
public sealed record RaftConfigurationServer(
    ServerId Id, string Node, ServerAddress Address, bool IsLeader, Suffrage Suffrage, string RaftProtocol);

/// <summary>The latest Raft configuration, committed or not.</summary>
/// <param name="Index">The index of its entry; 0 for none.</param>
/// <param name="Servers">Its servers, in its order.</param>
public sealed record RaftConfigurationReply(LogIndex Index, IReadOnlyList<RaftConfigurationServer> Servers) : ServerReply
{
    /// <summary>The responding server's commit index.</summary>
    public LogIndex Commit { get; init; }

    /// <summary>Temporarily removed servers: autopilot removed them because they failed, and they may rejoin.</summary>
    public IReadOnlyList<RaftConfigurationServer> Absent { get; init; } = [];
}

/// <summary>The autopilot configuration.</summary>
/// <param name="Config">The settings.</param>
/// <param name="CreateIndex">The index of the entry that first wrote it.</param>
/// <param name="ModifyIndex">The index of the entry that last wrote it.</param>
public sealed record AutopilotConfigReply(AutopilotConfig Config, LogIndex CreateIndex, LogIndex ModifyIndex) : ServerReply;

/// <summary>The result of writing a new autopilot configuration.</summary>
/// <param name="Applied">False if the check-and-set index did not match; nothing was changed in that case.</param>
public sealed record SetAutopilotConfigReply(bool Applied) : ServerReply;

/// <summary>The autopilot state.</summary>
/// <param name="State">The state; <see langword="null"/> before the first one of this leader.</param>
public sealed record AutopilotHealthReply(AutopilotState? State) : ServerReply
{
    /// <summary>The state's ages at the time of the reply.</summary>
    internal ReportAges? Ages { get; init; }
}

/// <summary>The explanation of the leader's autopilot.</summary>
/// <param name="Explanation">The explanation.</param>
internal sealed record AutopilotExplanationReply(AutopilotExplanation Explanation) : ServerReply
{
    /// <summary>The leader's recent commit statistics; <see langword="null"/> if it is simulated.</summary>
    internal CommitStats? Commits { get; init; }

    /// <summary>The servers that the leader hears from, although they were removed on purpose.</summary>
    internal IReadOnlyList<MembershipReason> RemovedServers { get; init; } = [];
}

/// <summary>Why a request failed. The values are part of the wire format and must never change; new ones may be added.</summary>
public enum ServerErrorKind : byte
{
    /// <summary>The leader refused the request or could not execute it; the message gives the reason. Nothing was done.</summary>
    Refused = 0,

    /// <summary>No leader was found within the RPC hold timeout. Nothing was done.</summary>
    NoLeader = 1,

    /// <summary>The leader has not committed an entry of its term yet. Nothing was done.</summary>
    NotReady = 2,

    /// <summary>The named server or record does not exist. Nothing was done.</summary>
    NotFound = 3,

    /// <summary>
    /// The leader was lost while the request was in flight. The request may have been executed, or may still be.
    /// </summary>
    OutcomeUnknown = 4,

    /// <summary>There are too many waiting requests, open sessions or live idempotency keys. Nothing was done.</summary>
    Busy = 5,

    /// <summary>
    /// Sent between servers only: the receiver does not lead. Nothing was done, so the sender may look for the leader again.
    /// </summary>
    NotLeader = 6,

    /// <summary>
    /// The client session is not open, or has evicted the result for this sequence number. The command may have been applied
    /// before, also if its client sent it only once: a server that forwards it retries, too.
    /// </summary>
    SessionGone = 7,

    /// <summary>The idempotency key belongs to another command, which has been executed. This one was not applied.</summary>
    KeyReused = 40,

    /// <summary>The command was applied before, with the same idempotency key, but its result was too large to keep.</summary>
    AlreadyApplied = 41,
}

/// <summary>The request has no result.</summary>
/// <param name="Kind">The kind of failure, and whether anything may have been done.</param>
/// <param name="Text">The error message for the client, without a prefix.</param>
/// <param name="Forwarded">Whether the failure came from the leader through another server.</param>
public sealed record ErrorReply(ServerErrorKind Kind, string Text, bool Forwarded = false) : ServerReply
{
    /// <summary>The cause, if <see cref="Kind"/> alone does not show it.</summary>
    public ReasonCode Reason { get; init; }

    /// <summary>
    /// Whether the refusal lasts only until every server is upgraded. It is not a <see cref="Reason"/>, because servers and
    /// sessions stop retrying a command only at <see cref="ReasonCode.CommandRefused"/>.
    /// </summary>
    internal bool AwaitsUpgrade { get; init; }
}

/// <summary>Records of the cluster.</summary>
/// <param name="Index">The index of the entry that last changed any record; 0 for none.</param>
/// <param name="Records">The requested records, ordered by name; <see langword="null"/> if the client already has them.</param>
internal sealed record RecordsReply(LogIndex Index, IReadOnlyList<ClusterRecord>? Records) : ServerReply
{
    /// <summary>
    /// If <see cref="Records"/> has only those that changed since <see cref="GetRecordsRequest.Known"/>, the names of those that
    /// were deleted since; otherwise <see langword="null"/>.
    /// </summary>
    public IReadOnlyList<string>? Deleted { get; init; }

    /// <inheritdoc cref="ClusterState.ReadFloor"/>
    public LogIndex IndexFloor { get; init; }
}

/// <summary>The result of writing records.</summary>
/// <param name="Applied">
/// Whether the records were written. They were not if a check-and-set index did not match, or if there would be more
/// than <see cref="Limits.RecordBytesMax"/>.
/// </param>
/// <param name="Index">The index of the entry.</param>
internal sealed record WriteRecordsReply(bool Applied, LogIndex Index) : ServerReply;
