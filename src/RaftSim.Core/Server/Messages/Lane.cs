namespace RaftSim.Server;

/// <summary>
/// Messages in different lanes never wait for each other, because each lane has its own queue and connection.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum Lane : byte
{
    /// <summary>Small and urgent messages: votes, heartbeats and their replies.</summary>
    Control = 0,

    /// <summary>Messages that may be large: log entries, and requests on their way to the leader and back.</summary>
    Bulk = 1,

    /// <summary>Small and expendable messages: announcements and stats.</summary>
    Datagram = 2,
}
