namespace RaftSim.Server;

/// <summary>Records that all servers skip a state machine call at an earlier entry.</summary>
/// <param name="Skip">The call.</param>
internal sealed record SkipCommand(Skip Skip) : ClusterCommand;
