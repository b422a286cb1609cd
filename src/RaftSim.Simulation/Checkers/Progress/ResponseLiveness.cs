using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a running server responds to every message that the rules do not let it drop. It responds to an Append or a
/// heartbeat from its current leader within one election timeout of its own clock, unless its disk is still busy. The same
/// holds for a heartbeat of an earlier term. It replies to a client request within twice the request timeout.
/// </summary>
/// <param name="clock">Returns a server's clock, by its number.</param>
/// <param name="timeoutOf">Returns a server's election timeout.</param>
/// <param name="canRespond">Returns whether a server's disk is idle, and its messages can be sent.</param>
/// <param name="isClientOverdue">
/// Returns whether a client has waited for a server for more than twice the request timeout.
/// </param>
internal sealed class ResponseLiveness(
    Func<int, MonoTime> clock, Func<int, Duration> timeoutOf, Func<int, bool> canRespond, Func<int, bool> isClientOverdue)
    : IBuiltInChecker
{
    private readonly PerServer<Follower> _followers = new(_ => new Follower());

    /// <inheritdoc/>
    public string Name => "replies-owed";

    /// <inheritdoc/>
    public bool ObservesClones => false;

    /// <summary>Whether an Append needs a response. On DotNext it needs none once its connection has ended.</summary>
    public bool OwesAppends { get; init; } = true;

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Stopped(int server) => _followers[server] = new Follower();

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        Follower follower = _followers[server];
        MonoTime at = clock(server);
        Require(server, follower, at);
        if (follower.Incarnation == 0 || envelope.Message.Kind != ServerMessageKind.Raft
            || (!envelope.ToDisk.IsNone && envelope.ToDisk != follower.Disk))
        {
            return;
        }

        // A heartbeat of term 0 is no leader's: on DotNext, a server without a leader probes the others with it.
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        bool isStale = message.Kind == RaftMessageKind.Heartbeat && message.Term < follower.Term && message.Term != Term.Zero;
        bool isFromLeader = message.Term == follower.Term && message.From == follower.Leader;
        bool needsResponse = (isStale || isFromLeader) && message.To == follower.Self;
        if (!needsResponse || !Senders.IsMember(follower.Configuration, envelope))
        {
            return;
        }

        if (isStale)
        {
            follower.StaleHeartbeat ??= (at, message.From);
        }
        else if (message.Kind == RaftMessageKind.Heartbeat)
        {
            follower.Heartbeat ??= at;

            // The leader knows this server's log up to here, although the network may have refused to send a response.
            if (follower.Append is { } pending && message.Commit >= pending.Last)
            {
                follower.Append = null;
            }
        }
        else if (message.Kind == RaftMessageKind.Append && OwesAppends)
        {
            follower.Append ??= (at, message.Index + (ulong)message.Entries.Length);
        }
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        Follower follower = _followers[server];
        if (follower.StaleHeartbeat is { } stale && stale.From == envelope.To
            && envelope.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.HeartbeatReply })
        {
            follower.StaleHeartbeat = null;
        }

        if (envelope.Message.Kind != ServerMessageKind.Raft || envelope.To != follower.Leader)
        {
            return;
        }

        ref readonly RaftMessage message = ref envelope.Message.Raft;
        if (message.Kind == RaftMessageKind.HeartbeatReply)
        {
            HasJudged = true;
            follower.Heartbeat = null;
        }
        else if (message.Kind == RaftMessageKind.AppendReply && follower.Append is { } pending
            && (message.Reject || message.Index >= pending.Last))
        {
            follower.Append = null;
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        Follower follower = _followers[observation.Server];
        ref readonly RaftStatus now = ref observation.Now;
        Require(observation.Server, follower, clock(observation.Server));
        follower.Configuration = now.Configuration;
        if (follower.Incarnation != observation.Incarnation || follower.Term != now.Term || follower.Leader != now.Leader)
        {
            // Messages of another term, or from another leader, no longer need a response.
            _followers[observation.Server] = new Follower
            {
                Incarnation = observation.Incarnation, Disk = observation.Disk, Self = now.Self, Term = now.Term,
                Leader = now.Leader, Configuration = now.Configuration, SteppedAt = clock(observation.Server),
            };
        }
    }

    // Once time has passed, the last step is over. A response expected by then should have been sent in it.
    private void Require(int server, Follower follower, MonoTime at)
    {
        if (follower.Incarnation == 0 || at <= follower.SteppedAt)
        {
            return;
        }

        Duration bound = timeoutOf(server);
        bool isLate = (follower.Heartbeat is { } heartbeat && follower.SteppedAt >= heartbeat + bound)
            || (follower.Append is { } append && follower.SteppedAt >= append.At + bound);
        if (isLate && canRespond(server))
        {
            throw new ViolationException(Name, $"server {server} has not replied to {follower.Leader}, which it follows in term "
                + $"{follower.Term}, for {bound}, although its disk is idle");
        }

        if (follower.StaleHeartbeat is { } stale && follower.SteppedAt >= stale.At + bound && canRespond(server))
        {
            throw new ViolationException(
                Name,
                $"server {server} has not notified {stale.From} of term {follower.Term}, although that server still leads");
        }

        if (follower.IsClientOverdue && isClientOverdue(server))
        {
            throw new ViolationException(Name, $"server {server} is running but has not replied to a client");
        }

        follower.SteppedAt = at;
        follower.IsClientOverdue = isClientOverdue(server);
    }

    private sealed class Follower
    {
        /// <summary>The incarnation of the server; 0 if it is down or was not observed yet.</summary>
        public int Incarnation { get; init; }

        public DiskId Disk { get; init; }

        public ServerId Self { get; init; }

        public Term Term { get; init; }

        public ServerId Leader { get; init; }

        public Configuration Configuration { get; set; } = Configuration.Empty;

        /// <summary>When the first unacknowledged heartbeat arrived.</summary>
        public MonoTime? Heartbeat { get; set; }

        /// <summary>When the first unacknowledged Append arrived, and the last index that it covers.</summary>
        public (MonoTime At, LogIndex Last)? Append { get; set; }

        /// <summary>When the first unacknowledged heartbeat of an earlier term arrived, and its sender.</summary>
        public (MonoTime At, ServerId From)? StaleHeartbeat { get; set; }

        public MonoTime SteppedAt { get; set; }

        /// <summary>Whether a client had already waited too long in the last step.</summary>
        public bool IsClientOverdue { get; set; }
    }
}
