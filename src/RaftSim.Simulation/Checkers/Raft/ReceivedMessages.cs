using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// The messages that a server has received since the last observation, reduced to what can explain a step. A server handles all
/// queued messages in one step, so this keeps everything that it may have handled, without duplicates. Frequent messages such as
/// heartbeats allocate nothing. The capacity exceeds the number of messages that are ever queued. On overflow the checker cannot
/// know what else arrived, and reports no violation (<see cref="IsIncomplete"/>).
/// </summary>
internal sealed class ReceivedMessages
{
    private const int PerKindMax = 16;
    private const int AppendsMax = 256;

    private readonly List<Term> _terms = [];
    private readonly List<(Term Term, ServerId From)> _leaders = [];
    private readonly List<(Term Term, ServerId From)> _timeoutNows = [];
    private readonly List<ReceivedVoteRequest> _voteRequests = [];
    private bool _isEmpty = true;

    /// <summary>Whether a message was not recorded because the capacity was exceeded.</summary>
    public bool IsIncomplete { get; private set; }

    /// <summary>
    /// The highest index that leaders have reported as committed, among the entries that the log already had.
    /// </summary>
    public LogIndex Commit { get; private set; }

    /// <summary>The Append messages that contained something new for the log.</summary>
    public List<AppendContent> Appends { get; } = [];

    /// <summary>The newest term in a message; 0 if none was newer than the server's own.</summary>
    public Term Newest { get; private set; }

    /// <summary>Records a message with a term that is newer than the server's own.</summary>
    public void AddTerm(Term term)
    {
        if (term > Newest)
        {
            Newest = term;
        }

        Add(_terms, term);
    }

    /// <summary>Records that a server sent a message as the leader of a term.</summary>
    public void AddLeader(Term term, ServerId leader) => Add(_leaders, (term, leader));

    /// <summary>Records a TimeoutNow from the leader of a term.</summary>
    public void AddTimeoutNow(Term term, ServerId leader) => Add(_timeoutNows, (term, leader));

    /// <summary>Records a vote request.</summary>
    public void AddVoteRequest(Term term, ServerId candidate, LogPosition last, bool isUpToDate) =>
        Add(_voteRequests, new ReceivedVoteRequest(term, candidate, last, isUpToDate));

    /// <summary>Records that a leader sent entries, or probed where the logs match.</summary>
    public void AddAppend(in AppendContent content)
    {
        _isEmpty = false;
        if (Appends.Count == AppendsMax)
        {
            IsIncomplete = true;
            return;
        }

        Appends.Add(content);
    }

    /// <summary>
    /// Records that a leader reported entries as committed up to an index. The log must be known to match the leader's
    /// up to there.
    /// </summary>
    public void AddCommit(LogIndex through)
    {
        if (through > Commit)
        {
            Commit = through;
            _isEmpty = false;
        }
    }

    /// <summary>Returns whether a message carried a term.</summary>
    public bool HasTerm(Term term) => IsIncomplete || _terms.Contains(term);

    /// <summary>Returns whether any server, or a specific one, sent a message as the leader of a term.</summary>
    public bool HasLeader(Term term, ServerId leader = default)
    {
        foreach ((Term Term, ServerId From) item in _leaders)
        {
            if (item.Term == term && (leader.IsNone || item.From == leader))
            {
                return true;
            }
        }

        return IsIncomplete;
    }

    /// <summary>
    /// Returns whether a TimeoutNow arrived from the leader of a term: the leader known before, or one heard from since.
    /// </summary>
    public bool HasTimeoutNow(Term term, ServerId known)
    {
        foreach ((Term Term, ServerId From) item in _timeoutNows)
        {
            if (item.Term == term && (item.From == known || HasLeader(term, item.From)))
            {
                return true;
            }
        }

        return IsIncomplete;
    }

    /// <summary>Returns a candidate's vote request in a term; null if there was none.</summary>
    public ReceivedVoteRequest? FindVoteRequest(Term term, ServerId candidate)
    {
        foreach (ReceivedVoteRequest request in _voteRequests)
        {
            if (request.Term == term && request.Candidate == candidate)
            {
                return request;
            }
        }

        return null;
    }

