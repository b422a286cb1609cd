using System.Diagnostics.CodeAnalysis;
using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>The kinds of input.</summary>
internal enum ServerInputKind : byte
{
    /// <summary>Not an input.</summary>
    None,

    /// <summary>A message arrived.</summary>
    Received,

    /// <summary>A disk operation completed.</summary>
    DiskCompleted,

    /// <summary>The user's state machine has applied entries.</summary>
    Applied,

    /// <summary>An operator or a program has made a request.</summary>
    Requested,

    /// <summary>The user's state machine has executed a query.</summary>
    Queried,

    /// <summary>A step of taking or restoring a snapshot of the user's state machine completed.</summary>
    SnapshotStep,

    /// <summary>The server is asked to stop gracefully: see <see cref="ServerNode.IsReadyToStop"/>.</summary>
    StopRequested,

    /// <summary>The operating system of another server has refused a connection.</summary>
    Refused,

    /// <summary>A job waits for a leadership session, in which it may act as the leader.</summary>
    LeadershipSessionRequested,

    /// <summary>The process is shutting down. The server keeps working until it is asked to stop.</summary>
    StopAnnounced,

    /// <summary>A trial connection has succeeded or failed.</summary>
    TrialCompleted,

    /// <summary>The user's state machine has thrown for a command. All entries before it have been reported as applied.</summary>
    ApplyFailed,

    /// <summary>A <see cref="ReplayJob"/> has ended, with the reason for its failure or an empty string.</summary>
    Replayed,
}

/// <summary>The outcome of an entry for the state machine or its client sessions.</summary>
internal enum ApplyOutcome : byte
{
    /// <summary>The entry was applied.</summary>
    Applied,

    /// <summary>Duplicate, not applied again: an earlier entry has already applied this command of a session or key.</summary>
    Repeated,

    /// <summary>Not applied: the session is not open, because it expired, was closed or never existed.</summary>
    SessionNotOpen,

    /// <summary>
    /// Not applied: the command's sequence number was completed or abandoned earlier, and the session has evicted it.
    /// </summary>
    Forgotten,

    /// <summary>Not applied: there would be more than <see cref="Limits.SessionsMax"/> sessions.</summary>
    TooManySessions,

    /// <summary>The state machine rejected a step of a restore. The result is the reason, as a UTF-8 string.</summary>
    RestoreRefused,

    /// <summary>Not applied: the command is skipped. The result is its <see cref="Skip.Cause"/>, as a UTF-8 string.</summary>
    Skipped,

    /// <summary>Not applied: the idempotency key belongs to another command, which was applied.</summary>
    KeyReused = 40,

    /// <summary>Not applied: the idempotency key belongs to another command, which was skipped.</summary>
    SkippedKeyReused = 41,

    /// <summary>Duplicate, not applied again: the result for its idempotency key was too large to keep.</summary>
    ResultNotKept = 42,

    /// <summary>Not applied: the table of idempotency keys is full.</summary>
    TooManyKeys = 43,

    /// <summary>Not applied: the command is invalid, and its key is not live. The result is the reason, in UTF-8.</summary>
    CommandRefused = 44,

    /// <summary>Like <see cref="CommandRefused"/>, but the command requires a version that a member may lack.</summary>
    CommandAwaitsUpgrade = 45,
}

/// <summary>The result of one entry that was passed to the apply stage.</summary>
/// <param name="Index">The index of the entry.</param>
/// <param name="Result">The result from the user's state machine; empty if it was not called.</param>
/// <param name="Outcome">Whether the entry was applied, and if not, why.</param>
/// <param name="RepeatOf">For a duplicate command: the index of the entry that was applied.</param>
internal readonly record struct ApplyResult(
    LogIndex Index,
    ReadOnlyMemory<byte> Result,
    ApplyOutcome Outcome = ApplyOutcome.Applied,
    LogIndex RepeatOf = default)
{
    /// <summary>The <see cref="IStateMachine.WakeAt"/> after the entry.</summary>
    internal TimeSpan? WakeAt { get; init; }

    /// <summary>The events that the state machine has published; <see langword="null"/> for none.</summary>
    internal EventBatch? Events { get; init; }
}

