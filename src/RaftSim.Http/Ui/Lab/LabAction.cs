namespace RaftSim.Http.Lab;

/// <summary>What can be done to the servers of a cluster that runs in one process.</summary>
internal enum LabAction
{
    /// <summary>Stops a server as a crash would.</summary>
    Kill,

    /// <summary>Starts it again with its data.</summary>
    Start,

    /// <summary>Pauses the server.</summary>
    Pause,

    /// <summary>Ends a pause.</summary>
    Resume,

    /// <summary>Cuts the network between it and all others.</summary>
    CutOff,

    /// <summary>Lets the others reach it again.</summary>
    Reconnect,

    /// <summary>Adds a server to the cluster.</summary>
    Add,

    /// <summary>Moves leadership to it.</summary>
    Lead,
}
