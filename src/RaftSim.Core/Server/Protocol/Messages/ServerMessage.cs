using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// The kinds of message between servers. The values are part of the wire format and must never change; new ones may be added.
/// </summary>
public enum ServerMessageKind : byte
{
    /// <summary>Not a message.</summary>
    None = 0,

    /// <summary>A message of the Raft engine.</summary>
    Raft = 1,

    /// <summary>A server introduces itself.</summary>
    Announcement = 2,

    /// <summary>The leader requests a server's stats. If that is lost, its last stats count: <see cref="StatsReply"/>.</summary>
    StatsRequest = 3,

    /// <summary>
    /// The response to a stats request. If only these are lost, the server's last stats count,
    /// so it stays healthy until they fall behind the leader's term or log.
    /// </summary>
    StatsReply = 4,

    /// <summary>A client request forwarded to the leader.</summary>
    Forward = 5,

    /// <summary>The reply to a forwarded request.</summary>
    ForwardReply = 6,

    /// <summary>A server requests a snapshot chunk.</summary>
    SnapshotRequest = 7,

    /// <summary>The response to a chunk request.</summary>
    SnapshotChunk = 8,
}

/// <summary>One message between servers. It holds a Raft message by value, and the rarer kinds by reference.</summary>
public sealed record ServerMessage
{
    private readonly RaftMessage _raft;

    private ServerMessage(in RaftMessage raft)
    {
        Kind = ServerMessageKind.Raft;
        _raft = raft;
    }

    private ServerMessage(MessageBody body)
    {
        Kind = body switch
        {
            Announcement => ServerMessageKind.Announcement,
            StatsRequest => ServerMessageKind.StatsRequest,
            StatsReply => ServerMessageKind.StatsReply,
            ForwardedRequest => ServerMessageKind.Forward,
            ForwardedReply => ServerMessageKind.ForwardReply,
            SnapshotRequest => ServerMessageKind.SnapshotRequest,
            SnapshotChunk => ServerMessageKind.SnapshotChunk,
        };
        Body = body;
    }

    /// <summary>The kind of message.</summary>
    public ServerMessageKind Kind { get; }

    /// <summary>The message, if <see cref="Kind"/> is Raft.</summary>
    internal ref readonly RaftMessage Raft => ref _raft;

    /// <summary>The message of any other kind; <see langword="null"/> for a Raft message.</summary>
    internal MessageBody? Body { get; }

    /// <summary>Wraps a Raft message.</summary>
    internal static ServerMessage Of(in RaftMessage message) => new(in message);

    /// <summary>Wraps a message of any other kind.</summary>
    internal static ServerMessage Of(MessageBody body) => new(body);
}

/// <summary>A message between servers that is not one of the Raft engine.</summary>
internal closed record MessageBody;

/// <summary>The identity of the server at an address, as another server has learned it.</summary>
/// <param name="Address">The address in the initial peer list.</param>
/// <param name="Id">The server that responds there.</param>
/// <param name="Disk">The identity of its data directory.</param>
internal readonly record struct PeerIdentity(ServerAddress Address, ServerId Id, DiskId Disk);

/// <summary>
/// What a server announces about itself, to bootstrap a cluster or to be admitted to one. The envelope contains its ids and
/// address.
/// </summary>
internal sealed record Announcement : MessageBody
{
    /// <summary>The server's name, without region.</summary>
    public required string Name { get; init; }

    /// <summary>Its region.</summary>
    public required string Region { get; init; }

    /// <summary>Its member name: <c>node.region</c>.</summary>
    internal string MemberName => $"{Name}.{Region}";

    /// <summary>Its build version.</summary>
    public required string Version { get; init; }

    /// <summary>The Raft protocol version it speaks.</summary>
    public required int RaftProtocol { get; init; }

    /// <summary>Its tags, in ordinal order of the keys.</summary>
    public IReadOnlyDictionary<string, string> Meta { get; init; } = SortedTags.Empty;

    /// <summary>Whether its log is empty, so that it may take part in a bootstrap.</summary>
    public required bool IsEmpty { get; init; }

    /// <summary>A hash of the addresses of its initial peers.</summary>
    public required ulong PeerListHash { get; init; }

    /// <summary>
    /// The initial peers that the sender has discovered, including itself, ordered by address. Only a server without a log and
    /// without a leader sends them, and only to the server that writes the initial configuration
    /// (<see cref="FirstCluster.Writer"/>). Empty for all others, because they do not need the list.
    /// </summary>
    public IReadOnlyList<PeerIdentity> Met { get; init; } = [];

    /// <summary>Whether the sender requests an announcement in response.</summary>
    public bool WantsAnswer { get; init; }

