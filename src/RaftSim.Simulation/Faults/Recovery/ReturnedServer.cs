using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Recovery;

/// <summary>A server that a recovery has removed, and that runs with its old disk again.</summary>
/// <param name="Number">The number of the server.</param>
/// <param name="OldHistory">What was committed before the recovery, including the entries that it has dropped.</param>
/// <param name="RecoveryTerm">The term of the recovery's entry.</param>
/// <param name="MayStop">Whether its snapshot or its state on disk covers a dropped entry.</param>
internal sealed record ReturnedServer(int Number, CommitHistory OldHistory, Term RecoveryTerm, bool MayStop);
