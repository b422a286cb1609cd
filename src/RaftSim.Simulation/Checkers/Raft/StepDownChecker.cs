using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a leader that cannot make progress steps down, because its heartbeats prevent the election of a better one.
/// That is the case if no majority responds to it (dissertation §6.2), or if its disk hangs while those of other voters
/// advance.
/// </summary>
/// <param name="clock">Returns a server's clock, by its number.</param>
/// <param name="timeoutOf">Returns a server's election timeout.</param>
internal sealed class StepDownChecker(Func<int, MonoTime> clock, Func<int, Duration> timeoutOf) : IChecker
{
    // A leader is checked this many times per election timeout, when it sends a heartbeat.
    private const int ChecksPerTimeout = 4;

    private readonly PerServer<Leader?> _leaders = new(_ => null);

    /// <inheritdoc/>
    public string Name => "leaders-resign";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Stopped(int server) => _leaders[server] = null;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ref readonly RaftStatus now = ref observation.Now;
        int server = observation.Server;
        if (now.Role != RaftRole.Leader)
        {
            _leaders[server] = null;
        }
        else if (_leaders[server] is not { } leader || observation.BecameLeader
            || now.ConfigurationIndex != observation.Before.ConfigurationIndex)
        {
            // New voters have a whole timeout to respond.
            _leaders[server] = new Leader(now.Self, now.Term, now.Configuration, clock(server)) { Durable = now.DurableIndex };
        }
        else if (now.DurableIndex > leader.Durable)
        {
            leader.Durable = now.DurableIndex;
            leader.BehindSince = null;
        }
    }

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        if (envelope.Message.Kind != ServerMessageKind.Raft || _leaders[server] is not { } leader)
        {
            return;
        }

        ref readonly RaftMessage message = ref envelope.Message.Raft;
        if (message.Term != leader.Term || !leader.Configuration.TryFind(envelope.From, out ConfiguredServer member))
        {
            return;
        }

        leader.HeardAt[member.Disk] = clock(server);
        if (message is { Kind: RaftMessageKind.AppendReply, Reject: false } && message.Index > leader.Durable
            && member.Suffrage == Suffrage.Voter && member.AddedAt == message.AddedAt
            && Senders.IsMember(leader.Configuration, envelope))
        {
            leader.BehindSince ??= clock(server);
        }
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message is not { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.Heartbeat }
            || _leaders[server] is not { } leader || clock(server) < leader.NextCheckAt
                || envelope.Message.Raft.Term != leader.Term)
        {
            return;
        }

        // The step in which a timeout expires may still send a heartbeat, so only a later one fails.
        MonoTime now = clock(server);
        Duration timeout = timeoutOf(server);
        string? before = leader.Reason;
        leader.NextCheckAt = now + (timeout / ChecksPerTimeout);
        leader.Reason = StepDownReason(leader, now, timeout);
        HasJudged |= now - leader.Since > timeout;
        if (before is not null && leader.Reason is not null)
        {
            throw new ViolationException(Name, $"server {server} still leads term {leader.Term}, although {before}");
        }
    }

    private static string? StepDownReason(Leader leader, MonoTime now, Duration timeout)
    {
        int heard = 0;
        foreach (ConfiguredServer member in leader.Configuration.Servers)
        {
            MonoTime at = leader.HeardAt.TryFind(member.Disk, out MonoTime last) ? last : leader.Since;
            if (member.Suffrage == Suffrage.Voter && (member.Id == leader.Self || now - at <= timeout))
            {
                heard++;
            }
        }

        if (heard < ReferenceRules.Majority(leader.Configuration))
        {
            return $"no majority has responded to it for {timeout}";
        }

        bool isDiskStuck = leader.BehindSince is { } behindSince && now - behindSince > timeout;
        return isDiskStuck ? $"its disk has not moved for {timeout}, and another voter is ahead" : null;
    }

    private sealed record Leader(ServerId Self, Term Term, Configuration Configuration, MonoTime Since)
    {
        public Lookup<DiskId, MonoTime> HeardAt { get; } = new();

        public LogIndex Durable { get; set; }

        /// <summary>When another voter first reported more than <see cref="Durable"/>.</summary>
        public MonoTime? BehindSince { get; set; }

        public MonoTime NextCheckAt { get; set; }

        /// <summary>The reason to step down found by the last check; <see langword="null"/> if there was none.</summary>
        public string? Reason { get; set; }
    }
}
