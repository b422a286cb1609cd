using RaftSim.Autopilot;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>A request from an operator or a program to a cluster. Any server accepts it.</summary>
public abstract record ServerRequest
{
    private protected ServerRequest() { }

    /// <summary>Whether the request can change anything.</summary>
    public abstract bool IsWrite { get; }

    /// <summary>Whether the request is idempotent. Servers then retry it until they get a reply.</summary>
    public virtual bool IsRepeatable => !IsWrite;

    /// <summary>Whether this is a stale read: the receiving server serves it from its local state, without a leader.</summary>
    public virtual bool IsStale => false;

    /// <summary>Whether this is a read that the state machine serves, which may be slow.</summary>
    internal bool IsStateRead => this is QueryRequest or SaveSnapshotRequest;

    /// <summary>The kind of log entry that the request becomes; <see langword="null"/> if it leaves no entry.</summary>
    internal virtual EntryKind? Entry => IsWrite ? EntryKind.Command : null;

    /// <summary>
    /// The <see cref="Announcement.CommandLevel"/> that a leader needs to support the request. If the request becomes a command,
    /// every member needs it.
    /// </summary>
    internal virtual int Level => ClusterCommand.OldestLevel;

    /// <summary>
    /// The activity that the request belongs to, as <c>traceparent</c> of W3C Trace Context; <see langword="null"/> for
    /// none. It is sent with the request and has no effect on it.
    /// </summary>
    internal string? TraceParent { get; init; }

    /// <summary>
    /// For a request in a client session: the cluster that has opened it, or none. A session id is an index, which another
    /// cluster at the same addresses may give to another client. The client's own server checks this, and does not forward it.
    /// </summary>
    internal ClusterId SessionCluster { get; init; }

    /// <summary>Returns an error message if the request exceeds the size limit; otherwise <see langword="null"/>.</summary>
    internal string? SizeProblem() => this switch
    {
        ProposeRequest propose => Limits.SizeError("command", propose.Payload.Length),
        QueryRequest query => Limits.SizeError("query", query.Query.Length),
        RestoreSnapshotRequest restore => Limits.SizeError("part of a state", restore.Payload.Length),
        _ => Limits.SizeError("request", RequestMap.SizeOf(this)),
    };
}

/// <summary>Appends a command for the user's state machine. Reply: <see cref="CommandReply"/>.</summary>
/// <param name="Payload">The command; at most <see cref="Limits.CommandBytesMax"/> bytes.</param>
public sealed record ProposeRequest(ReadOnlyMemory<byte> Payload) : ServerRequest
{
    /// <summary>
    /// The client session and the command's sequence number in it. The command is then applied only once, even if it is retried
    /// through other servers. Default: no session.
    /// </summary>
    internal SessionNumber? Session { get; init; }

    /// <summary>The idempotency key of a command without a session. Only its client retries it. Default: none.</summary>
    internal IdempotencyKey? Key { get; init; }

    /// <summary>Why a server has found a command with a key invalid. Its key is then only looked up.</summary>
    internal string? Refusal { get; init; }

    /// <inheritdoc/>
    public override bool IsWrite => true;

    /// <inheritdoc/>
    public override bool IsRepeatable => Session is not null;

    /// <summary>The <see cref="IStateMachine.RequiredVersion"/> according to the server that forwards the request.</summary>
    internal int RequiredVersion { get; init; }

    /// <summary>See <see cref="ShortenedCommand"/>. Empty if the payload is the whole command.</summary>
    internal ReadOnlyMemory<byte> RemovedParts { get; init; }
}

/// <summary>
/// Opens a client session, in which commands have sequence numbers. Reply: <see cref="SessionReply"/>. Source: dissertation §6.3.
/// </summary>
/// <param name="Lifetime">
/// The idle timeout of the session, in session time: <see cref="LifetimeMin"/> to <see cref="LifetimeMax"/>.
/// </param>
internal sealed record OpenSessionRequest(Duration Lifetime) : ServerRequest
{
    /// <summary>The shortest lifetime: a second.</summary>
    public static Duration LifetimeMin => Duration.Seconds(1);

