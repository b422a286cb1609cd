namespace RaftSim.Server;

/// <summary>
/// What a command in the log does with a client session. The values are persisted, so they must never change; new ones may be
/// added.
/// </summary>
internal enum SessionVerb : byte
{
    /// <summary>Opens a session, whose id follows from the index of this entry.</summary>
    Open = 1,

    /// <summary>Applies a command to the user's state machine, only once even if it is retried.</summary>
    Propose = 2,

    /// <summary>Renews the session (keep-alive).</summary>
    Keep = 3,

    /// <summary>Ends the session.</summary>
    Close = 4,
}

/// <summary>Identifies a command within a session. Source: dissertation §6.3.</summary>
/// <param name="Session">The session, from <see cref="SessionReply"/>.</param>
/// <param name="Number">The sequence number within the session, from 1; a retried command has the same number.</param>
/// <param name="OldestOpen">
/// The low watermark, which is the lowest sequence number that still awaits its reply: 1 to <paramref name="Number"/>, and less
/// than <see cref="Limits.SessionWindow"/> below it. Older results are evicted. Never decreases within a session.
/// </param>
internal readonly record struct SessionNumber(LogIndex Session, ulong Number, ulong OldestOpen);

/// <summary>How an entry in the log uses a client session.</summary>
/// <param name="Verb">The action.</param>
/// <param name="Target">
/// The session; for <see cref="SessionVerb.Propose"/> also the command. Not used to open a session.
/// </param>
/// <param name="Lifetime">To open a session: its idle timeout.</param>
/// <param name="ClusterTime">
/// The total time that the cluster had spent with a leader when this was proposed, by its leaders' clocks. When applied, it never
/// decreases from entry to entry.
/// </param>
internal sealed record SessionUse(SessionVerb Verb, SessionNumber Target, Duration Lifetime, Duration ClusterTime)
{
    /// <summary>
    /// Whether the command follows the rule of version 0.1.0: when a result is evicted because of the size limit, all lower
    /// sequence numbers are evicted too, even those that were not applied. The entry carries the rule, so that all servers decide
    /// identically.
    /// </summary>
    internal bool EvictsLowerNumbers { get; init; }

    /// <summary>
    /// When applied: what a new session's id adds to the log index (<see cref="ClusterState.HasRaisedIndexes"/>). It is not part
    /// of the log.
    /// </summary>
    internal ulong IdOffset { get; init; }

    /// <summary>The session time. Its public name is older than the cluster time that state machines see.</summary>
    internal Duration SessionTime { get => ClusterTime; init => ClusterTime = value; }
}
