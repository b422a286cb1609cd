namespace RaftSim.Runtime;

/// <summary>The state into which a server of a <see cref="LocalCluster"/> was put.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum LocalServerState
{
    /// <summary>It was stopped or killed, has failed, or was never started.</summary>
    Stopped,

    /// <summary>It runs, and the other servers can reach it.</summary>
    Running,

    /// <summary>It was paused with <see cref="LocalServer.PauseAsync"/>.</summary>
    Paused,

    /// <summary>It runs, but no other server can reach it since <see cref="LocalServer.CutOff"/>.</summary>
    CutOff,
}
