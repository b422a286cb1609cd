namespace RaftSim.Simulation;

/// <summary>One check of a token by the API of a server.</summary>
/// <param name="Server">The server.</param>
/// <param name="Committed">The last committed index when the check began.</param>
/// <param name="Delivered">The last index that the server had applied then.</param>
internal sealed record TokenCheck(int Server, LogIndex Committed, LogIndex Delivered)
{
    /// <summary>Whether a request of the check failed or timed out.</summary>
    public bool HasFailed { get; set; }

    /// <summary>Whether the server reported that it is the leader, or knows no leader.</summary>
    public bool HasNoOtherLeader { get; set; }

    /// <summary>Returns a check that begins now.</summary>
    public static TokenCheck Begin(IReadOnlyWorld world, int server) =>
        new(server, world.Committed, world.At(server).IsObserved ? world.Status(server).HandedOut : LogIndex.Zero);
}
