using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// A leader's view of which servers are alive. A server in the Raft configuration is failed if it has not responded to the leader
/// within the failure timeout, even if its own messages arrive: a server that does not receive the leader's messages is of no use
/// to the cluster. Works with any consensus engine that records every message and every response in the
/// <see cref="MemberTable"/>. Not thread-safe.
/// </summary>
/// <param name="members">The servers heard from, and when.</param>
/// <param name="timeout">The failure timeout.</param>
internal sealed class FailureDetector(MemberTable members, Duration timeout)
{
    private const int BackoffTimeouts = 20;

    private readonly SortedSet<ServerId> _failed = [];
    private ServerId _self;
    private MonoTime _leadingSince;

    /// <summary>
    /// The current addresses of servers that have moved. Without it, each server is at its configured address.
    /// </summary>
    internal MemberAddresses? Addresses { get; set; }

    /// <summary>
    /// Starts a term as leader. Followers do not hear from each other, so every server gets a grace period of one timeout.
    /// </summary>
    public void BeginTerm(ServerId self, MonoTime now)
    {
        _self = self;
        _leadingSince = now;
        _failed.Clear();
    }

    /// <summary>
    /// Whether a server in the Raft configuration is considered alive. A newly admitted one gets one timeout to respond.
    /// </summary>
    public bool IsAlive(in ConfiguredServer server, MonoTime now) => server.Id == _self || SilenceOf(server, now) <= timeout;

    /// <summary>Returns for how long a configured server has not responded, counting only this term.</summary>
    internal Duration SilenceOf(in ConfiguredServer server, MonoTime now)
    {
        MonoTime since = _leadingSince;
        if (members.Find(server.Id, server.Disk, Addresses?.AddressOf(server) ?? server.Address) is { } member)
        {
            since = MonoTime.Max(since, member.AnsweredAt ?? since);
            since = MonoTime.Max(since, member.AdmittedAt ?? since);
        }

        return members.Listening.Elapsed(since, now);
    }

    /// <summary>
    /// Whether a server outside the Raft configuration may join. A server that has responded before must have responded recently,
    /// and one that was admitted but never responded must wait out a backoff. Otherwise a server that the leader cannot reach
    /// would flap in and out of the configuration.
    /// </summary>
    public bool MayJoin(Member member, MonoTime now)
    {
        ArgumentNullException.ThrowIfNull(member);
        return member.AnsweredAt is { } respondedAt
            ? now - respondedAt <= timeout + timeout
            : member.AdmittedAt is not { } admitted || now - admitted > timeout * BackoffTimeouts;
    }

    /// <summary>
    /// Whether any message from a server arrived within the timeout, even if it does not respond to this server.
    /// </summary>
    public bool IsHeard(Member member, MonoTime now)
    {
        ArgumentNullException.ThrowIfNull(member);
        return members.Listening.Elapsed(member.HeardAt, now) <= timeout;
    }

    /// <summary>
    /// Whether a server in the Raft configuration has failed or recovered since the last call in this term;
    /// <see langword="null"/> if neither has happened.
    /// </summary>
    /// <returns>True if it has recovered, false if it has failed.</returns>
    public bool? TakeChange(in ConfiguredServer server, MonoTime now)
    {
        bool isAlive = IsAlive(server, now);
        bool hasChanged = isAlive ? _failed.Remove(server.Id) : _failed.Add(server.Id);
        return hasChanged ? isAlive : null;
    }
}
