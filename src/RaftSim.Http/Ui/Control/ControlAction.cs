namespace RaftSim.Http.Control;

/// <summary>An action on a server of an in-process cluster.</summary>
internal enum ControlAction
{
    /// <summary>Stops a server as a crash would.</summary>
    Kill,

    /// <summary>Restarts the server with its data.</summary>
    Start,

    /// <summary>Pauses the server.</summary>
    Pause,

    /// <summary>Resumes a paused server.</summary>
    Resume,

    /// <summary>Partitions the server from all others.</summary>
    Partition,

    /// <summary>Heals the partition.</summary>
    Reconnect,

    /// <summary>Adds a server to the cluster.</summary>
    Add,

    /// <summary>Transfers leadership to the server.</summary>
    TransferLeadership,
}
