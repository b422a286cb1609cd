using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a voter grants its vote in the same step in which a candidate with an up-to-date log requests it, if the voter
/// is up, has not voted in that term and hears from no leader (dissertation §3.4, §3.6.1). A server that never voted would
/// violate no other invariant: elections would just be slow.
/// </summary>
/// <param name="clock">Returns a server's clock, by its number.</param>
/// <param name="timeoutOf">Returns a server's election timeout.</param>
/// <param name="hasLeases">
/// Returns whether servers also promise not to vote for an election timeout after a start (§6.4.1).
/// </param>
internal sealed class VoteLiveness(Func<int, MonoTime> clock, Func<int, Duration> timeoutOf, Func<int, bool> hasLeases)
    : IBuiltInChecker
{
    private readonly PerServer<Voter> _voters = new(_ => new Voter());

    /// <inheritdoc/>
    public string Name => "votes-owed";

    /// <inheritdoc/>
    public bool ObservesClones => false;

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Stopped(int server) => _voters[server] = new Voter();

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        Voter voter = _voters[server];
        if (voter.Incarnation > 0 && envelope.Message.Kind == ServerMessageKind.Announcement
            && !Senders.IsMember(voter.Status.Configuration, envelope))
        {
            voter.NewAddresses[envelope.FromDisk] = envelope.FromAddress;
        }

        if (voter.Incarnation == 0 || envelope.Message.Kind != ServerMessageKind.Raft)
        {
            return;
        }

        MonoTime at = clock(server);
        if (at > voter.HeardAt)
        {
            // The step of the request is over and has changed nothing.
            Require(server, voter, voter.Status);
        }

        // If several messages come in one step, it is not known which one the server handled first.
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        bool isFirstInStep = at > voter.HeardAt;
        bool isRequestToVoter = message.Kind == RaftMessageKind.Vote
            && message.To == voter.Status.Self && (envelope.ToDisk.IsNone || envelope.ToDisk == voter.Disk);
        bool mustGrant = isRequestToVoter && isFirstInStep && Senders.IsMember(voter.Status.Configuration, envelope)
            && MustGrant(server, voter, message, at) && !IsFromFormerAddress(voter, envelope);
        voter.Request = mustGrant ? (message.Term, message.From, new(message.Index, message.LogTerm)) : null;
        voter.HeardAt = at;
        if (message.Kind is RaftMessageKind.Append or RaftMessageKind.Heartbeat or RaftMessageKind.Snapshot)
        {
            voter.LeaderHeardAt = at;
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        Voter voter = _voters[observation.Server];
        MonoTime at = clock(observation.Server);
        if (voter.Incarnation != observation.Incarnation)
        {
            voter.Incarnation = observation.Incarnation;
            voter.Disk = observation.Disk;
            voter.LeaderHeardAt = at;
            voter.HeardAt = at;
        }

        Require(observation.Server, voter, observation.Now);
        voter.LastStatus = observation.SharedNow;
    }

    private static bool IsFromFormerAddress(Voter voter, in Envelope envelope) =>
        voter.NewAddresses.TryFind(envelope.FromDisk, out ServerAddress newest) && newest != envelope.FromAddress;

    private bool MustGrant(int server, Voter voter, in RaftMessage message, MonoTime at)
    {
        ref readonly RaftStatus status = ref voter.Status;
        if (status.Configuration.VoterCount < 2 || !status.Configuration.IsVoter(status.Self))
        {
            return false;
        }

        bool canVote = message.Term > status.Term
            || (message.Term == status.Term && status.Vote.IsNone && status.Leader.IsNone);
        bool isUpToDate = ReferenceRules.IsUpToDate(new(message.Index, message.LogTerm), status);

        // §4.2.3: a leader that the voter still hears from must not be deposed, except by its own leadership transfer
        // (§3.10).
        bool isLeaderless = at >= voter.LeaderHeardAt + timeoutOf(server) || (status.Leader.IsNone && !hasLeases(server));
        bool mayDepose = message.IsTransfer || (status.Role != RaftRole.Leader && isLeaderless);
        return canVote && isUpToDate && mayDepose;
    }

    private void Require(int server, Voter voter, in RaftStatus now)
    {
        if (voter.Request is not { } request)
        {
            return;
        }

        voter.Request = null;
        if (!ReferenceRules.IsUpToDate(request.Last, now))
        {
            // A leader that received a vote request may have written an entry first, in the same step.
            return;
        }

        HasJudged = true;
        if (now.Term < request.Term || (now.Term == request.Term && now.Vote != request.Candidate))
        {
            throw new ViolationException(Name, $"server {server} had no leader and had not voted, but did not vote for "
                + $"{request.Candidate} in term {request.Term}, although that server's log is at least as new");
        }
    }

    private sealed class Voter
    {
        public SharedStatus LastStatus { get; set; } = SharedStatus.Default;

        /// <summary>The incarnation of the server; 0 if it is down or was not observed yet.</summary>
        public int Incarnation { get; set; }

        public DiskId Disk { get; set; }

        /// <summary>The status at the last observation.</summary>
        public ref readonly RaftStatus Status => ref LastStatus.Value;

        /// <summary>The new addresses of servers. A late request from a former address may be ignored.</summary>
        public Lookup<DiskId, ServerAddress> NewAddresses { get; } = new();

        /// <summary>When the server last received a Raft message.</summary>
        public MonoTime HeardAt { get; set; }

        /// <summary>When the server last heard from a leader, or started.</summary>
        public MonoTime LeaderHeardAt { get; set; }

        /// <summary>The request of the current step that the server must grant.</summary>
        public (Term Term, ServerId Candidate, LogPosition Last)? Request { get; set; }
    }
}
