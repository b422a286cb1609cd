using RaftSim.Autopilot;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// Identifies one request forever: by the server that accepted it, the incarnation of that server, and a sequence
/// number. The command in the log carries this identity, so that its origin recognizes the command when it is applied.
/// </summary>
/// <param name="Origin">The server that received the request from its caller.</param>
/// <param name="Incarnation">A random number chosen when that server started.</param>
/// <param name="Sequence">1, 2, 3, … within the incarnation.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct CommandId(ServerId Origin, ulong Incarnation, ulong Sequence)
{
    /// <summary>
    /// Incarnations are random, so they distinguish origins as well as ids do. The hash is not stable: use it only for lookups.
    /// </summary>
    public override int GetHashCode() => unchecked((int)(Prng.Hash(Incarnation, Sequence) >> 32));
}

/// <summary>A request that an operator or a program can make to a cluster, through any server.</summary>
public abstract record ServerRequest
{
    private protected ServerRequest() { }

    /// <summary>Whether the request can change anything.</summary>
    public abstract bool IsWrite { get; }

    /// <summary>
    /// Whether doing it again changes nothing. Servers then repeat the request freely until they have an answer.
    /// </summary>
    public virtual bool IsRepeatable => !IsWrite;

    /// <summary>Whether the receiving server answers from its own state, however old, without a leader.</summary>
    public virtual bool IsStale => false;

    /// <summary>Whether the state machine answers the request, which may take long.</summary>
    internal bool IsQuestion => this is QueryRequest or SaveSnapshotRequest;

    /// <summary>The kind of log entry that the request becomes; <see langword="null"/> if it leaves no entry.</summary>
    internal virtual EntryKind? Entry => IsWrite ? EntryKind.Command : null;

    /// <summary>The <see cref="Announcement.CommandLevel"/> of a leader that knows the request.</summary>
    internal virtual int Level => 0;

    /// <summary>
    /// The activity that the request belongs to, as <c>traceparent</c> of W3C Trace Context; <see langword="null"/> for
    /// none. It is sent with the request and has no effect on it.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? TraceParent { get; init; }

    /// <summary>Returns why every server refuses the request because of its size; <see langword="null"/> if none does.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? SizeProblem() => this switch
    {
        ProposeRequest propose => Limits.SizeProblem("command", propose.Payload.Length),
        QueryRequest query => Limits.SizeProblem("query", query.Query.Length),
        RestoreSnapshotRequest restore => Limits.SizeProblem("part of a state", restore.Payload.Length),
        _ => Limits.SizeProblem("request", RequestMap.SizeOf(this)),
    };
}

/// <summary>Appends a command for the user's state machine. Answer: <see cref="CommandReply"/>.</summary>
/// <param name="Payload">The command; at most <see cref="Limits.CommandBytesMax"/> bytes.</param>
public sealed record ProposeRequest(ReadOnlyMemory<byte> Payload) : ServerRequest
{
    /// <summary>
    /// The client session and the number of the command in it. The command is then applied only once, however often and
    /// through whatever server it is sent. Default: no session.
    /// </summary>
    public SessionNumber? Session { get; init; }

    /// <inheritdoc/>
    public override bool IsWrite => true;

    /// <inheritdoc/>
    public override bool IsRepeatable => Session is not null;

    /// <summary>The <see cref="IStateMachine.RequiredVersion"/> according to the server that forwards the request.</summary>
    internal int RequiredVersion { get; init; }

    internal override int Level => RequiredVersion > 0 ? ClusterCommand.ClockLevel : 0;
}

/// <summary>
/// Opens a client session, in which commands are numbered. Answer: <see cref="SessionReply"/>. Source: dissertation §6.3.
/// </summary>
/// <param name="Lifetime">
/// How long the session may be unused, by session time, before it expires: <see cref="LifetimeMin"/> to
/// <see cref="LifetimeMax"/>.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record OpenSessionRequest(Duration Lifetime) : ServerRequest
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

/// <summary>Keeps a client session open. Answer: <see cref="DoneReply"/>.</summary>
/// <param name="Session">The session.</param>
/// <param name="OldestOpen">Answers to lower numbers are forgotten, as with a command; 0 changes nothing.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record KeepSessionRequest(LogIndex Session, ulong OldestOpen = 0) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;

    /// <inheritdoc/>
    public override bool IsRepeatable => true;
}

/// <summary>Ends a client session, if it is open. Answer: <see cref="DoneReply"/>.</summary>
/// <param name="Session">The session.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CloseSessionRequest(LogIndex Session) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;

    /// <inheritdoc/>
    public override bool IsRepeatable => true;
}

/// <summary>Reads the Raft configuration. Answer: <see cref="RaftConfigurationReply"/>.</summary>
/// <param name="Stale">Whether to answer locally, even without a leader.</param>
public sealed record GetRaftConfigurationRequest(bool Stale) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => Stale;
}

/// <summary>Removes a server from the Raft configuration, by id or by address. Answer: <see cref="DoneReply"/>.</summary>
/// <param name="Id">The id; <see langword="null"/> if the address is given. If it is empty, no server is found.</param>
/// <param name="Address">The address; <see langword="null"/> if the id is given. May be empty.</param>
public sealed record RemoveServerRequest(string? Id, string? Address) : ServerRequest
{
    /// <summary>
    /// Whether to refuse the request while the server answers the leader. A leader of a release that does not know this
    /// setting removes the server anyway.
    /// </summary>
    public bool OnlyFailed { get; init; }

    /// <inheritdoc/>
    public override bool IsWrite => true;

