using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Simulation;

/// <summary>
/// Everything that a world publishes. Checkers, faults and runs subscribe with <c>+=</c>, and are called in that order. So the
/// world knows none of them.
/// </summary>
internal sealed class WorldListeners
{
    public delegate void EntryListener(SimServer server, in AppliedEntry entry, in ApplyResult result);

    public delegate void DiskListener(int server, DiskOpKind kind, FileId file);

    public delegate void TokenListener(TokenCheck check, AclRecordCache<RawAclRecordView> cache, bool isAllowedRead);

    public ServerListeners OfServers { get; } = new();

    public ServerListeners OfClones { get; } = new();

    /// <summary>The time of the next event, before anything happens at it.</summary>
    public Action<long>? TimeAdvanced { get; set; }

    /// <summary>An event is due that the world's owner has put on the timeline: a request of the workload, or a fault.</summary>
    public Listener<SimEvent>? EventDue { get; set; }

    /// <summary>Something was done to the cluster, even if it had no effect.</summary>
    public Action<WorldEvent>? Logged { get; set; }

    /// <summary>A run ends, and each server has been passed to <see cref="ServerListeners.Ended"/>.</summary>
    public Action? RunEnded { get; set; }

    /// <summary>A server that is no clone has started, and has not had its first step yet.</summary>
    public Action<int>? Started { get; set; }

    /// <summary>The user's services on a server have written a line to their log.</summary>
    public Action<int, string>? ServiceLogged { get; set; }

    /// <summary>A server gets an input for its next step.</summary>
    public Listener<SimServer, ServerInput>? InputTaken { get; set; }

    /// <summary>The engine of a server has read a message from a connection of its own.</summary>
    public Listener<SimServer, Envelope>? EngineReceived { get; set; }

    /// <summary>A server has survived a step, which is observed next.</summary>
    public Action<SimServer>? Stepped { get; set; }

    /// <summary>That step has not changed the server's Raft status, so no observation follows.</summary>
    public Action<SimServer>? SteppedWithoutChange { get; set; }

    /// <summary>A server that is no clone passes a message to its transport, which may refuse it.</summary>
    public Listener<int, Envelope>? SendAttempted { get; set; }

    /// <summary>A server reports its stats, at the given time on its clock.</summary>
    public Action<SimServer, MonoTime>? StatsSent { get; set; }

    /// <summary>The wall clock of a running server has jumped.</summary>
    public Action<int, Duration>? ClockJumped { get; set; }

    /// <summary>The disk of a server that is no clone has executed an operation, or has failed at it.</summary>
    public DiskListener? DiskOperationEnded { get; set; }

    /// <summary>A server has got an empty disk.</summary>
    public Action<SimServer>? DiskWiped { get; set; }

    /// <summary>A client sends a request.</summary>
    public Action<SimRequest>? RequestSent { get; set; }

    /// <summary>A server replies to the request with an ID. The client has not got the reply yet.</summary>
    public Action<ulong, ServerReply>? Replying { get; set; }

    /// <summary>A call with an idempotency key has ended: the replies to its attempts, and its outcome.</summary>
    public Action<IReadOnlyList<ServerReply>, ServerReply>? KeyedCallEnded { get; set; }

    /// <summary>A client has got the reply to an attempt of its session, which began at the given time.</summary>
    public Action<SimSession, ServerReply, MonoTime>? SessionReplied { get; set; }

    /// <summary>The API of a server has decided about a token, on the basis of its cache.</summary>
    public TokenListener? TokenCheckEnded { get; set; }

    /// <summary>A server is about to pass an entry to its state machine.</summary>
    public Listener<SimServer, AppliedEntry>? Applying { get; set; }

    /// <summary>A server has applied an entry of any kind.</summary>
    public EntryListener? EntryApplied { get; set; }

    /// <summary>A state machine has thrown for an entry, although the world has not arranged that.</summary>
    public Action<SimServer, AppliedEntry, Exception>? ApplyThrew { get; set; }

    /// <summary>A server has applied or skipped a command at which state machines may throw.</summary>
    public EntryListener? FailingCommandEnded { get; set; }

    /// <summary>A state machine has begun a query, which has this result in its present state.</summary>
    public Action<SimServer, ReadOnlyMemory<byte>, QueryResult>? QueryBegun { get; set; }

    /// <summary>A state machine has finished a query that ran beside later commands.</summary>
    public Action<SimServer, ConcurrentQuery, QueryResult>? QueryFinished { get; set; }

    /// <summary>A server submits a snapshot operation to its apply stage.</summary>
    public Listener<SimServer, SnapshotOp>? SnapshotOpSubmitted { get; set; }

    /// <summary>The apply stage begins that operation.</summary>
    public Listener<SimServer, SnapshotOp>? SnapshotOpBegun { get; set; }

    /// <summary>The apply stage has carried out an operation that has a result.</summary>
    public Listener<SimServer, SnapshotOp>? SnapshotOpEnded { get; set; }

    /// <summary>A state machine has opened its state on disk.</summary>
    public Action<SimServer>? StateOpened { get; set; }

    /// <summary>A state machine on disk has ended a batch of calls that no crash has interrupted.</summary>
    public Action<SimServer, IDiskStateMachine>? StateWritten { get; set; }

    /// <summary>The state of a server is made to diverge.</summary>
    public Action<int>? Diverged { get; set; }

    /// <summary>A server that runs the leader's job has had a step, at the given time.</summary>
    public Action<JobObservation, Duration>? JobStepped { get; set; }

    /// <summary>An event-triggered fault has had an effect.</summary>
    public Action<TriggerEvent>? FaultTriggered { get; set; }
}
