namespace RaftSim.Server;

/// <summary>
/// A traffic class. Each lane has its own queue and connection, so there is no head-of-line blocking between lanes.
/// </summary>
public enum Lane : byte
{
    /// <summary>Small, latency-sensitive messages: votes, heartbeats and their responses.</summary>
    Control = 0,

    /// <summary>Messages that may be large: log entries, and forwarded requests and their replies.</summary>
    Bulk = 1,

    /// <summary>Small, best-effort messages: announcements and stats.</summary>
    Datagram = 2,
}
