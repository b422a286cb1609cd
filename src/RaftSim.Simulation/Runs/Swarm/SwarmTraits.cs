namespace RaftSim.Simulation;

/// <summary>
/// The traits that a swarm draws for a world besides its faults. Each of them can keep its default instead.
/// </summary>
[Flags]
public enum SwarmTraits
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>Whether messages are serialized; by default they are not.</summary>
    Messages = 1 << 0,

    /// <summary>The network latency between servers; by default 100 µs.</summary>
    Distance = 1 << 1,

    /// <summary>
    /// The latency of steps, syncs and batches of commands; by default none, up to 1 ms, and 50 µs. By default requests also do
    /// not arrive in bursts, and no request waits for a batch.
    /// </summary>
    Pace = 1 << 2,

    /// <summary>Drift and skew; by default clocks are exact, and leases rely on that.</summary>
    Clocks = 1 << 3,

    /// <summary>Snapshots; by default as in <see cref="Server.ServerOptions"/>.</summary>
    Snapshots = 1 << 4,

    /// <summary>The size of appends and segments, and how much may be uncommitted; by default as in any world.</summary>
    Limits = 1 << 5,

    /// <summary>Leases for reads; off by default.</summary>
    Leases = 1 << 6,

    /// <summary>Clients with sessions, and the other services for state machines, such as wake-ups; off by default.</summary>
    Sessions = 1 << 7,

    /// <summary>Fixed server IDs; by default they are random.</summary>
    Ids = 1 << 8,

    /// <summary>Other timeouts and intervals; by default as in <see cref="Server.ServerOptions"/>.</summary>
    Timeouts = 1 << 9,

    /// <summary>
    /// Jitter in the latency of each message and each disk operation. Without it, all of them take their average time, so that
    /// less depends on coincidences.
    /// </summary>
    Jitter = 1 << 10,

    /// <summary>Zones, read replicas and servers that join later; off by default.</summary>
    Zones = 1 << 11,

    /// <summary>All traits.</summary>
    All = Messages | Distance | Pace | Clocks | Snapshots | Limits | Leases | Sessions | Ids | Timeouts | Jitter | Zones,
}