    /// <summary>
    /// The <see cref="ConfiguredServer.AddedAt"/> of the sender, according to the latest configuration in its own log;
    /// 0 if it is not in that configuration. A removal counts only when the sender knows that it is committed.
    /// </summary>
    public LogIndex AddedAt { get; init; }

    /// <summary>
    /// The address of another process with the receiver's id and data directory, which means that the receiver is a clone.
    /// Default: none.
    /// </summary>
    public ServerAddress CloneAddress { get; init; }

    /// <summary>
    /// The address of the sender in the entry of <see cref="AddedAt"/>, if it runs at another one. Default: none.
    /// </summary>
    public ServerAddress ConfiguredAddress { get; init; }

    /// <summary>Whether the sender requests admission, invites the receiver, or neither.</summary>
    public JoinIntent Intent { get; init; }

    /// <summary>In the response to a join request or an invitation: the address that it was sent to. Default: none.</summary>
    public ServerAddress AskedAt { get; init; }

    /// <summary>In a response: the address of the leader. Default: none, if it is not known.</summary>
    public ServerAddress LeaderAt { get; init; }

    /// <summary>In the response to a join request or an invitation: the rejection reason; empty if it is not rejected.</summary>
    public string Rejection { get; init; } = "";

    /// <summary>The sender's <see cref="ClusterCommand.CurrentLevel"/>: which requests and commands it supports.</summary>
    public int CommandLevel { get; init; }

    /// <summary>The sender's <see cref="IStateMachine.CodeVersion"/>.</summary>
    internal int CodeVersion { get; init; }

    /// <summary>The commands that the sender can apply.</summary>
    internal SupportedVersion Supported => new(CommandLevel, CodeVersion);

    /// <inheritdoc cref="SkipState.Agreed"/>
    internal Skip[] Skips { get; init; } = [];

    /// <summary>Automatic skips up to this index may be missing from <see cref="Skips"/>.</summary>
    internal LogIndex SkipFloor { get; init; }

    /// <inheritdoc cref="SkipState.AwaitedBySetting"/>
    internal Skip? AwaitedSkip { get; init; }

    /// <summary>The sender's <see cref="SkipState.AwaitedByPromise"/>, unless that is its <see cref="AwaitedSkip"/>.</summary>
    internal Skip? PromisedSkip { get; init; }

    /// <summary>Whether the sender's state includes a call that the receiver waits to skip.</summary>
    internal bool HasCompleted(Skip skip) => Applied >= skip.Index && SkipFloor < skip.Index && !Skips.Contains(skip);

    /// <summary>In the response to a server that awaits a skip: the last entry that the sender has applied.</summary>
    internal LogIndex Applied { get; init; }

    /// <summary>An address to which the receiver sent a message for another server, which reached the sender instead.</summary>
    internal ServerAddress MisroutedAddress { get; init; }

    /// <summary>
    /// Whether <see cref="MisroutedAddress"/>, or without one the destination, may be a join address that is meant to lead to any
    /// member. It is not sent: it keeps the local transport from warning about DNS.
    /// </summary>
    internal bool MayBeAlias { get; init; }

    /// <summary>The sender's <see cref="ServerOptions.EngineName"/>; empty up to release 0.4.0.</summary>
    internal string Engine { get; init; } = "";

    /// <summary>The code of <see cref="Rejection"/>.</summary>
    internal ReasonCode RejectionReason { get; init; }

    /// <summary>In an inquiry (see <see cref="Announcer.Inquire"/>): the sender's cluster. Default: none.</summary>
    internal ClusterId InquiringCluster { get; init; }

    /// <summary>
    /// Whether the sender runs release 0.13.0 or earlier. Only announcements are exchanged with it, until it announces a later
    /// one. <see cref="Version"/> cannot show that, because it is a setting.
    /// </summary>
    internal bool IsTooOld => CommandLevel < ClusterCommand.OldestLevel;

    /// <summary>
    /// The last entry that the sender knows to be committed. It is (0, 0) if the sender's log continues with a recovery,
    /// because only an election can decide between two recoveries.
    /// </summary>
    internal LogPosition Committed { get; init; }

    /// <summary>The term of the sender's last entry; 0 for none.</summary>
    internal Term LastTerm { get; init; }

    /// <summary>From a leader that is about to admit the receiver: the index of its configuration. Default: 0.</summary>
    internal LogIndex IndexToConfirm { get; init; }

    /// <summary>In a response: the <see cref="IndexToConfirm"/> of the request.</summary>
    internal LogIndex ConfirmedIndex { get; init; }

    /// <inheritdoc cref="InitRequests.HasOwn"/>
    internal bool HasInitRequest { get; init; }

