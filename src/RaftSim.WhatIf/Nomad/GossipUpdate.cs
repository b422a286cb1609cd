namespace RaftSim.WhatIf.Nomad;

/// <summary>A server's gossip status. For the same incarnation, a later status overrides an earlier one.</summary>
internal enum GossipStatus : byte
{
    /// <summary>The server responds to probes.</summary>
    Alive,

    /// <summary>It missed a probe. Everything outside gossip still treats it as alive.</summary>
    Suspect,

    /// <summary>It did not refute a suspicion in time.</summary>
    Failed,

    /// <summary>It has left, or autopilot has forced it to leave.</summary>
    Left,
}

/// <summary>A membership update about one server, disseminated by gossip.</summary>
/// <param name="Subject">The number of the server.</param>
/// <param name="Status">Its status.</param>
/// <param name="Incarnation">Incremented by the server itself to refute updates from others.</param>
/// <param name="Tags">Its id, version and zone.</param>
/// <param name="From">The server that originated the update.</param>
internal sealed record GossipUpdate(int Subject, GossipStatus Status, int Incarnation, Autopilot.AutopilotServer Tags, int From)
{
    /// <summary>Whether the server has announced that it will leave. It still counts as alive, but is not admitted.</summary>
    public bool IsLeaving { get; init; }
}
