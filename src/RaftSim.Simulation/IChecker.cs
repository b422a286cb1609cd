using System.Diagnostics.CodeAnalysis;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>The changes of a server since it was last observed.</summary>
public readonly struct ServerObservation
{
    private readonly SharedStatus? _before;
    private readonly SharedStatus? _now;

    /// <summary>Creates an observation from the server's previous and current status.</summary>
    /// <param name="server">The server's number in the world.</param>
    /// <param name="incarnation">The server's incarnation.</param>
    /// <param name="disk">The identity of the server's data directory.</param>
    /// <param name="before">The status at the last observation.</param>
    /// <param name="now">The current status.</param>
    /// <param name="changes">The parts of the status that changed.</param>
    /// <param name="log">The server's current log.</param>
    /// <param name="changedFrom">The first index at which an entry is new, changed or removed.</param>
    internal ServerObservation(
        int server, int incarnation, DiskId disk, in RaftStatus before, in RaftStatus now, RaftChanges changes, ReplicaLog log,
        LogIndex changedFrom)
        : this(server, incarnation, disk, new SharedStatus(before), new SharedStatus(now), changes, log, changedFrom)
    {
    }

    internal ServerObservation(
        int server, int incarnation, DiskId disk, SharedStatus before, SharedStatus now, RaftChanges changes, ReplicaLog log,
        LogIndex changedFrom)
    {
        Server = server;
        Incarnation = incarnation;
        Disk = disk;
        _before = before;
        _now = now;
        Changes = changes;
        Log = log;
        ChangedFrom = changedFrom;
    }

    /// <summary>The server's number in the world.</summary>
    public int Server { get; }

    /// <summary>The server's incarnation.</summary>
    public int Incarnation { get; }

    /// <summary>The identity of the server's data directory.</summary>
    public DiskId Disk { get; }

    /// <summary>
    /// The status at the last observation. For a new incarnation, it is that of a follower with an empty log and
    /// nothing committed.
    /// </summary>
    [UnscopedRef]
    public ref readonly RaftStatus Before => ref SharedBefore.Value;

    /// <summary>The current status.</summary>
    [UnscopedRef]
    public ref readonly RaftStatus Now => ref SharedNow.Value;

    /// <summary>The parts of the status that changed.</summary>
    internal RaftChanges Changes { get; }

    /// <summary>The server's current log.</summary>
    public ReplicaLog Log { get; }

    /// <summary>
    /// The first index at which an entry is new, changed or removed; the index after the last entry if no entry changed.
    /// </summary>
    public LogIndex ChangedFrom { get; }

    /// <summary>Whether the server is leader now, but was not before in this term and incarnation.</summary>
    public bool BecameLeader => Now.Role == RaftRole.Leader && (Before.Role != RaftRole.Leader || Before.Term != Now.Term);

    /// <summary><see cref="Before"/>, in a form that a checker can retain without copying.</summary>
    internal SharedStatus SharedBefore => _before ?? SharedStatus.Default;

    /// <summary><see cref="Now"/>, in a form that a checker can retain without copying.</summary>
    internal SharedStatus SharedNow => _now ?? SharedStatus.Default;
}

/// <summary>A command that a server's state machine has applied.</summary>
/// <param name="Server">The server's number in the world.</param>
/// <param name="Incarnation">The server's incarnation.</param>
/// <param name="Entry">The command.</param>
/// <param name="Result">The result that the state machine returned.</param>
public readonly record struct AppliedObservation(
    int Server, int Incarnation, AppliedEntry Entry, ReadOnlyMemory<byte> Result);

/// <summary>A query that a server's state machine has executed.</summary>
/// <param name="Server">The server's number in the world.</param>
/// <param name="Query">The query.</param>
/// <param name="Applied">The last command that the state machine had applied; 0 for none.</param>
/// <param name="Result">The result.</param>
public readonly record struct QueryObservation(
    int Server, ReadOnlyMemory<byte> Query, LogIndex Applied, ReadOnlyMemory<byte> Result);

/// <summary>A reply that a client received.</summary>
/// <param name="Server">The number of the server that replied.</param>
/// <param name="Request">The client's request.</param>
/// <param name="Reply">The reply.</param>
public readonly record struct ReplyObservation(int Server, ServerRequest Request, ServerReply Reply)
{
    /// <summary>When the request was sent, since the start of the world.</summary>
    public Duration AskedAt { get; init; }
}

/// <summary>
/// Watches a world for violations of one invariant. A checker sees everything, changes nothing and draws no random numbers,
/// so a run is the same with and without it. It reports a violation by throwing a <see cref="ViolationException"/>.
/// </summary>
public interface IChecker
{
    /// <summary>The name of the invariant, as one word.</summary>
    string Name { get; }

    /// <summary>
    /// Coverage: whether the checker has checked anything that could have failed, as opposed to passing vacuously. Campaigns
    /// count the worlds in which this is true. Default: <see langword="null"/>, not reported.
    /// </summary>
    bool? HasJudged => null;

    /// <summary>Called after a server has changed.</summary>
    void Observe(in ServerObservation observation) { }

    /// <summary>Called after a server has stopped and lost its memory.</summary>
    void Stopped(int server) { }

    /// <summary>Called when a server sends a message, even if the message will be lost.</summary>
    void Sent(int server, in Envelope envelope) { }

    /// <summary>Called when a server receives a message.</summary>
    void Received(int server, in Envelope envelope) { }

    /// <summary>Called after a server's state machine has applied a command.</summary>
    void Applied(in AppliedObservation observation) { }

    /// <summary>
    /// Called after a server's state machine was restored from a snapshot that covers everything up to an index.
    /// </summary>
    void Restored(int server, int incarnation, LogIndex through) { }

    /// <summary>Called after a server's state machine has executed a query.</summary>
    void Queried(in QueryObservation observation) { }

    /// <summary>Called when a client sends a request to a server.</summary>
    void Requested(int server, ServerRequest request) { }

    /// <summary>Called when a client receives a reply.</summary>
    void Replied(in ReplyObservation observation) { }

    /// <summary>Called when a server raises an event for operators.</summary>
    void Raised(int server, in ServerEvent raised) { }

    /// <summary>Called at the end of a run for every server that is up.</summary>
    void Ended(int server, in RaftStatus status, ReplicaLog log) { }
}

/// <summary>Reports that an invariant was violated.</summary>
public sealed class ViolationException : Exception
{
    /// <summary>Creates a violation with the checker that found it and an explanation.</summary>
    public ViolationException(string checker, string explanation) : base(explanation) => Checker = checker;

    /// <summary>Creates a violation without a checker or an explanation.</summary>
    public ViolationException() { }

    /// <summary>Creates a violation that belongs to no checker.</summary>
    public ViolationException(string message) : base(message) { }

    /// <summary>Creates a violation that was caused by another exception.</summary>
    public ViolationException(string message, Exception inner) : base(message, inner) { }

    /// <summary>The name of the checker that found the violation.</summary>
    public string Checker { get; } = "";
}
