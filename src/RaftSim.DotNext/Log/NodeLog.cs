using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.DotNext;

// Invariants:
// 1. Nothing here waits for the disk. A change takes effect in memory, and becomes durable with the next batch of the server.
// 2. A vote, a campaign and an acknowledgement wait for WhenDurableAsync.
// 3. Term, vote and member list are durable before the server gets a committed entry or a snapshot offer. So no snapshot
//    survives a crash that loses them.
// 4. A member list is stored under the same lock under which it is committed.

/// <summary>
/// A node's Raft state: entries, term, vote, commit index and member list. DotNext's threads and the server loop share it.
/// </summary>
/// <remarks>This file has Raft's rules, and .Storage.cs connects the log to the server's disk and snapshots.</remarks>
internal sealed partial class NodeLog
{
    private readonly Lock _gate = new();
    private readonly RaftOptions _options;
    private readonly RaftLog _log;
    private readonly DurabilityTracker _durability;
    private readonly Action _wake;

    // The indexes of DotNext's internal entries after the commit index.
    private readonly HashSet<LogIndex> _internal = [];

    // The last skip command. Its commit must be durable before it counts, or a restart would replay the skipped command alone.
    private LogIndex _lastSkip;
    private HardState _hardState;
    private Term _electedTerm;
    private Term _truncatedTerm;
    private LogIndex _commit;
    private LogIndex _serverCommit;
    private TaskCompletionSource? _changed;
    private volatile bool _hasReplacedEntries;

    /// <summary>Loads the recovered log, or begins an empty one if that has only recorded the bootstrap.</summary>
    /// <param name="start">The settings, and what the server has recovered.</param>
    /// <param name="state">The stored state, or the first one.</param>
    /// <param name="wake">Signals the server that there is something to write, read or deliver.</param>
    public NodeLog(ConsensusStart start, EngineState state, Action wake)
    {
        RecoveredState recovered = start.Recovered.EngineState is null ? RecoveredState.Empty : start.Recovered;
        if (recovered.Snapshot?.Last is { } end && end.Index == recovered.LogStart.Index && end.Index < recovered.LastIndex)
        {
            // A migration may have had to estimate this term (StoredEntries.FindStart), which must not cost the entries after it.
            recovered = recovered with { LogStart = end };
        }

        _options = start.Options.ToRaftOptions() with { DeliversOnlyDurable = start.DeliversOnlyDurable };
        _wake = wake;
        _log = new(_options.Budget);
        _log.Load(recovered);
        _durability = new(recovered.LastIndex);
        _hardState = recovered.HardState;
        _written = state;
        _snapshot = recovered.Snapshot?.Last ?? default;
        _serverCommit = _snapshot.Index;
        _commit = _snapshot.Index;
        Members = new(state.Members, state.MembersVersion, _gate, _durability.HardStateChanged);
        Membership = new(_snapshot);

        // A crash may have come between a fetched snapshot and the restart of the log after it.
        if (recovered.EngineState is null || !_log.Has(_snapshot))
        {
            RestartAfterSnapshot();
            _durability.HardStateChanged();
            return;
        }

        foreach (LogEntry entry in recovered.LoadedEntries.Where(entry => entry.Index > _commit))
        {
            Track(entry);
        }

        CommitThrough(IndexOf(Math.Max(state.Commit, Membership.ProvenCommit)));
    }

    /// <summary>The members that the node is to use.</summary>
    public MemberStore Members { get; }

    /// <summary>The member lists and configurations among the entries.</summary>
    public LoggedMembership Membership { get; }

    /// <summary>The current term.</summary>
    public long Term => (long)Read(static log => log._hardState.Term).Value;

    /// <summary>The vote in the current term.</summary>
    public ServerId Vote => Read(static log => log._hardState.Vote);

    /// <summary>The term in which this server was last elected.</summary>
    public long ElectedTerm => (long)Read(static log => log._electedTerm).Value;

    /// <summary>The index of the last entry.</summary>
    public long LastEntryIndex => (long)Read(static log => log._log.LastIndex).Value;

    /// <summary>The term of the last entry.</summary>
    public long LastTerm => (long)Read(static log => log._log.LastTerm).Value;

    /// <summary>The commit index.</summary>
    public long LastCommittedEntryIndex => (long)Read(static log => log._commit).Value;

