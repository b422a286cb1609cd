using System.Diagnostics.CodeAnalysis;
using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>The kinds of input.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ServerInputKind : byte
{
    /// <summary>Not an input.</summary>
    None,

    /// <summary>A message arrived.</summary>
    Received,

    /// <summary>A disk operation ended.</summary>
    DiskCompleted,

    /// <summary>The user's state machine has applied entries.</summary>
    Applied,

    /// <summary>An operator or a program has made a request.</summary>
    Requested,

    /// <summary>The user's state machine has answered a query.</summary>
    Queried,

    /// <summary>A step of taking or restoring a snapshot of the user's state machine ended.</summary>
    SnapshotStep,

    /// <summary>The server is asked to stop gracefully: see <see cref="ServerNode.IsReadyToStop"/>.</summary>
    StopRequested,

    /// <summary>The system of another server has refused a connection.</summary>
    Refused,

    /// <summary>A job waits for a tenure, in which it may act as the leader.</summary>
    TenureWanted,
}

/// <summary>The outcome of an entry for the state machine or its client sessions.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ApplyOutcome : byte
{
    /// <summary>The entry was applied.</summary>
    Applied,

    /// <summary>Not applied again: an earlier entry has already applied this command of a session.</summary>
    Repeated,

    /// <summary>Not applied: the session is not open, because it expired, was closed or never existed.</summary>
    SessionNotOpen,

    /// <summary>Not applied: the command's number was answered before, or given up, and is forgotten.</summary>
    Forgotten,

    /// <summary>Not applied: there would be more than <see cref="Limits.SessionsMax"/> sessions.</summary>
    TooManySessions,

    /// <summary>The state machine refused a step of a restore. The result is the reason, as text in UTF-8.</summary>
    RestoreRefused,

    /// <summary>Not applied: the command is skipped, because of <see cref="ServerOptions.SkipCommands"/>.</summary>
    Skipped,
}

/// <summary>The result of one entry that was passed to the apply stage.</summary>
/// <param name="Index">The index of the entry.</param>
/// <param name="Result">The answer of the user's state machine; empty if it was never asked.</param>
/// <param name="Outcome">Whether the entry was applied, and if not, why.</param>
/// <param name="RepeatOf">For a repeated command: the index of the entry that was applied.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ApplyResult(
    LogIndex Index,
    ReadOnlyMemory<byte> Result,
    ApplyOutcome Outcome = ApplyOutcome.Applied,
    LogIndex RepeatOf = default)
{
    /// <summary>The <see cref="IStateMachine.WakeAt"/> after the entry.</summary>
    internal TimeSpan? WakeAt { get; init; }

    /// <summary>What the state machine has published; <see langword="null"/> for nothing.</summary>
    internal EventBatch? Events { get; init; }
}

/// <summary>The result of a query to the user's state machine.</summary>
/// <param name="Result">The answer; <see langword="null"/> after a failure.</param>
/// <param name="Error">The human-readable reason for the failure; empty on success.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record QueryResult(ReadOnlyMemory<byte>? Result, string Error);

/// <summary>One thing that has happened to a server.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly struct ServerInput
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
        Number = number;
        Body = body;
    }

    /// <summary>The kind of input.</summary>
    public ServerInputKind Kind { get; }

    /// <summary>For a received message: the message.</summary>
    [UnscopedRef]
    public ref readonly Envelope Envelope => ref _envelope;

    /// <summary>For a disk operation: its result.</summary>
    public DiskCompletion Completion { get; }

    internal ulong Number { get; }

    internal object? Body { get; }

    /// <summary>A message arrived.</summary>
    public static ServerInput Received(in Envelope envelope) => new(envelope);

    /// <summary>A disk operation has ended.</summary>
    public static ServerInput DiskCompleted(in DiskCompletion completion) => new(completion);

    /// <summary>
    /// The user's state machine has applied everything submitted up to and including <paramref name="through"/>.
    /// </summary>
    public static ServerInput Applied(LogIndex through, IReadOnlyList<ApplyResult> results) =>
        new(ServerInputKind.Applied, through.Value, results);

    /// <summary>The user's state machine has answered the query with this number.</summary>
    public static ServerInput Queried(ulong number, QueryResult result) =>
        new(ServerInputKind.Queried, number, result);

    /// <summary>
    /// A step of taking or restoring a snapshot has ended. The number is that of the <see cref="SnapshotOp"/>.
    /// </summary>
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

    /// <summary>
    /// A request. Its one answer arrives at <see cref="IServerEvents.Replied"/> with the same
    /// <paramref name="requestId"/>, which the caller must never use again in this incarnation.
    /// </summary>
    public static ServerInput Requested(ulong requestId, ServerRequest request) =>
        new(ServerInputKind.Requested, requestId, request);

    /// <summary>A job waits for a tenure.</summary>
    internal static ServerInput TenureWanted(ITenureHolder holder) => new(ServerInputKind.TenureWanted, 0, holder);
}
