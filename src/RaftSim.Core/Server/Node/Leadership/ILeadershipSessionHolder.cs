namespace RaftSim.Server;

/// <summary>
/// One run of a leader-only job. It gets at most one leadership session. It is called from within <see cref="ServerNode.Handle"/>
/// and must not re-enter the server.
/// </summary>
internal interface ILeadershipSessionHolder
{
    /// <summary>Whether the job is still waiting for its session or using it. If not, there are no further calls.</summary>
    bool IsActive { get; }

    /// <summary>Starts the session, which expires at the given time unless it is extended or ended.</summary>
    void Begin(ulong fencingToken, MonoTime expiresAt);

    /// <summary>Extends the session, because a majority has reconfirmed the leadership.</summary>
    void Extend(MonoTime expiresAt);

    /// <summary>Ends the session permanently.</summary>
    void End();
}
