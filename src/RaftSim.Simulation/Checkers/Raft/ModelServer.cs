using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// The reference model's view of one server: its last observed status, the messages that it has received since, and what it
/// may send. All of this follows from messages and observations; the model never queries the server itself.
/// </summary>
internal sealed class ModelServer(int number)
{
    private const int FewMax = 16;

    private readonly Lookup<ServerId, LogIndex> _matches = new();
    private readonly List<ServerId> _willing = [];
    private readonly List<LogPosition> _asked = [];
    private readonly List<LogPosition> _offers = [];
    private KeptStatus _kept = KeptStatus.Unknown;
    private Configuration _askedIn = Configuration.Empty;
    private bool _isAskedIncomplete;
    private bool _areOffersIncomplete;
    private Term _ackedIn;
    private LogIndex _acked;

    public int Number { get; } = number;

    public DiskId Disk { get; private set; }

    public int Incarnation { get; private set; }

    /// <summary>Whether the server is up and was observed in this incarnation.</summary>
    public bool IsLive { get; private set; }

    /// <summary>The status at the last observation.</summary>
    public ref readonly RaftStatus Status => ref _kept.Value;

    public ReplicaLog Log { get; private set; } = new();

    public ReceivedMessages Heard { get; } = new();

    /// <summary>Claims sent during this step, checked against the state after it.</summary>
    public DeferredClaims Deferred { get; } = new();

    /// <summary>Whether the server has sent something since it was last observed or received something.</summary>
    public bool HasSpoken { get; private set; }

    /// <summary>The newest term that a stopped server may have on disk: its own, or one that it had received.</summary>
    public Term Newest { get; private set; }

    /// <summary>How far the log is known to match that of its term's leader, by what that leader has sent.</summary>
    public LogIndex Matched { get; private set; }

    /// <summary>
    /// Whether the server campaigns because of a leadership transfer (TimeoutNow). Null if it did not campaign, or if it had
    /// also requested pre-votes.
    /// </summary>
    public bool? IsCalled { get; private set; }

    /// <summary>Starts with the first observation of an incarnation.</summary>
    public void Begin(in ServerObservation seen)
    {
        if (seen.Disk != Disk)
        {
            // A server with another disk counts as another server.
            (_ackedIn, _acked, Disk) = (Term.Zero, LogIndex.Zero, seen.Disk);
        }

        Incarnation = seen.Incarnation;
        IsLive = true;
        EnterTerm();
        Stand(seen);

        // The server may have handled messages that came during its start in this very step. One of them may have been a
        // TimeoutNow, which the model does not know.
        LogIndex told = _ackedIn == Status.Term ? _acked : LogIndex.Zero;
        Matched = LogIndex.Min(Heard.IsIncomplete ? Status.LastIndex : told, Status.LastIndex);
        Match();
        Matched = LogIndex.Max(Matched, OfferedAndThere(Log));
        _isAskedIncomplete = Status.Role != RaftRole.Follower || Status.Vote == Status.Self;
        IsCalled = null;
        Heard.Clear();
        Deferred.Clear();
        HasSpoken = false;
    }

    /// <summary>Adopts the observed status, after the model has accounted for the step.</summary>
    public void Advance(in ServerObservation seen, in RaftStatus now)
    {
        LogPosition before = new(Status.LastIndex, Status.LastTerm);
        bool hasCampaigned = now.Term > Status.Term && now.Vote == now.Self;

        // A newer term ends the pre-vote of the one before, so a server that is a pre-candidate in both has started a new
        // pre-vote.
        bool asks = now.Role == RaftRole.PreCandidate
            && (Status.Role != RaftRole.PreCandidate || now.Term != Status.Term);
        bool hasMoved = before.Index != now.LastIndex || before.Term != now.LastTerm;
        if (now.Term != Status.Term)
        {
            EnterTerm();
        }

        Stand(seen);
        if (hasCampaigned || asks)
        {
            // The server may have sent a vote request with its last log position at any moment of this step.
            Ask(before);
            _isAskedIncomplete |= hasMoved && Heard.Appends.Count > 0;
            _askedIn = now.Configuration;
        }

        if (hasCampaigned || asks || (now.Role == RaftRole.PreCandidate && hasMoved))
        {
            Ask(new(now.LastIndex, now.LastTerm));
        }

        Match();
        Matched = LogIndex.Max(Matched, OfferedAndThere(Log));
        Heard.Clear();
        HasSpoken = false;
    }