    /// <summary>The longest lifetime: 30 days.</summary>
    public static Duration LifetimeMax => Duration.Seconds(30 * 24 * 3600);

    /// <summary>The default lifetime: an hour.</summary>
    public static Duration LifetimeDefault => Duration.Seconds(3600);

    /// <inheritdoc/>
    public override bool IsWrite => true;
}

/// <summary>A keep-alive for a client session. Reply: <see cref="DoneReply"/>.</summary>
/// <param name="Session">The session.</param>
/// <param name="OldestOpen">Cached results for lower sequence numbers are evicted, as with a command; 0 changes nothing.</param>
internal sealed record KeepSessionRequest(LogIndex Session, ulong OldestOpen = 0) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;

    /// <inheritdoc/>
    public override bool IsRepeatable => true;
}

/// <summary>Ends a client session, if it is open. Reply: <see cref="DoneReply"/>.</summary>
/// <param name="Session">The session.</param>
internal sealed record CloseSessionRequest(LogIndex Session) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;

    /// <inheritdoc/>
    public override bool IsRepeatable => true;
}

/// <summary>Reads the Raft configuration. Reply: <see cref="RaftConfigurationReply"/>.</summary>
/// <param name="Stale">Whether to read the local state, even without a leader.</param>
public sealed record GetRaftConfigurationRequest(bool Stale) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => Stale;
}

/// <summary>Removes a server from the Raft configuration, by id or by address. Reply: <see cref="DoneReply"/>.</summary>
/// <param name="Id">The id; <see langword="null"/> if the address is given. If it is empty, no server is found.</param>
/// <param name="Address">The address; <see langword="null"/> if the id is given. May be empty.</param>
public sealed record RemoveServerRequest(string? Id, string? Address) : ServerRequest
{
    /// <summary>Whether to reject the request while the server still responds to the leader.</summary>
    public bool OnlyFailed { get; init; }

    /// <inheritdoc/>
    public override bool IsWrite => true;

    internal override EntryKind? Entry => EntryKind.Configuration;
}

/// <summary>Reads the autopilot configuration. Reply: <see cref="AutopilotConfigReply"/>.</summary>
/// <param name="Stale">Whether to read the local state, even without a leader.</param>
public sealed record GetAutopilotConfigRequest(bool Stale) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => Stale;
}

/// <summary>Replaces the autopilot configuration. Reply: <see cref="SetAutopilotConfigReply"/>.</summary>
/// <param name="Config">The complete new configuration.</param>
/// <param name="Cas">Apply only if a configuration exists and this is its ModifyIndex; <see langword="null"/>: always.</param>
public sealed record SetAutopilotConfigRequest(AutopilotConfig Config, ulong? Cas) : ServerRequest
{
    /// <summary>Whether <see cref="Cas"/> includes <see cref="ServerReply.RestoreIndexOffset"/>.</summary>
    internal bool IsCasClientIndex { get; init; }

    /// <inheritdoc/>
    public override bool IsWrite => true;
}

/// <summary>Reads the leader's autopilot state. Reply: <see cref="AutopilotHealthReply"/>.</summary>
public sealed record GetAutopilotHealthRequest : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;
}

/// <summary>
/// Asks the leader's autopilot to explain the current situation. Reply: <see cref="AutopilotExplanationReply"/>.
/// </summary>
internal sealed record GetAutopilotExplanationRequest : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;
}

/// <summary>
/// Transfers leadership to another voter, given by id or by address. If neither is given, the voter with the most up-to-date log
/// is chosen. Reply: <see cref="TransferLeadershipReply"/>. Source: dissertation §3.10.
/// </summary>
/// <param name="Id">The id of the target server; <see langword="null"/> if it is not given by id.</param>
/// <param name="Address">Its address; <see langword="null"/> if it is not given by address.</param>
public sealed record TransferLeadershipRequest(string? Id, string? Address) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;

    internal override EntryKind? Entry => null;
}

