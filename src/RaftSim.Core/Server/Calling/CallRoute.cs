namespace RaftSim.Server;

/// <summary>How the request of a caller enters the <see cref="InputQueue"/>.</summary>
internal enum CallRoute : byte
{
    /// <summary>It is the only one, so its caller may run the round.</summary>
    Alone,

    /// <summary>It starts a round, which it may share with others.</summary>
    Posted,

    /// <summary>It is a command that waits for its batch.</summary>
    Held,

    /// <summary>It is a query that joins the next round.</summary>
    Deferred,
}
