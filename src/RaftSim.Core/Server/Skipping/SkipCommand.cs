namespace RaftSim.Server;

/// <summary>Records that all servers leave out a call of the state machine at an earlier entry.</summary>
/// <param name="Skip">The call.</param>
internal sealed record SkipCommand(Skip Skip) : ClusterCommand;