/// <summary>
/// Queries the user's state machine. Unless it is stale, the read is linearizable: it reflects every command that was
/// acknowledged before the query was sent. Reply: <see cref="QueryReply"/>. Source: dissertation §6.4.
/// </summary>
/// <param name="Query">
/// The query, in the state machine's own format; at most <see cref="Limits.CommandBytesMax"/> bytes.
/// </param>
/// <param name="Stale">
/// Whether to query the receiving server's local state machine, which may be stale, even without a leader.
/// </param>
public sealed record QueryRequest(ReadOnlyMemory<byte> Query, bool Stale = false) : ServerRequest
{
    /// <summary>Returns whether the client has stopped waiting. Thread-safe. It is not sent to other servers.</summary>
    internal Func<bool>? IsAbandoned { get; init; }

    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => Stale;
}

/// <summary>
/// Exports a snapshot of the replicated state, part by part. Unless it is stale, the export is the leader's and contains every
/// write that was acknowledged before this request. An idle export expires after 30 s. Reply: <see cref="SavedPartReply"/>.
/// </summary>
/// <param name="Stale">Whether to export the receiving server's local state, which may be stale, even without a leader.</param>
/// <param name="Save">
/// The id of the export: the <see cref="SavedPartReply.Save"/> of its first part. 0 starts an export and reads its first part.
/// </param>
/// <param name="Part">The number of the part, from 0: the next part, or the last one again.</param>
public sealed record SaveSnapshotRequest(bool Stale, ulong Save = 0, ulong Part = 0) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => Stale;
}

/// <summary>
/// Executes one step of replacing the replicated state with a saved one. Nothing changes before <see cref="RestoreVerb.Commit"/>,
/// which atomically replaces the state on every server. The Raft membership and the client sessions are kept. A leader change or
/// 30 s of inactivity aborts the restore. Reply: <see cref="CommandReply"/>; the index in the first reply identifies the restore.
/// </summary>
/// <param name="Step">The step.</param>
/// <param name="Payload">
/// To begin: <see cref="SavedPartReply.StateMachine"/>, in UTF-8. To write: the bytes of <see cref="SavedPartReply.Content"/>,
/// in order, in parts of any size up to <see cref="Limits.CommandBytesMax"/>. Otherwise empty.
/// </param>
public sealed record RestoreSnapshotRequest(RestoreStep Step, ReadOnlyMemory<byte> Payload = default) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;
}

/// <summary>Reads cluster records. Reply: <see cref="RecordsReply"/>.</summary>
/// <param name="Prefix">The prefix of the record names.</param>
/// <param name="Stale">Whether to read the local state, even without a leader.</param>
internal sealed record GetRecordsRequest(string Prefix, bool Stale = false) : ServerRequest
{
    /// <summary>
    /// The <see cref="RecordsReply.Index"/> of a reply that the client already has. If nothing has changed since, the records are
    /// not sent again. Default: none.
    /// </summary>
    public LogIndex Known { get; init; }

    /// <summary>
    /// Whether to return only the records that have changed since <see cref="Known"/>. A server that no longer knows which have
    /// changed sends all: see <see cref="RecordsReply.Deleted"/>. Default: no.
    /// </summary>
    public bool OnlyChanges { get; init; }

    /// <summary>
    /// Whether the client's records already include all that was committed before the server's start. It then gets later changes
    /// also while the server replays its log. Only a stale request needs this, so it is not sent to another server.
    /// </summary>
    public bool IsCacheComplete { get; init; }

    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => Stale;
}

/// <summary>Atomically writes or deletes cluster records. Reply: <see cref="WriteRecordsReply"/>.</summary>
/// <param name="Writes">The writes; each name occurs only once. At most <see cref="Limits.CommandBytesMax"/> bytes.</param>
internal sealed record WriteRecordsRequest(IReadOnlyList<RecordWrite> Writes) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;
}
