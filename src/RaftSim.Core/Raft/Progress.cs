namespace RaftSim.Raft;

/// <summary>
/// What a leader knows about another server, and how it replicates to it. All transitions between
/// <see cref="ProgressState.Probe"/> and <see cref="ProgressState.Replicate"/> are here. Source: dissertation §3.5
/// (nextIndex, matchIndex) and §10.2.1 (pipelining).
/// </summary>
internal sealed class Progress(
    in ConfiguredServer server, LogIndex lastIndex, int inflightAppendsMax, MonoTime now, long inflightBytesMax = long.MaxValue)
{
    private readonly Inflights _inflights = new(inflightAppendsMax, inflightBytesMax);
    private LogIndex _matchAtHeartbeat = new(ulong.MaxValue);

    /// <summary>The server that this progress describes.</summary>
    public ServerId Id { get; } = server.Id;

    /// <summary>The server's position in the leader's progress list.</summary>
    public int Position { get; set; }

    /// <summary>Whether the server may need a message, because it has replied or could not be reached.</summary>
    public bool IsDirty { get; set; }

    /// <summary>
    /// The index of the entry that added the server. Replies with another index date from before it was removed and
    /// added again.
    /// </summary>
    public LogIndex AddedAt { get; } = server.AddedAt;

    /// <summary>Whether the server counts for commits and for the quorum check.</summary>
    public bool IsVoter { get; set; } = server.Suffrage == Suffrage.Voter;

    /// <summary>How the leader replicates to the server.</summary>
    public ProgressState State { get; private set; } = ProgressState.Probe;

    /// <summary>The last index at which the server's log is known to be durable and to match this log.</summary>
    public LogIndex Match { get; private set; }

    /// <summary>The term at <see cref="Match"/>; 0 if that entry was already compacted when it was acknowledged.</summary>
    public Term MatchTerm { get; set; }

    /// <summary>
    /// How often the server has lost acknowledged entries in this term. Replies with another number date from before the last
    /// loss, and say nothing about its present log.
    /// </summary>
    public uint Refills { get; private set; }

    /// <summary>The next index to send.</summary>
    public LogIndex Next { get; private set; } = lastIndex.Next;

    /// <summary>When the server last replied; before its first reply, when this object was created.</summary>
    public MonoTime LastContact { get; private set; } = now;

    /// <summary>Whether the server has replied in this term.</summary>
    public bool HasReplied { get; private set; }

    /// <summary>The latest heartbeat round that the server has acknowledged.</summary>
    public ulong AckedRound { get; private set; }

    /// <summary>Whether the server was in the majority that confirmed the latest confirmed round.</summary>
    public bool InReadQuorum { get; set; }

    /// <summary>While probing: whether an Append is awaiting its reply.</summary>
    public bool IsProbeInFlight { get; private set; }

    /// <summary>Whether to send an empty Append to find out if a message was lost.</summary>
    public bool IsPingDue { get; private set; }

    /// <summary>The highest commit index that the server learns from the Appends sent so far.</summary>
    public LogIndex CommitSent { get; private set; }

    /// <summary>Whether the server waits for the commit index. See <see cref="RaftOptions.PiggybacksCommit"/>.</summary>
    public bool AwaitsCommit { get; set; }

    /// <summary>Whether the next entries may be sent now.</summary>
    public bool MaySend => State switch
    {
        ProgressState.Probe => !IsProbeInFlight,
        ProgressState.Replicate => !_inflights.IsFull,
        _ => false,
    };

    /// <summary>Records that the server replied in this term.</summary>
    public void RecordContact(MonoTime at)
    {
        LastContact = at;
        HasReplied = true;
    }

    /// <summary>
    /// Records that an Append with <paramref name="count"/> entries, starting at <see cref="Next"/>, was sent.
    /// </summary>
    public void Sent(int count, LogIndex commit, long bytes = 0)
    {
        IsPingDue = false;
        AwaitsCommit = false;
        LogIndex last = Next.Previous + (ulong)count;
        CommitSent = LogIndex.Max(CommitSent, LogIndex.Min(commit, last));
        if (State == ProgressState.Probe)
        {
            IsProbeInFlight = true;
        }
        else if (count > 0)
        {
            _inflights.Add(last, bytes);
            Next = last.Next;
        }
    }

    /// <summary>
    /// Records that the server's log matches up to <paramref name="index"/>; returns whether that is further than before.
    /// </summary>
    public bool Accepted(LogIndex index)
    {
        if (index < Match)
        {
            return false;
        }

        bool hasAdvanced = index > Match;
        Match = index;
        Next = LogIndex.Max(Next, index.Next);
        _inflights.FreeThrough(index);
        if (State == ProgressState.Probe || (State == ProgressState.Snapshot && hasAdvanced))
        {
            State = ProgressState.Replicate;
            Next = index.Next;
            IsProbeInFlight = false;
        }

        return hasAdvanced;
    }

    /// <summary>
    /// Whether the rejection of an Append after <paramref name="index"/> is current. It is stale if a later reply has overtaken
    /// it, or if it belongs to an earlier probe.
    /// </summary>
    public bool IsFreshRejection(LogIndex index) => State switch
    {
        ProgressState.Replicate => index > Match && index < Next,
        ProgressState.Probe => index == Next.Previous,
        _ => false,
    };

    /// <summary>
    /// Records a rejection. If the leader was replicating to the server, it now probes right after the match index. If it was
    /// already probing, it continues right after <paramref name="matchHint"/>, but never before the match index.
    /// </summary>
    public void Rejected(LogIndex matchHint)
    {
        Probe(State == ProgressState.Replicate ? Match : LogIndex.Max(matchHint, Match));
        IsProbeInFlight = false;
    }

    /// <summary>
    /// Records that the server could not be reached: the Appends in flight are assumed to be lost. The next probe waits
    /// until the server replies, so a dead server costs only its heartbeats.
    /// </summary>
    public void Unreachable()
    {
        if (State == ProgressState.Replicate)
        {
            Probe(Match);
        }

        IsProbeInFlight = true;
    }

    /// <summary>Voids all acknowledgements of a server whose log has gone backwards, and probes that log again.</summary>
    public void BeginRefill()
    {
        Probe(Match);
        IsProbeInFlight = false;
        Match = LogIndex.Zero;
        MatchTerm = Term.Zero;
        Refills++;
    }

    /// <summary>Records that the server was offered a snapshot (§5.3).</summary>
    public void SnapshotOffered()
    {
        State = ProgressState.Snapshot;
        IsPingDue = false;
        IsProbeInFlight = false;
        CommitSent = LogIndex.Zero;
        _inflights.Clear();
    }

    /// <summary>
    /// Records a heartbeat reply. If the server lags and has made no progress since the previous reply, an Append or its reply
    /// may have been lost. An empty Append finds out, and costs little if nothing was lost.
    /// </summary>
    public void RecordHeartbeatReply(ulong round, LogIndex lastIndex)
    {
        AckedRound = Math.Max(AckedRound, round);
        bool isStalled = Match == _matchAtHeartbeat && Match < lastIndex;
        _matchAtHeartbeat = Match;

        // Offer a snapshot again after every reply: the offer may have been lost, and the offered snapshot may have been deleted
        // since.
        IsPingDue |= State switch
        {
            ProgressState.Probe => IsProbeInFlight,
            ProgressState.Replicate => isStalled,
            _ => true,
        };
    }

    private void Probe(LogIndex matchHint)
    {
        State = ProgressState.Probe;
        Next = matchHint.Next;
        CommitSent = LogIndex.Zero;
        _inflights.Clear();
    }
}