/// <summary>The result of a query to the user's state machine.</summary>
/// <param name="Result">The result; <see langword="null"/> after a failure.</param>
/// <param name="Error">The human-readable reason for the failure; empty on success.</param>
internal sealed record QueryResult(ReadOnlyMemory<byte>? Result, string Error);

/// <summary>One input to a server's event loop.</summary>
internal readonly struct ServerInput
{
    private readonly Envelope _envelope;

    // The struct is large, so each constructor sets only its own fields.
    private ServerInput(in Envelope envelope)
    {
        Kind = ServerInputKind.Received;
        _envelope = envelope;
    }

    private ServerInput(in DiskCompletion completion)
    {
        Kind = ServerInputKind.DiskCompleted;
        Completion = completion;
    }

    private ServerInput(ServerInputKind kind, ulong number, object? body)
    {
        Kind = kind;
        Id = number;
        Body = body;
    }

    /// <summary>The kind of input.</summary>
    public ServerInputKind Kind { get; }

    /// <summary>For a received message: the message.</summary>
    [UnscopedRef]
    public ref readonly Envelope Envelope => ref _envelope;

    /// <summary>For a disk operation: its result.</summary>
    public DiskCompletion Completion { get; }

    internal ulong Id { get; }

    internal object? Body { get; }

    /// <summary>A message arrived.</summary>
    public static ServerInput Received(in Envelope envelope) => new(envelope);

    /// <summary>A disk operation has completed.</summary>
    public static ServerInput DiskCompleted(in DiskCompletion completion) => new(completion);

    /// <summary>
    /// The user's state machine has applied everything submitted up to and including <paramref name="through"/>.
    /// </summary>
    public static ServerInput Applied(LogIndex through, IReadOnlyList<ApplyResult> results) =>
        new(ServerInputKind.Applied, through.Value, results);

    /// <summary>The user's state machine has executed the query with this ID.</summary>
    public static ServerInput Queried(ulong number, QueryResult result) =>
        new(ServerInputKind.Queried, number, result);

    /// <summary>A step of taking or restoring a snapshot has completed. The ID is that of the <see cref="SnapshotOp"/>.</summary>
    public static ServerInput SnapshotStep(ulong number, SnapshotOpResult result) =>
        new(ServerInputKind.SnapshotStep, number, result);

    /// <summary>
    /// Asks the server to stop gracefully. Continue to call <see cref="ServerNode.Handle"/> until
    /// <see cref="ServerNode.IsReadyToStop"/>.
    /// </summary>
    public static ServerInput StopRequested() => new(ServerInputKind.StopRequested, 0, null);

    /// <summary>
    /// A connection was refused, because no process listens at the address. If the leader was there, an election can begin
    /// without waiting for the election timeout.
    /// </summary>
    public static ServerInput Refused(ServerAddress address) => new(ServerInputKind.Refused, 0, address.Value);

    /// <summary>The trial connection to a server has ended, with the cause of its failure or an empty string.</summary>
    public static ServerInput TrialCompleted(ServerId peer, string failure) =>
        new(ServerInputKind.TrialCompleted, 0, (peer, failure));

    /// <summary>
    /// A request. Its single reply arrives at <see cref="IServerEvents.Replied"/> with the same <paramref name="requestId"/>,
    /// which the caller must never use again in this incarnation.
    /// </summary>
    public static ServerInput Requested(ulong requestId, ServerRequest request) =>
        new(ServerInputKind.Requested, requestId, request);

    /// <inheritdoc cref="ServerInputKind.ApplyFailed"/>
    internal static ServerInput ApplyFailed(ApplyFailure failure) => new(ServerInputKind.ApplyFailed, 0, failure);

    /// <inheritdoc cref="ServerInputKind.Replayed"/>
    internal static ServerInput Replayed(string error) => new(ServerInputKind.Replayed, 0, error);

    /// <inheritdoc cref="ServerInputKind.StopAnnounced"/>
    internal static ServerInput StopAnnounced() => new(ServerInputKind.StopAnnounced, 0, null);

    /// <summary>A job waits for a leadership session.</summary>
    internal static ServerInput LeadershipSessionRequested(ILeadershipSessionHolder holder) =>
        new(ServerInputKind.LeadershipSessionRequested, 0, holder);
}
