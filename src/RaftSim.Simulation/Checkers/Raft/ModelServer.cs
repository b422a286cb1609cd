using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// The reference model's view of one server: its last observed status, the messages that it has received since, and what it
/// may send. All of this follows from messages and observations; the model never queries the server itself.
/// </summary>
internal sealed class ModelServer(int number)
{
    private const int ListCapacity = 16;

    private readonly Lookup<ServerId, LogIndex> _matches = new();
    private readonly List<ServerId> _preVoteGrants = [];
    private readonly List<LogPosition> _votePositions = [];
    private readonly List<LogPosition> _offers = [];
    private SharedStatus _lastStatus = SharedStatus.Unknown;
    private Configuration _campaignConfig = Configuration.Empty;
    private bool _positionsOverflowed;
    private bool _offersOverflowed;
    private Term _ackedIn;
    private LogIndex _acked;

    public int Number { get; } = number;

    public DiskId Disk { get; private set; }

    public int Incarnation { get; private set; }

    /// <summary>Whether the server is up and was observed in this incarnation.</summary>
    public bool IsLive { get; private set; }

    /// <summary>The status at the last observation.</summary>
    public ref readonly RaftStatus Status => ref _lastStatus.Value;

    public ReplicaLog Log { get; private set; } = new();

    public ReceivedMessages Received { get; } = new();

    /// <summary>Claims sent during this step, checked against the state after it.</summary>
    public DeferredClaims Deferred { get; } = new();

    /// <summary>Whether the server has sent something since it was last observed or received something.</summary>
    public bool HasSent { get; private set; }

    /// <summary>The newest term that a stopped server may have on disk: its own, or one that it had received.</summary>
    public Term NewestTerm { get; private set; }

    /// <summary>How far the log is known to match that of its term's leader, by what that leader has sent.</summary>
    public LogIndex MatchIndex { get; private set; }

    /// <summary>
    /// Whether the server campaigns because of a leadership transfer (TimeoutNow). Null if it did not campaign, or if it had
    /// also requested pre-votes.
    /// </summary>
    public bool? IsTransfer { get; private set; }

    /// <summary>Starts with the first observation of an incarnation.</summary>
    public void Begin(in ServerObservation seen)
    {
        if (seen.Disk != Disk)
        {
            // A server with another disk counts as another server.
            _ackedIn = Term.Zero;
            _acked = LogIndex.Zero;
            Disk = seen.Disk;
        }

        Incarnation = seen.Incarnation;
        IsLive = true;
        EnterTerm();
        SetStatus(seen);

        // The server may have handled messages that came during its start in this very step. One of them may have been a
        // TimeoutNow, which the model does not know.
        LogIndex acked = _ackedIn == Status.Term ? _acked : LogIndex.Zero;
        MatchIndex = LogIndex.Min(Received.IsIncomplete ? Status.LastIndex : acked, Status.LastIndex);
        UpdateMatched();
        MatchIndex = LogIndex.Max(MatchIndex, LastMatchingOffer(Log));
        _positionsOverflowed = Status.Role != RaftRole.Follower || Status.Vote == Status.Self;
        IsTransfer = null;
        Received.Clear();
        Deferred.Clear();
        HasSent = false;
    }

    /// <summary>Adopts the observed status, after the model has accounted for the step.</summary>
    public void Advance(in ServerObservation seen, in RaftStatus now)
    {
        LogPosition before = new(Status.LastIndex, Status.LastTerm);
        bool hasCampaigned = now.Term > Status.Term && now.Vote == now.Self;

        // A newer term ends the pre-vote of the one before, so a server that is a pre-candidate in both has started a new
        // pre-vote.
        bool startsPreVote = now.Role == RaftRole.PreCandidate
            && (Status.Role != RaftRole.PreCandidate || now.Term != Status.Term);
        bool hasLogChanged = before.Index != now.LastIndex || before.Term != now.LastTerm;
        if (now.Term != Status.Term)
        {
            EnterTerm();
        }

        SetStatus(seen);
        if (hasCampaigned || startsPreVote)
        {
            // The server may have sent a vote request with its last log position at any moment of this step.
            AddVotePosition(before);
            _positionsOverflowed |= hasLogChanged && Received.Appends.Count > 0;
            _campaignConfig = now.Configuration;
        }

        if (hasCampaigned || startsPreVote || (now.Role == RaftRole.PreCandidate && hasLogChanged))
        {
            AddVotePosition(new(now.LastIndex, now.LastTerm));
        }

        UpdateMatched();
        MatchIndex = LogIndex.Max(MatchIndex, LastMatchingOffer(Log));
        Received.Clear();
        HasSent = false;
    }