    internal override EntryKind? Entry => EntryKind.Configuration;
}

/// <summary>Reads the autopilot configuration. Answer: <see cref="AutopilotConfigReply"/>.</summary>
/// <param name="Stale">Whether to answer locally, even without a leader.</param>
public sealed record GetAutopilotConfigRequest(bool Stale) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => Stale;
}

/// <summary>Replaces the autopilot configuration. Answer: <see cref="SetAutopilotConfigReply"/>.</summary>
/// <param name="Config">The complete new configuration.</param>
/// <param name="Cas">Apply only if a configuration exists and this is its ModifyIndex; <see langword="null"/>: always.</param>
public sealed record SetAutopilotConfigRequest(AutopilotConfig Config, ulong? Cas) : ServerRequest
{
    /// <summary>Whether <see cref="Cas"/> includes <see cref="ServerReply.IndexShift"/>.</summary>
    internal bool IsCasShifted { get; init; }

    /// <inheritdoc/>
    public override bool IsWrite => true;
}

/// <summary>Reads the leader's autopilot state. Answer: <see cref="AutopilotHealthReply"/>.</summary>
public sealed record GetAutopilotHealthRequest : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;
}

/// <summary>
/// Asks the leader's autopilot to explain the current situation. Answer: <see cref="AutopilotExplanationReply"/>.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record GetAutopilotExplanationRequest : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;
}

/// <summary>
/// Moves leadership to another voter, given by id or by address. If neither is given, the voter with the most complete
/// log is chosen. Answer: <see cref="TransferLeadershipReply"/>. Source: dissertation §3.10.
/// </summary>
/// <param name="Id">The id of the server that is to lead; <see langword="null"/> if it is not given by id.</param>
/// <param name="Address">Its address; <see langword="null"/> if it is not given by address.</param>
public sealed record TransferLeadershipRequest(string? Id, string? Address) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;

    internal override EntryKind? Entry => null;
}

/// <summary>
/// Queries the user's state machine. Unless it is stale, the answer is linearizable: it reflects every command that was
/// answered before the query was made. Answer: <see cref="QueryReply"/>. Source: dissertation §6.4.
/// </summary>
/// <param name="Query">
/// The query, in the state machine's own format; at most <see cref="Limits.CommandBytesMax"/> bytes.
/// </param>
/// <param name="Stale">
/// Whether to query the receiving server's own state machine, however old its state, even without a leader.
/// </param>
public sealed record QueryRequest(ReadOnlyMemory<byte> Query, bool Stale = false) : ServerRequest
{
    /// <summary>Whether the follower that has forwarded the query prefers a read index to the answer.</summary>
    internal bool TakesReadIndex { get; init; }

    /// <summary>Returns whether the caller no longer waits. Any thread may call it. It is not sent to other servers.</summary>
    internal Func<bool>? IsAbandoned { get; init; }

    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => Stale;
}

/// <summary>
/// Reads a copy of the whole replicated state, part by part. Unless it is stale, the copy is the leader's and contains
/// every write that was answered before this request. A copy that is not read further is dropped after 30 s. Answer:
/// <see cref="SavedPartReply"/>.
/// </summary>
/// <param name="Stale">Whether to copy the receiving server's own state, however old, even without a leader.</param>
/// <param name="Save">
/// The copy, by the <see cref="SavedPartReply.Save"/> of its first part. 0 creates a copy and reads its first part.
/// </param>
/// <param name="Part">The number of the part, from 0: the next part, or the last one again.</param>
public sealed record SaveSnapshotRequest(bool Stale, ulong Save = 0, ulong Part = 0) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => Stale;

    internal override int Level => ClusterCommand.Level;
}

/// <summary>
/// Takes one step of replacing the replicated state with a saved one. Nothing changes before
/// <see cref="RestoreVerb.Commit"/>, which replaces the state on every server at once. The Raft membership and the
/// client sessions stay. A change of the leader ends a restore, and so does a pause of 30 s. Answer:
/// <see cref="CommandReply"/>; the index in the first answer names the restore.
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

    /// <summary>Whether the state is too large for servers that keep their whole log in memory.</summary>
    internal bool IsLarge => Step.Bytes > Limits.RestoreBytesMax;

    internal override int Level => IsLarge ? ClusterCommand.ClockLevel : ClusterCommand.Level;
}

/// <summary>Reads records of the cluster. Answer: <see cref="RecordsReply"/>.</summary>
/// <param name="Prefix">The beginning of the records' names.</param>
/// <param name="Stale">Whether to answer locally, even without a leader.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record GetRecordsRequest(string Prefix, bool Stale = false) : ServerRequest
{
    /// <summary>
    /// The <see cref="RecordsReply.Index"/> of an answer that the caller already has. If nothing has changed since, the
    /// records are not sent again. Default: none.
    /// </summary>
    public LogIndex Known { get; init; }

    /// <summary>
    /// Whether the records that have changed since <see cref="Known"/> are enough. A server that no longer knows which have
    /// changed sends all: see <see cref="RecordsReply.Deleted"/>. Default: no.
    /// </summary>
    public bool OnlyChanges { get; init; }

    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => Stale;

    internal override int Level => ClusterCommand.Level;
}

/// <summary>Writes or deletes records of the cluster, all or none. Answer: <see cref="WriteRecordsReply"/>.</summary>
/// <param name="Writes">The writes; each name occurs only once. At most <see cref="Limits.CommandBytesMax"/> bytes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record WriteRecordsRequest(IReadOnlyList<RecordWrite> Writes) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;

    internal override int Level => ClusterCommand.Level;
}