    /// <inheritdoc cref="IConsensus.CommitPosition"/>
    public LogPosition CommitPosition => Read(static log => new LogPosition(log._commit, log._log.TermAt(log._commit)));

    /// <inheritdoc cref="IConsensus.HasReplacedEntries"/>
    public bool HasReplacedEntries => _hasReplacedEntries;

    /// <summary>Whether this server has the term of a recovery, but not its entries.</summary>
    public bool LacksRecovery => Read(static log => RecoveryTerms.SpansRecovery(log._log.LastTerm, log._hardState.Term));

    /// <summary>The last committed entry that is not internal.</summary>
    public LogIndex ServerCommit => Read(static log => log._serverCommit);

    /// <summary>Completes when entries are committed, become durable, or were read from disk.</summary>
    private Task Changed
    {
        get
        {
            _changed ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _changed.Task;
        }
    }

    /// <summary>Sets term and vote. The next leader may not need the snapshot that the last one has requested.</summary>
    public void SetHardState(long term, ServerId vote)
    {
        lock (_gate)
        {
            _hardState = new(new((ulong)term), vote);
            _requested = default;
            _durability.HardStateChanged();
        }
    }

    /// <summary>
    /// Returns the term of an entry. A compacted one has the term of the log's start. DotNext reads the last index and its term
    /// in two calls, so an index beyond the end has the last term from before the truncation.
    /// </summary>
    public long TermAt(long index)
    {
        lock (_gate)
        {
            LogIndex at = LogIndex.Max(IndexOf(index), _log.Start.Index);
            return (long)(at > _log.LastIndex ? _truncatedTerm : _log.TermAt(at)).Value;
        }
    }

    /// <inheritdoc cref="IConsensus.IsOfTerm"/>
    public bool IsOfTerm(LogIndex index, Term term)
    {
        lock (_gate)
        {
            return index < _log.Start.Index || _log.Has(new(index, term));
        }
    }

    /// <summary>Returns the first index that is known to have the same term as this one.</summary>
    public long FirstOfTermAt(long index)
    {
        lock (_gate)
        {
            if (IndexOf(index) <= _log.Start.Index)
            {
                return index;
            }
            Term previousTerm = new((ulong)TermAt(index) - 1);
            return (long)_log.LastWithTermAtMost(IndexOf(index), previousTerm).Next.Value;
        }
    }

    /// <summary>Records that this server has won a term.</summary>
    public void RecordElection(long term)
    {
        lock (_gate)
        {
            _electedTerm = new((ulong)term);
        }
    }

    /// <summary>
    /// Appends a leader's own entries. Returns the index of the first one, or 0 if this server was not elected in that term, or
    /// has seen a later one.
    /// </summary>
    public LogIndex AppendAsLeader(Term term, EntryKind kind, params ReadOnlySpan<Proposal> batch)
    {
        lock (_gate)
        {
            if (!Leads(term))
            {
                return LogIndex.Zero;
            }

            LogIndex first = _log.LastIndex.Next;
            foreach (ref readonly Proposal proposal in batch)
            {
                Append(new(_log.LastIndex.Next, term, kind, proposal.Payload));
            }

            return first;
        }
    }

    /// <summary>
    /// Appends the entries of a leader's message. Only a conflict truncates the log, because a delayed message would otherwise
    /// remove entries that were acknowledged since (dissertation §3.5). Throws <see cref="IOException"/>, as for a broken
    /// connection, once a recovery has replaced committed entries.
    /// </summary>
    /// <remarks>
    /// DotNext's own log always truncates: <c>LostWriteTests.A_delayed_request_truncates_acknowledged_entries</c>.
    /// </remarks>
    public void AppendAsFollower(ReadOnlySpan<LogEntry> entries)
    {
        lock (_gate)
        {
            if (DetectReplacedEntries(entries))
            {
                throw new IOException("a recovery has replaced committed entries");
            }

            foreach (ref readonly LogEntry entry in entries)
            {
                if (entry.Index <= _commit || _log.Has(new(entry.Index, entry.Term)))
                {
                    continue;
                }

                if (entry.Index <= _log.LastIndex)
                {
                    Truncate(entry.Index);
                }

                Append(entry);
            }

            CommitThrough(IndexOf(Membership.ProvenCommit));
        }
    }