    /// <summary>
    /// Completes the step in which the server last sent something. There was no observation since, so the server has
    /// handled all received messages, and they have changed nothing.
    /// </summary>
    public void CompleteStep()
    {
        UpdateMatched();
        Received.Clear();
        HasSent = false;
    }

    /// <summary>Records why the server campaigns: because of a leadership transfer, or after a pre-vote.</summary>
    public void RecordCampaign(bool isTransfer, bool hasPreVoted) => IsTransfer = (isTransfer, hasPreVoted) switch
    {
        (true, false) => true,
        (false, true) => false,
        _ => null,
    };

    /// <summary>Handles the stop of the server.</summary>
    public void Stop()
    {
        NewestTerm = Status.Term > Received.Newest ? Status.Term : Received.Newest;
        IsLive = false;
        _offers.Clear();
        _offersOverflowed = false;
        Received.Clear();
        Deferred.Clear();
        HasSent = false;
    }

    /// <summary>Records a message that came before the first observation and may be handled during the start.</summary>
    public void ReceiveAtStartup(in RaftMessage message)
    {
        if (message.Term > NewestTerm)
        {
            NewestTerm = message.Term;
        }

        switch (message.Kind)
        {
            case RaftMessageKind.Vote:
                Received.AddVoteRequest(message.Term, message.From, new(message.Index, message.LogTerm), IsUpToDate(message));
                break;
            case RaftMessageKind.Append:
                Received.AddAppend(AppendContent.Of(message, Log));
                break;
            case RaftMessageKind.Snapshot:
                ReceiveOffer(new(message.Index, message.LogTerm));
                break;
        }
    }

    /// <summary>Records that the server sends something. It will handle later messages in a later step.</summary>
    public void RecordSend() => HasSent = true;

    /// <summary>Returns whether the log has an entry of this term at this index.</summary>
    public bool Has(in LogPosition position) =>
        position.Index <= Log.LastIndex && Log.TermAt(position.Index) == position.Term;

    /// <summary>Returns whether a leader has offered a snapshot that ends at a position, in this incarnation.</summary>
    public bool IsOffered(in LogPosition last) => _offersOverflowed || _offers.Contains(last);

    /// <summary>Returns the last index at which an offered snapshot ends that fits a log; 0 for none.</summary>
    public LogIndex LastMatchingOffer(ReplicaLog log)
    {
        LogIndex last = LogIndex.Zero;
        foreach (LogPosition offer in _offers)
        {
            bool isInLog = offer.Index <= log.LastIndex && log.TermAt(offer.Index) == offer.Term;
            if (isInLog)
            {
                last = LogIndex.Max(last, offer.Index);
            }
        }

        return last;
    }

    /// <summary>Returns whether a request for votes or pre-votes may state that the log ends at a position.</summary>
    public bool IsValidVotePosition(in LogPosition last) => _positionsOverflowed || _votePositions.Contains(last);

    /// <summary>Returns whether a majority of a configuration has granted the server its pre-vote.</summary>
    public bool HasPreVoteQuorumIn(Configuration configuration)
    {
        int votes = configuration.IsVoter(Status.Self) ? 1 : 0;
        foreach (ServerId server in _preVoteGrants)
        {
            if (configuration.IsVoter(server))
            {
                votes++;
            }
        }

        return votes >= ReferenceRules.Majority(configuration);
    }

    /// <summary>Whether the same holds for the configuration in which the server began to campaign.</summary>
    public bool HasPreVoteQuorum => HasPreVoteQuorumIn(_campaignConfig);

    /// <summary>Returns how far another server has acknowledged, in this term, that its log matches.</summary>
    public LogIndex MatchOf(ServerId server) => _matches.TryFind(server, out LogIndex index) ? index : LogIndex.Zero;

    /// <summary>Records how far the server has acknowledged its log to a term's leader. This survives a crash.</summary>
    public void RecordAck(Term term, LogIndex index)
    {
        _acked = term == _ackedIn ? LogIndex.Max(_acked, index) : index;
        _ackedIn = term;
    }

    /// <summary>Handles a message that is meant for the server.</summary>
    public void Receive(in RaftMessage message, DiskId from)
    {
        Term term = message.Term;
        if (message.Kind == RaftMessageKind.PreVote)
        {
            return;
        }

        if (message is { Kind: RaftMessageKind.PreVoteReply, Reject: false })
        {
            ReceivePreVoteGrant(message, from);
            return;
        }

        if (term < Status.Term)
        {
            return;
        }

        if (term > Status.Term)
        {
            Received.AddTerm(term);
        }

        switch (message.Kind)
        {
            case RaftMessageKind.Vote:
                Received.AddVoteRequest(term, message.From, new(message.Index, message.LogTerm), IsUpToDate(message));
                break;
            case RaftMessageKind.Append:
                ReceiveFromLeader(message);
                ReceiveAppend(message);
                break;
            case RaftMessageKind.Heartbeat:
                ReceiveFromLeader(message);
                Received.AddCommit(LogIndex.Min(message.Commit, MatchedIn(term)));
                break;
            case RaftMessageKind.Snapshot:
                ReceiveFromLeader(message);
                ReceiveOffer(new(message.Index, message.LogTerm));
                break;
            case RaftMessageKind.TimeoutNow:
                Received.AddTimeoutNow(term, message.From);
                break;
            case RaftMessageKind.AppendReply when !message.Reject && term == Status.Term && IsConfiguredDisk(message.From, from):
                ReceiveAck(message.From, message.Index);
                break;
        }
    }