    /// <summary>Clears everything after an observation, because only later messages can explain the next steps.</summary>
    public void Clear()
    {
        if (_isEmpty)
        {
            return;
        }

        _terms.Clear();
        _leaders.Clear();
        _timeoutNows.Clear();
        _voteRequests.Clear();
        Appends.Clear();
        Commit = LogIndex.Zero;
        Newest = Term.Zero;
        IsIncomplete = false;
        _isEmpty = true;
    }

    private void Add<T>(List<T> list, T item)
    {
        _isEmpty = false;
        if (list.Contains(item))
        {
            return;
        }

        if (list.Count == PerKindMax)
        {
            IsIncomplete = true;
            return;
        }

        list.Add(item);
    }
}

/// <summary>A received vote request (RequestVote).</summary>
/// <param name="Term">The term of the election.</param>
/// <param name="Candidate">The candidate.</param>
/// <param name="Last">The end of the candidate's log.</param>
/// <param name="IsUpToDate">
/// Whether that log was at least as up-to-date as the log of the receiving server when the request arrived.
/// </param>
internal readonly record struct ReceivedVoteRequest(Term Term, ServerId Candidate, LogPosition Last, bool IsUpToDate);

/// <summary>The content of an Append message.</summary>
/// <param name="Term">The leader's term.</param>
/// <param name="Previous">The position before the entries.</param>
/// <param name="End">The position of the last entry; without entries, the position before them.</param>
/// <param name="Commit">The last index that the leader considers committed.</param>
/// <param name="Entries">The entries. Their memory is never written again, or was decoded for this message.</param>
/// <param name="ConflictAt">
/// The first index at which the log had an entry of another term when the message arrived; the maximum index if there was no
/// conflict.
/// </param>
internal readonly record struct AppendContent(
    Term Term, LogPosition Previous, LogPosition End, LogIndex Commit, ReadOnlyMemory<LogEntry> Entries, LogIndex ConflictAt)
{
    /// <summary>Reads an Append and compares it with the log of the receiving server.</summary>
    public static AppendContent Of(in RaftMessage append, ReplicaLog log)
    {
        LogPosition end = EndOf(append);
        ReadOnlySpan<LogEntry> entries = append.Entries.Span;
        LogIndex conflict = new(ulong.MaxValue);
        for (int i = 0; i < entries.Length && entries[i].Index <= log.LastIndex; i++)
        {
            if (log.TermAt(entries[i].Index) != entries[i].Term)
            {
                conflict = entries[i].Index;
                break;
            }
        }

        return new(append.Term, new(append.Index, append.LogTerm), end, append.Commit, append.Entries, conflict);
    }

    /// <summary>Returns the position of the last entry in an Append; without entries, the position before them.</summary>
    public static LogPosition EndOf(in RaftMessage append)
    {
        ReadOnlySpan<LogEntry> entries = append.Entries.Span;
        return entries.IsEmpty ? new(append.Index, append.LogTerm) : new(entries[^1].Index, entries[^1].Term);
    }

    /// <summary>
    /// Returns the last index up to which a log contains these entries; 0 if it contains none of them. The end may be
    /// missing because the server handled an Append of a later leader in the same step.
    /// </summary>
    public LogIndex LastMatchIn(ReplicaLog log)
    {
        ReadOnlySpan<LogEntry> entries = Entries.Span;
        for (int i = entries.Length - 1; i >= 0; i--)
        {
            if (entries[i].Index <= log.LastIndex && log.TermAt(entries[i].Index) == entries[i].Term)
            {
                return entries[i].Index;
            }
        }

        return Previous.Index <= log.LastIndex && log.TermAt(Previous.Index) == Previous.Term ? Previous.Index : LogIndex.Zero;
    }

    /// <summary>Returns whether the message contains an entry with the same term, kind and payload at this index.</summary>
    public bool Has(in LogEntry entry)
    {
        if (entry.Index <= Previous.Index || entry.Index > End.Index)
        {
            return false;
        }

        ref readonly LogEntry content = ref Entries.Span[(int)(entry.Index - Previous.Index) - 1];
        return content.Index == entry.Index && content.Term == entry.Term && content.Kind == entry.Kind
            && (content.Payload.Equals(entry.Payload) || content.Payload.Span.SequenceEqual(entry.Payload.Span));
    }
}
