namespace RaftSim.Simulation;

/// <summary>A server that a recovery has removed, and that runs with its old disk again.</summary>
/// <param name="Number">The number of the server.</param>
/// <param name="OldHistory">What was committed before the recovery, including the entries that it has dropped.</param>
internal sealed record ReturnedServer(int Number, CommitHistory OldHistory);