    /// <summary>
    /// Completes the step in which the server last sent something. There was no observation since, so the server has
    /// handled all received messages, and they have changed nothing.
    /// </summary>
    public void Rest()
    {
        Match();
        Heard.Clear();
        HasSpoken = false;
    }

    /// <summary>Records why the server campaigns: because of a leadership transfer, or after a pre-vote.</summary>
    public void Campaigns(bool isCalled, bool hasAsked) => IsCalled = isCalled == hasAsked ? null : isCalled;

    /// <summary>Handles the stop of the server.</summary>
    public void Stop()
    {
        Newest = Status.Term > Heard.Newest ? Status.Term : Heard.Newest;
        IsLive = false;
        _offers.Clear();
        _areOffersIncomplete = false;
        Heard.Clear();
        Deferred.Clear();
        HasSpoken = false;
    }

    /// <summary>Records a message that came before the first observation and may be handled during the start.</summary>
    public void HearEarly(in RaftMessage message)
    {
        Newest = message.Term > Newest ? message.Term : Newest;
        switch (message.Kind)
        {
            case RaftMessageKind.Vote:
                Heard.AddBallot(message.Term, message.From, new(message.Index, message.LogTerm), IsUpToDate(message));
                break;
            case RaftMessageKind.Append:
                Heard.AddAppend(ToldEntries.Of(message, Log));
                break;
            case RaftMessageKind.Snapshot:
                HearOffer(new(message.Index, message.LogTerm));
                break;
        }
    }

    /// <summary>Records that the server sends something. It will handle later messages in a later step.</summary>
    public void Speak() => HasSpoken = true;

    /// <summary>Returns whether the log has an entry of this term at this index.</summary>
    public bool Has(in LogPosition position) =>
        position.Index <= Log.LastIndex && Log.TermAt(position.Index) == position.Term;

    /// <summary>Returns whether a leader has offered a snapshot that ends at a position, in this incarnation.</summary>
    public bool IsOffered(in LogPosition last) => _areOffersIncomplete || _offers.Contains(last);

    /// <summary>Returns the last index at which an offered snapshot ends that fits a log; 0 for none.</summary>
    public LogIndex OfferedAndThere(ReplicaLog log)
    {
        LogIndex last = LogIndex.Zero;
        foreach (LogPosition offer in _offers)
        {
            bool isThere = offer.Index <= log.LastIndex && log.TermAt(offer.Index) == offer.Term;
            last = isThere ? LogIndex.Max(last, offer.Index) : last;
        }

        return last;
    }

    /// <summary>Returns whether a request for votes or pre-votes may state that the log ends at a position.</summary>
    public bool HasAskedWith(in LogPosition last) => _isAskedIncomplete || _asked.Contains(last);

    /// <summary>Returns whether a majority of a configuration has granted the server its pre-vote.</summary>
    public bool IsWantedBy(Configuration configuration)
    {
        int votes = configuration.IsVoter(Status.Self) ? 1 : 0;
        foreach (ServerId server in _willing)
        {
            votes += configuration.IsVoter(server) ? 1 : 0;
        }

        return votes >= Rulebook.Majority(configuration);
    }

    /// <summary>Whether the same holds for the configuration in which the server began to campaign.</summary>
    public bool IsWanted => IsWantedBy(_askedIn);

    /// <summary>Returns how far another server has acknowledged, in this term, that its log matches.</summary>
    public LogIndex MatchOf(ServerId server) => _matches.TryFind(server, out LogIndex index) ? index : LogIndex.Zero;

    /// <summary>Records how far the server has acknowledged its log to a term's leader. This survives a crash.</summary>
    public void Acknowledges(Term term, LogIndex index) =>
        (_ackedIn, _acked) = (term, term == _ackedIn ? LogIndex.Max(_acked, index) : index);

    /// <summary>Handles a message that is meant for the server.</summary>
    public void Hear(in RaftMessage message, DiskId from)
    {
        Term term = message.Term;
        if (message.Kind == RaftMessageKind.PreVote)
        {
            return;
        }

        if (message is { Kind: RaftMessageKind.PreVoteReply, Reject: false })
        {
            HearWilling(message, from);
            return;
        }

        if (term < Status.Term)
        {
            return;
        }

        if (term > Status.Term)
        {
            Heard.AddTerm(term);
        }

        switch (message.Kind)
        {
            case RaftMessageKind.Vote:
                Heard.AddBallot(term, message.From, new(message.Index, message.LogTerm), IsUpToDate(message));
                break;
            case RaftMessageKind.Append:
                HearLeader(message);
                HearAppend(message);
                break;
            case RaftMessageKind.Heartbeat:
                HearLeader(message);
                Heard.AddCommit(LogIndex.Min(message.Commit, MatchedIn(term)));
                break;
            case RaftMessageKind.Snapshot:
                HearLeader(message);
                HearOffer(new(message.Index, message.LogTerm));
                break;
            case RaftMessageKind.TimeoutNow:
                Heard.AddCall(term, message.From);
                break;
            case RaftMessageKind.AppendReply when !message.Reject && term == Status.Term && IsOfItsDisk(message.From, from):
                HearMatch(message.From, message.Index);
                break;
        }
    }

