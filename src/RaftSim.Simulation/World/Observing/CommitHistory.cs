using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>
/// Records what was committed at each index, and the term of the first server that reported it. The world needs this
/// record to know the entries that a snapshot covers.
/// </summary>
internal sealed class CommitHistory
{
    /// <summary>The invariant that the record stands for.</summary>
    public const string InvariantName = "committed-never-changes";

    private readonly PagedList<Commit> _commits = new();

    /// <summary>The highest index that was ever committed.</summary>
    public LogIndex Last => new((ulong)_commits.Count);

    /// <summary>The restores in the committed log.</summary>
    internal RestoreHistory Restores { get; } = new();

    /// <summary>The only server whose commits may differ from this record, because a recovery has removed it.</summary>
    internal ReturnedServer? Returned { get; set; }

    /// <summary>Returns the hash of everything up to and including a committed index; 0 for index 0.</summary>
    public ulong HashAt(LogIndex index) => index == LogIndex.Zero ? 0 : At(index).PrefixHash;

    /// <summary>Returns the committed entry at an index.</summary>
    public LogEntry EntryAt(LogIndex index) => At(index).Entry;

    /// <summary>Returns the committed entries from index 1 up to an index.</summary>
    public IEnumerable<LogEntry> EntriesThrough(LogIndex last) =>
        Enumerable.Range(1, (int)last.Value).Select(index => EntryAt(new LogIndex((ulong)index)));

    /// <summary>Returns a term by which the entry was committed: the term of the first server that knew it.</summary>
    public Term CommittedIn(LogIndex index) => index == LogIndex.Zero ? Term.Zero : At(index).CommitTerm;

    /// <summary>Adds what a server has newly committed, unless its log contradicts the record.</summary>
    public void Record(in ServerObservation observation)
    {
        ReplicaLog log = observation.Log;
        LogIndex commit = observation.Now.Commit;
        if (commit <= Last || commit > log.LastIndex || Returned?.Number == observation.Server
            || log.HashAt(Last) != HashAt(Last))
        {
            return;
        }

        for (LogIndex index = Last.Next; index <= commit; index = index.Next)
        {
            _commits.Add(new Commit(log.EntryAt(index), log.HashAt(index), observation.Now.Term));
        }
    }

    /// <summary>Returns the record of the entries before the start of a server's log.</summary>
    internal CommitHistory HistoryBefore(int server, in LogPosition start) =>
        Returned?.Number == server && start.Index > LogIndex.Zero && !Contains(start) ? Returned.OldHistory : this;

    /// <summary>Requires that the last entry covered by a server's snapshot was committed.</summary>
    internal void RequireCommitted(ServerId server, in LogPosition last)
    {
        if (!Contains(last))
        {
            throw new ViolationException(InvariantName,
                $"server {server} has a snapshot up to index {last.Index} of term {last.Term}, but no such entry was committed");
        }
    }

    /// <summary>Describes where a log first differs from what was committed.</summary>
    internal string FirstDifference(ReplicaLog log, LogIndex limit)
    {
        for (LogIndex index = new(1); index <= limit; index = index.Next)
        {
            if (index > log.LastIndex)
            {
                return $"its log ends at {log.LastIndex}, index {index} of term {At(index).Entry.Term} is missing";
            }

            if (log.HashAt(index) != HashAt(index))
            {
                return $"at index {index} it has an entry of term {log.TermAt(index)}, but the committed entry has "
                    + $"term {At(index).Entry.Term}";
            }
        }

        return "nowhere";
    }

    private bool Contains(in LogPosition position) => position.Index <= Last && EntryAt(position.Index).Term == position.Term;

    private ref readonly Commit At(LogIndex index) => ref _commits[checked((int)index.Value - 1)];

    private readonly record struct Commit(LogEntry Entry, ulong PrefixHash, Term CommitTerm);
}