    /// <inheritdoc cref="JoinState.OperatorJoinIndex"/>
    internal LogIndex OperatorJoinIndex { get; init; }

    /// <summary>
    /// The commit index that the receiver has announced, if it must stop for that (see <see cref="RecoveryGuard"/>). Default: 0.
    /// </summary>
    internal LogIndex ReplacedCommit { get; init; }
}

/// <summary>
/// The purpose of an announcement. The values are part of the wire format and must never change; new ones may be added.
/// </summary>
internal enum JoinIntent : byte
{
    /// <summary>Its release does not support joins by request.</summary>
    Unknown = 0,

    /// <summary>The server only advertises its presence.</summary>
    None = 1,

    /// <summary>The server requests admission to the receiver's cluster, whether or not it is an initial peer.</summary>
    Asks = 2,

    /// <summary>The receiver is invited to request admission to the sender's cluster.</summary>
    Invites = 3,
}

/// <summary>A request from the leader's autopilot for a server's stats.</summary>
/// <param name="Round">The leader's number for this round; the response echoes it.</param>
internal sealed record StatsRequest(ulong Round) : MessageBody
{
    /// <summary>The roster delta; none in round 0.</summary>
    internal RosterDelta? Roster { get; init; }

    /// <summary>The leader's checksum verdict on the receiver's state; <see langword="null"/> if there is none.</summary>
    internal ChecksumVerdict? Verdict { get; init; }

    /// <summary>In round 0: the restore that the leader asks about; zero for none.</summary>
    internal LogIndex Restore { get; init; }

    /// <summary>In round 0: the query of a stop check, if any.</summary>
    internal AvailabilityQuery? Availability { get; init; }
}

/// <summary>A server's stats.</summary>
/// <param name="Round">The round of the request.</param>
/// <param name="Stats">The stats.</param>
internal sealed record StatsReply(ulong Round, ServerStats Stats) : MessageBody
{
    /// <summary>Whether its disk is full.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>The free space on its disk; <see langword="null"/> if that is not known.</summary>
    public long? FreeBytes { get; init; }

    /// <summary>The version of the leader's roster that the server has.</summary>
    internal ulong RosterVersion { get; init; }

    /// <summary>Set in round 0.</summary>
    internal RestoreStatus? Restore { get; init; }

    /// <summary>Set in round 0.</summary>
    internal AvailabilityReport? Availability { get; init; }

    /// <summary>The last of the server's trial connections that still fail, if any.</summary>
    internal TrialResult? FailedTrial { get; init; }

    /// <inheritdoc cref="ChecksumReport.Samples"/>
    internal IReadOnlyList<ChecksumSample> Checksums { get; init; } = [];
}

/// <summary>A request forwarded to the leader. Unless it is idempotent, the leader accepts only its first copy.</summary>
/// <param name="Command">Identifies the request: its origin, the origin's incarnation, and a number.</param>
/// <param name="Request">The request.</param>
internal sealed record ForwardedRequest(CommandId Command, ServerRequest Request) : MessageBody
{
    /// <summary>
    /// The term in which the sender knew the receiver as the leader. The receiver refuses the request in any other term, so a
    /// delayed or duplicated message can never be executed twice.
    /// </summary>
    public required Term Term { get; init; }
}

/// <summary>The reply to a forwarded request.</summary>
/// <param name="Command">The id of the request.</param>
/// <param name="Reply">The reply.</param>
internal sealed record ForwardedReply(CommandId Command, ServerReply Reply) : MessageBody
{
    /// <summary>
    /// The term of the request, so that the reply to an earlier attempt is not mistaken for the reply to a later one.
    /// </summary>
    public required Term Term { get; init; }
}

/// <summary>A server's request for a chunk of a snapshot that it was offered.</summary>
/// <param name="Id">The snapshot; none while only its last entry is known.</param>
/// <param name="Last">The last entry that it includes.</param>
/// <param name="Chunk">The number of the chunk, from 0.</param>
internal sealed record SnapshotRequest(SnapshotId Id, LogPosition Last, ulong Chunk) : MessageBody;

/// <summary>A chunk of a snapshot.</summary>
/// <param name="Snapshot">The snapshot that the chunk belongs to.</param>
/// <param name="Number">The number of the chunk, from 0.</param>
/// <param name="Bytes">
/// The chunk as it is stored, including its header; empty if the sender does not have that snapshot, or no longer.
/// </param>
/// <param name="Chunks">How many chunks the snapshot has.</param>
internal sealed record SnapshotChunk(StoredSnapshot Snapshot, ulong Number, ReadOnlyMemory<byte> Bytes, ulong Chunks)
    : MessageBody;
