using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Reads what the receiving server knows about itself and the other servers, with or without a leader. Reply:
/// <see cref="AgentReply"/>.
/// </summary>
internal sealed record GetAgentRequest : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => true;

    /// <summary>The check to run before the reply, if any.</summary>
    internal StopCheck? StopCheck { get; init; }
}

/// <summary>What a server knows about itself and the other servers.</summary>
/// <param name="Status">The status of its consensus engine.</param>
/// <param name="Members">
/// All servers that it or a leader has heard from, or that are in the configuration, including itself, ordered by id.
/// </param>
internal sealed record AgentReply(RaftStatus Status, IReadOnlyList<AgentMember> Members) : ServerReply
{
    /// <summary>The address of the leader; none if not known.</summary>
    public ServerAddress Leader { get; init; }

    /// <summary>How long ago the server last heard from the leader; <see langword="null"/> for never.</summary>
    public Duration? LeaderContact { get; init; }

    /// <summary>The last index of the log that the server found on its disk when it started.</summary>
    public LogIndex RecoveredThrough { get; init; }

    /// <summary>Why the server, or one that it refuses, is outside its cluster.</summary>
    internal IReadOnlyList<MembershipReason> Reasons { get; init; } = [];

    /// <summary>The skip that this or another server waits for, if any.</summary>
    internal PendingSkip? PendingSkip { get; init; }

    /// <summary>The result of <see cref="GetAgentRequest.StopCheck"/>.</summary>
    internal StopVerdict? StopVerdict { get; init; }

    /// <summary>The server's settings and the name of its engine, which its host adds.</summary>
    internal AgentSetup? Setup { get; init; }

    /// <summary>The server's leader metrics, which its host adds.</summary>
    internal LeaderStats? Stats { get; init; }
}

/// <summary>A server's leader metrics, since startup and for the last interval.</summary>
/// <param name="Entries">The entries that it has committed.</param>
/// <param name="RecentEntries">Those of the last interval.</param>
/// <param name="RecentContacts">The last interval's samples of the time since a voter has responded, in milliseconds.</param>
/// <param name="ContactCount">The number of all such samples.</param>
/// <param name="ContactSum">Their sum.</param>
internal sealed record LeaderStats(
    long Entries, long RecentEntries, IReadOnlyList<long> RecentContacts, long ContactCount, long ContactSum)
{
    /// <summary>The interval over which Nomad aggregates its metrics.</summary>
    public const int IntervalSeconds = 10;
}

/// <summary>How a server was started, with the settings that a simulation of it needs.</summary>
/// <param name="Engine">The name of its engine.</param>
/// <param name="StartTime">When it started.</param>
/// <param name="HasOwnAccessRules">See <see cref="IStateMachine.HasOwnAccessRules"/>.</param>
internal sealed record AgentSetup(string Engine, WallTime StartTime, bool HasOwnAccessRules)
{
    public required Duration ElectionTimeout { get; init; }

    public required Duration HeartbeatInterval { get; init; }

    public required Duration FailureTimeout { get; init; }

    public required Duration AutopilotStateInterval { get; init; }

    public required Duration AutopilotReconcileInterval { get; init; }

    public required bool ReconciliationEnabled { get; init; }
}
