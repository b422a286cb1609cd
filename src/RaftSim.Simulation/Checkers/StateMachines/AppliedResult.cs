using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>An entry that a server's state machine has applied.</summary>
/// <param name="Entry">The entry.</param>
/// <param name="Result">The result.</param>
/// <param name="IsCommand">Whether the entry was a command for the state machine itself.</param>
/// <param name="Server">The server.</param>
/// <param name="RestoredFrom">The last entry in the snapshot from which the server was restored; 0 if there was none.</param>
/// <param name="IsUpgraded">Whether the server ran <see cref="SimOptions.UpgradedStateMachine"/>.</param>
internal readonly record struct AppliedResult(
    AppliedEntry Entry, ReadOnlyMemory<byte> Result, bool IsCommand, int Server, LogIndex RestoredFrom, bool IsUpgraded);

/// <summary>A query that a server has executed when it had applied everything up to <paramref name="Index"/>.</summary>
internal sealed record ObservedQuery(
    int Server, LogIndex RestoredFrom, LogIndex Index, ReadOnlyMemory<byte> Query, QueryResult Result);

/// <summary>The state machine of a server, which does not change while it is compared.</summary>
internal sealed record ServerReplica(
    int Number, LogIndex RestoredFrom, LogIndex Applied, IStateMachine Machine, Func<ReadOnlyMemory<byte>, QueryResult> Query);

/// <summary>What a replica that was never restored returns at the end of the log.</summary>
internal sealed record FinalState(IReadOnlyList<(byte[] Query, QueryResult Result)> Queries, StateSample State);