    /// <summary>
    /// Returns whether a log ending there is at least as up to date as the server's own (dissertation §3.6.1).
    /// </summary>
    public bool IsUpToDate(in LogPosition last) => Rulebook.IsUpToDate(last, Status);

    private bool IsUpToDate(in RaftMessage vote) => IsUpToDate(new LogPosition(vote.Index, vote.LogTerm));

    // The leader may know of the match from an acknowledgement in an earlier incarnation.
    private LogIndex MatchedIn(Term term)
    {
        LogIndex told = term == _ackedIn ? _acked : LogIndex.Zero;
        return term == Status.Term ? LogIndex.Max(Matched, told) : told;
    }

    // Another message from a leader that the server already follows explains nothing new.
    private void HearLeader(in RaftMessage message)
    {
        if (message.Term != Status.Term || message.From != Status.Leader || Status.Role != RaftRole.Follower)
        {
            Heard.AddLeader(message.Term, message.From);
        }
    }

    // By Log Matching, a log that has the last of the entries has all of them. Then nothing changes, and the message
    // need not be kept.
    private void HearAppend(in RaftMessage append)
    {
        LogPosition end = ToldEntries.EndOf(append);
        if (append.Term == Status.Term && Heard.Appends.Count == 0 && Has(end))
        {
            Matched = LogIndex.Max(Matched, end.Index);
            Heard.AddCommit(LogIndex.Min(append.Commit, end.Index));
            return;
        }

        Heard.AddAppend(ToldEntries.Of(append, Log));
    }

    private void HearOffer(in LogPosition last)
    {
        if (Has(last))
        {
            Matched = LogIndex.Max(Matched, last.Index);
            Heard.AddCommit(last.Index);
        }

        if (!_offers.Contains(last))
        {
            if (_offers.Count == FewMax)
            {
                _areOffersIncomplete = true;
                _offers.RemoveAt(0);
            }

            _offers.Add(last);
        }
    }

    private void HearWilling(in RaftMessage reply, DiskId from)
    {
        if (reply.Term == Status.Term.Next && IsOfItsDisk(reply.From, from) && !_willing.Contains(reply.From))
        {
            _willing.Add(reply.From);
        }
    }

    // §3.5, and docs/RAFT.md (5): a response counts only if it comes from the disk that was added to the configuration.
    private bool IsOfItsDisk(ServerId server, DiskId disk) =>
        !Status.Configuration.TryFind(server, out ConfiguredServer known) || known.Disk == disk;

    private void HearMatch(ServerId server, LogIndex index)
    {
        if (!_matches.TryFind(server, out LogIndex known) || index > known)
        {
            _matches[server] = index;
        }
    }

    // Extends the known match by what a leader of this term has sent and the log contains, in any order of arrival. If the
    // message buffer overflowed, the messages may have contained the whole log.
    private void Match()
    {
        Matched = Heard.IsIncomplete ? Status.LastIndex : Matched;
        foreach (ToldEntries told in Heard.Appends)
        {
            if (told.Term == Status.Term && Has(told.End))
            {
                Matched = LogIndex.Max(Matched, told.End.Index);
            }
        }
    }

    private void Ask(in LogPosition last)
    {
        if (_asked.Contains(last))
        {
            return;
        }

        _isAskedIncomplete |= _asked.Count == FewMax;
        if (!_isAskedIncomplete)
        {
            _asked.Add(last);
        }
    }

    // The server's vote requests, and the responses of others, belong to the previous term.
    private void EnterTerm()
    {
        Matched = LogIndex.Zero;
        _matches.Clear();
        _willing.Clear();
        _asked.Clear();
        _isAskedIncomplete = false;
    }

    private void Stand(in ServerObservation seen) => (_kept, Log) = (seen.Kept, seen.Log);
}
