using RaftSim.Simulation.Recovery;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Records what was committed at each index, and the term of the first server that reported it. The commits of all
/// other servers are compared with this record: a committed entry never changes (dissertation §3.6).
/// </summary>
internal sealed class CommitHistory : IChecker
{
    private readonly PagedList<Commit> _commits = new();

    /// <inheritdoc/>
    public string Name => "committed-never-changes";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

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

    /// <summary>Returns a term by which the entry was committed: the term of the first server that knew it.</summary>
    public Term CommittedIn(LogIndex index) => index == LogIndex.Zero ? Term.Zero : At(index).CommitTerm;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (Returned?.Number == observation.Server)
        {
            return;
        }

        LogIndex before = observation.Before.Commit;
        LogIndex commit = observation.Now.Commit;
        if (observation.ChangedFrom <= before)
        {
            throw new ViolationException(Name, $"server {observation.Server} changed its log from index "
                + $"{observation.ChangedFrom} on, but knew that everything up to {before} was committed");
        }

        if (commit == before)
        {
            return;
        }

        if (commit < before)
        {
            throw new ViolationException(
                Name, $"the commit index of server {observation.Server} fell from {before} to {commit}");
        }

        if (commit > observation.Log.LastIndex)
        {
            throw new ViolationException(Name, $"server {observation.Server} says that index {commit} is committed, "
                + $"but its log ends at {observation.Log.LastIndex}");
        }

        LogIndex known = LogIndex.Min(commit, Last);
        HasJudged |= known > before;
        if (observation.Log.HashAt(known) != HashAt(known))
        {
            throw new ViolationException(Name, $"server {observation.Server} says that its log is committed up to {commit}, "
                + $"but it differs from what was committed before: {FirstDifference(observation.Log, known)}");
        }

        for (LogIndex index = Last.Next; index <= commit; index = index.Next)
        {
            _commits.Add(new Commit(observation.Log.EntryAt(index), observation.Log.HashAt(index), observation.Now.Term));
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
            throw new ViolationException(Name,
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
