namespace RaftSim.Raft;

/// <summary>A leader's finding that a follower has lost entries that it had acknowledged in this term.</summary>
/// <param name="Server">The follower.</param>
/// <param name="Acknowledged">The last index that it had acknowledged.</param>
internal readonly record struct LogLoss(ServerId Server, LogIndex Acknowledged);