    /// <summary>
    /// Returns whether a log ending there is at least as up to date as the server's own (dissertation §3.6.1).
    /// </summary>
    public bool IsUpToDate(in LogPosition last) => ReferenceRules.IsUpToDate(last, Status);

    private bool IsUpToDate(in RaftMessage vote) => IsUpToDate(new LogPosition(vote.Index, vote.LogTerm));

    // The leader may know of the match from an acknowledgement in an earlier incarnation.
    private LogIndex MatchedIn(Term term)
    {
        LogIndex acked = term == _ackedIn ? _acked : LogIndex.Zero;
        return term == Status.Term ? LogIndex.Max(MatchIndex, acked) : acked;
    }

    // Another message from a leader that the server already follows explains nothing new.
    private void ReceiveFromLeader(in RaftMessage message)
    {
        if (message.Term != Status.Term || message.From != Status.Leader || Status.Role != RaftRole.Follower)
        {
            Received.AddLeader(message.Term, message.From);
        }
    }

    // By Log Matching, a log that has the last of the entries has all of them. Then nothing changes, and the message
    // need not be kept.
    private void ReceiveAppend(in RaftMessage append)
    {
        LogPosition end = AppendContent.EndOf(append);
        if (append.Term == Status.Term && Received.Appends.Count == 0 && Has(end))
        {
            MatchIndex = LogIndex.Max(MatchIndex, end.Index);
            Received.AddCommit(LogIndex.Min(append.Commit, end.Index));
            return;
        }

        Received.AddAppend(AppendContent.Of(append, Log));
    }

    private void ReceiveOffer(in LogPosition last)
    {
        if (Has(last))
        {
            MatchIndex = LogIndex.Max(MatchIndex, last.Index);
            Received.AddCommit(last.Index);
        }

        if (!_offers.Contains(last))
        {
            if (_offers.Count == ListCapacity)
            {
                _offersOverflowed = true;
                _offers.RemoveAt(0);
            }

            _offers.Add(last);
        }
    }

    private void ReceivePreVoteGrant(in RaftMessage reply, DiskId from)
    {
        if (reply.Term == Status.Term.Next && IsConfiguredDisk(reply.From, from) && !_preVoteGrants.Contains(reply.From))
        {
            _preVoteGrants.Add(reply.From);
        }
    }

    // §3.5, and docs/internals/RAFT.md (5): a response counts only if it comes from the disk that was added to the configuration.
    private bool IsConfiguredDisk(ServerId server, DiskId disk) =>
        !Status.Configuration.TryFind(server, out ConfiguredServer known) || known.Disk == disk;

    private void ReceiveAck(ServerId server, LogIndex index)
    {
        if (!_matches.TryFind(server, out LogIndex known) || index > known)
        {
            _matches[server] = index;
        }
    }

    // Extends the known match by what a leader of this term has sent and the log contains, in any order of arrival. If the
    // message buffer overflowed, the messages may have contained the whole log.
    private void UpdateMatched()
    {
        if (Received.IsIncomplete)
        {
            MatchIndex = Status.LastIndex;
        }

        foreach (AppendContent acked in Received.Appends)
        {
            if (acked.Term == Status.Term && Has(acked.End))
            {
                MatchIndex = LogIndex.Max(MatchIndex, acked.End.Index);
            }
        }
    }

    private void AddVotePosition(in LogPosition last)
    {
        if (_votePositions.Contains(last))
        {
            return;
        }

        _positionsOverflowed |= _votePositions.Count == ListCapacity;
        if (!_positionsOverflowed)
        {
            _votePositions.Add(last);
        }
    }

    // The server's vote requests, and the responses of others, belong to the previous term.
    private void EnterTerm()
    {
        MatchIndex = LogIndex.Zero;
        _matches.Clear();
        _preVoteGrants.Clear();
        _votePositions.Clear();
        _positionsOverflowed = false;
    }

    private void SetStatus(in ServerObservation seen)
    {
        _lastStatus = seen.SharedNow;
        Log = seen.Log;
    }
}
