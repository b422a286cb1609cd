using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>The kinds of event.</summary>
public enum ServerEventKind : byte
{
    /// <summary>Not an event.</summary>
    None,

    /// <summary>The data directory was read, and the server is now running.</summary>
    Started,

    /// <summary>The server bootstrapped a new cluster by writing its first configuration.</summary>
    ClusterFormed,

    /// <summary>The server was admitted to an existing cluster.</summary>
    ClusterJoined,

    /// <summary>The server's role, term or known leader changed.</summary>
    RoleChanged,

    /// <summary>The latest configuration changed on this server.</summary>
    ConfigurationChanged,

    /// <summary>The autopilot configuration was applied.</summary>
    AutopilotConfigChanged,

    /// <summary>
    /// On the leader: the health of a server or the cluster changed. On any server: its own state has diverged.
    /// </summary>
    HealthChanged,

    /// <summary>On the leader: autopilot did something, or explains why it did not.</summary>
    Autopilot,

    /// <summary>On the leader: a server was added, or was found to be reachable or unreachable.</summary>
    Membership,

    /// <summary>A message or a peer was rejected, with the reason.</summary>
    Refused,

    /// <summary>A snapshot was taken, restored or fetched from the leader, or this failed.</summary>
    Snapshot,

    /// <summary>The disk is full, or has space again.</summary>
    Disk,

    /// <summary>The server cannot continue, and the host must stop it. The message gives the reason.</summary>
    Fatal,
}

/// <summary>An event of interest to operators.</summary>
/// <param name="Kind">The kind of event.</param>
/// <param name="Text">One human-readable line. It may change, so programs read <see cref="Code"/>.</param>
/// <param name="Subject">The server that the event is about; none if it is about this server or the cluster.</param>
/// <param name="Term">The term in which it happened.</param>
public readonly record struct ServerEvent(ServerEventKind Kind, string Text, ServerId Subject = default, Term Term = default)
{
    /// <summary>The event as a code, for programs: what was done or not done, and why.</summary>
    public EventCode Code { get; init; }

    /// <summary>Why autopilot found a server unhealthy or issued an action; null for other events.</summary>
    internal EventReason? Reason { get; init; }
}
