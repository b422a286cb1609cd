namespace RaftSim.Simulation.Nomad;

/// <summary>What gossip says of a server. For the same incarnation, a later status overrides an earlier one.</summary>
internal enum GossipStatus : byte
{
    /// <summary>The server answers.</summary>
    Alive,

    /// <summary>It missed a probe. Everything outside gossip still treats it as alive.</summary>
    Suspect,

    /// <summary>It did not refute a suspicion in time.</summary>
    Failed,

    /// <summary>It has left, or autopilot has made it leave.</summary>
    Left,
}

/// <summary>A statement about a server that spreads by gossip.</summary>
/// <param name="About">The number of the server.</param>
/// <param name="Status">Its status.</param>
/// <param name="Incarnation">Raised by the server itself to refute what others say.</param>
/// <param name="Tags">Its id, version and zone.</param>
/// <param name="From">The server that made the statement.</param>
internal sealed record Rumour(int About, GossipStatus Status, int Incarnation, Autopilot.AutopilotServer Tags, int From)
{
    /// <summary>Whether the server has announced that it will leave. It still counts as alive, but is not admitted.</summary>
    public bool IsLeaving { get; init; }
}
