namespace RaftSim.Server;

/// <summary>The kinds of <see cref="StopVerdict"/>.</summary>
internal enum StopVerdictKind
{
    /// <summary>The cluster needs the servers now. That may change.</summary>
    NotYet,

    /// <summary>Writes continue without the servers.</summary>
    Safe,

    /// <summary>Writes may fail, but not for lack of these servers: none of them can commit and apply.</summary>
    NoWorse,

    /// <summary>The cluster is too small to lose the servers, even if all others are available.</summary>
    TooFewServers,

    /// <summary>Only for a hook: new connections fail, so writes may fail, but the restart may bring new certificates.</summary>
    Warning,
}

/// <summary>Whether some servers may stop now.</summary>
/// <param name="Kind">The decision.</param>
/// <param name="Reason">Why, in one line.</param>
internal sealed record StopVerdict(StopVerdictKind Kind, string Reason)
{
    /// <summary>The verdict while it is not certain which servers vote or lead.</summary>
    public static StopVerdict Reconfiguring => NotYet("the Raft configuration or the leader is changing");

    public bool IsSafe => Kind == StopVerdictKind.Safe;

    /// <summary>Whether there is no reason to delay the stop.</summary>
    public bool AllowsStop => Kind is StopVerdictKind.Safe or StopVerdictKind.NoWorse or StopVerdictKind.Warning;

    public static StopVerdict NotYet(string reason) => new(StopVerdictKind.NotYet, reason);
}
