namespace RaftSim.Server;

/// <summary>
/// One run of a job that needs the leadership. It gets at most one tenure. It is called from within
/// <see cref="ServerNode.Handle"/> and must not call back.
/// </summary>
internal interface ITenureHolder
{
    /// <summary>Whether the job still waits for its tenure, or uses it. If not, there are no further calls.</summary>
    bool IsInterested { get; }

    /// <summary>Begins the tenure, which lasts until the given time unless it is extended or ended.</summary>
    void Begin(ulong fencingNumber, MonoTime until);

    /// <summary>Lets the tenure last longer, because a majority has confirmed the leadership again.</summary>
    void Extend(MonoTime until);

    /// <summary>Ends the tenure for good.</summary>
    void End();
}