    /// <summary>Adopts a leader's commit index. The log must be known to match the leader's up to there.</summary>
    public void CommitAsFollower(long index)
    {
        lock (_gate)
        {
            if (!CommitThrough(IndexOf(index)))
            {
                return;
            }
        }

        _wake();
    }

    /// <summary>
    /// Commits what a majority has durably, if it ends with an entry of the leader's term (dissertation §3.6.2). Returns whether
    /// the commit index has advanced.
    /// </summary>
    public bool CommitAsLeader(MemberReplicators replicators)
    {
        // Under the lock, so that no member list is appended between reading the members and counting them.
        lock (_gate)
        {
            LogPosition majority = new(IndexOf(replicators.MajorityIndex), new((ulong)replicators.Term));
            bool mayCommit = majority.Index > _commit
                && Leads(majority.Term) && _log.Has(majority) && replicators.HasLoggedMembers();
            return mayCommit && CommitThrough(majority.Index);
        }
    }

    /// <summary>Waits until an entry is committed.</summary>
    public ValueTask WhenCommittedAsync(long index, CancellationToken token) =>
        WhenAsync(static (log, index) => log._commit >= index, IndexOf(index), token);

    /// <inheritdoc cref="Runtime.ISampledConsensus.Sample"/>
    public Runtime.RaftSample Sample(LogIndex from, IReadOnlyList<string> voters)
    {
        lock (_gate)
        {
            LogIndex first = LogIndex.Max(LogIndex.Max(from, _log.Start.Index), new(1));
            List<Term> terms = [];
            for (LogIndex index = first; index <= _log.LastIndex; index = index.Next)
            {
                terms.Add(_log.TermAt(index));
            }

            return new(_hardState.Term, Leads(_hardState.Term), _commit, first, terms, voters);
        }
    }

    private static LogIndex IndexOf(long index) => new((ulong)index);

    private bool Leads(Term term) => term == _hardState.Term && term == _electedTerm;

    private bool DetectReplacedEntries(ReadOnlySpan<LogEntry> entries)
    {
        if (RecoveryTerms.FollowsRecovery(_hardState.Term))
        {
            foreach (ref readonly LogEntry entry in entries)
            {
                _hasReplacedEntries |=
                    _log.ContradictsCommitted(new(entry.Index, entry.Term), _commit) && !Membership.RepeatsRecovery(entry);
            }
        }

        return _hasReplacedEntries;
    }

    private T Read<T>(Func<NodeLog, T> read)
    {
        lock (_gate)
        {
            return read(this);
        }
    }

    private async ValueTask WhenAsync(Func<NodeLog, LogIndex, bool> holds, LogIndex index, CancellationToken token)
    {
        while (true)
        {
            Task changed;
            lock (_gate)
            {
                if (holds(this, index))
                {
                    return;
                }

                changed = Changed;
            }

            await changed.WaitAsync(token).ConfigureAwait(false);
        }
    }

    private void SignalChange()
    {
        _changed?.SetResult();
        _changed = null;
    }

    private void Append(in LogEntry entry)
    {
        _log.Append(entry);
        Track(entry);
    }

    private void Track(in LogEntry entry)
    {
        Membership.Append(entry);
        if (EntryKinds.IsInternal(entry))
        {
            _internal.Add(entry.Index);
        }
        else if (SkipLookahead.IsSkip(entry.Kind, entry.Payload.Span))
        {
            _lastSkip = entry.Index;
        }
    }

    private void Truncate(LogIndex from)
    {
        _truncatedTerm = _log.LastTerm;
        _log.Truncate(from);
        _durability.Truncated(from);
        _internal.RemoveWhere(index => index >= from);
        Membership.TruncateAfter(new(_log.LastIndex, _log.LastTerm));
    }

    private bool CommitThrough(LogIndex index)
    {
        if (index <= _commit)
        {
            return false;
        }

        Invariant.Require(index <= _log.LastIndex, "only an entry of the log can be committed");
        if (_commit < _lastSkip && (long)_lastSkip.Value > _written.Commit)
        {
            _durability.HardStateChanged();
        }

        while (_commit < index)
        {
            _commit = _commit.Next;
            if (!_internal.Remove(_commit))
            {
                _serverCommit = _commit;
            }
        }

        if (Membership.Commit((long)index.Value) is { Members: { } list } entry)
        {
            Members.Save(list, entry.Index);
        }

        SignalChange();
        return true;
    }
}
