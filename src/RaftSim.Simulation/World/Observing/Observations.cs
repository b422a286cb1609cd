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

    /// <summary>
    /// Whether a leader has changed the configuration. On DotNext, a new leader may still be replaying the changes of others.
    /// </summary>
    internal bool HasChangedConfiguration => Now.Role == RaftRole.Leader && !BecameLeader
        && Now.ConfigurationIndex != Before.ConfigurationIndex
        && (Now.ConfigurationIndex > Log.LastIndex || Log.TermAt(Now.ConfigurationIndex) == Now.Term);

    /// <summary><see cref="Before"/>, in a form that a checker can retain without copying.</summary>
    internal SharedStatus SharedBefore => _before ?? SharedStatus.Default;

    /// <summary><see cref="Now"/>, in a form that a checker can retain without copying.</summary>
    internal SharedStatus SharedNow => _now ?? SharedStatus.Default;

    /// <summary>Returns this observation with the configurations that a leader has proposed, even if it hides them.</summary>
    internal ServerObservation WithProposals() => new(
        Server, Incarnation, Disk, SharedBefore.WithProposal ?? SharedBefore, SharedNow.WithProposal ?? SharedNow, Changes, Log,
        ChangedFrom);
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
