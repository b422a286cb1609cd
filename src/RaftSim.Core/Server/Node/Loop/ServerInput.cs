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

/// <summary>How a trial connection has ended.</summary>
/// <param name="Peer">The server that was tried.</param>
/// <param name="Failure">The cause of its failure; empty if it has succeeded.</param>
internal sealed record TrialOutcome(ServerId Peer, string Failure);

/// <summary>What an input holds by reference. Messages and the results of the disk are frequent, and are held by value.</summary>
internal readonly union InputBody(
    ServerRequest, IReadOnlyList<ApplyResult>, ApplyFailure, QueryResult, SnapshotOpResult, ILeadershipSessionHolder,
    ServerAddress, TrialOutcome, string);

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

    private ServerInput(ServerInputKind kind, ulong number, InputBody body)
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

    internal InputBody Body { get; }

    /// <summary>A message arrived.</summary>
    public static ServerInput Received(in Envelope envelope) => new(envelope);

    /// <summary>A disk operation has completed.</summary>
    public static ServerInput DiskCompleted(in DiskCompletion completion) => new(completion);

    /// <summary>
    /// The user's state machine has applied everything submitted up to and including <paramref name="through"/>.
    /// </summary>
    public static ServerInput Applied(LogIndex through, IReadOnlyList<ApplyResult> results) =>
        new(ServerInputKind.Applied, through.Value, new InputBody(results));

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
    public static ServerInput StopRequested() => new(ServerInputKind.StopRequested, 0, default);

    /// <summary>
    /// A connection was refused, because no process listens at the address. If the leader was there, an election can begin
    /// without waiting for the election timeout.
    /// </summary>
    public static ServerInput Refused(ServerAddress address) => new(ServerInputKind.Refused, 0, address);

    /// <summary>The trial connection to a server has ended, with the cause of its failure or an empty string.</summary>
    public static ServerInput TrialCompleted(ServerId peer, string failure) =>
        new(ServerInputKind.TrialCompleted, 0, new TrialOutcome(peer, failure));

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
    internal static ServerInput StopAnnounced() => new(ServerInputKind.StopAnnounced, 0, default);

    /// <summary>A job waits for a leadership session.</summary>
    internal static ServerInput LeadershipSessionRequested(ILeadershipSessionHolder holder) =>
        new(ServerInputKind.LeadershipSessionRequested, 0, new InputBody(holder));
}
