using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace RaftSim.DotNext;

/// <summary>
/// DotNext's write-ahead log with safety guards. It acknowledges only durable entries, and commits only entries that a majority
/// really has. It never truncates the log for a delayed duplicate message, and accepts no entries from a leader that has since
/// been deposed. It lets no server lead that was elected with an outdated member list.
/// </summary>
/// <remarks>
/// DotNext calls its log through the interfaces that this class re-implements. The base class members are the unguarded log.
/// </remarks>
internal sealed class GatedLog : WriteAheadLog, IPersistentState, IAuditTrail<IRaftLogEntry>, IAuditTrail
{
    // Held whenever the log tail changes, so that the term check and the write are atomic.
    private readonly SemaphoreSlim _appendLock = new(1, 1);

    // Serializes flushes, because the log's flush signal wakes only one waiter.
    private readonly SemaphoreSlim _flushLock = new(1, 1);
    private readonly AsyncLocal<MemberReplicator?> _replicator = new();
    private readonly CommittedEntries _entries;
    private readonly LogDirectory _directory;
    private long _electedTerm;
    private long _refusedTerm = -1;
    private long _lastTerm;

    // Written only under _flushLock.
    private long _durableIndex;
    private LogGuards _disabledGuards;
    private Task? _beforeSync;
    private Task? _membershipRead;
    private volatile bool _commitsAsLeader;

    /// <summary>Opens the log in a directory.</summary>
    /// <param name="dir">The log directory.</param>
    /// <param name="entries">Receives the committed entries, and knows the snapshot at which the log begins.</param>
    public GatedLog(LogDirectory dir, CommittedEntries entries) : base(
        dir.Open(entries.StartPosition), entries.SetLogContext(true))
    {
        entries.SetLogContext(false);
        entries.Flush = FlushAsync;
        _entries = entries;
        _directory = dir;
        _durableIndex = LastEntryIndex;
        _lastTerm = dir.LastTerm;
        Membership = new(this);
    }

    /// <summary>The member lists and configurations. They are complete after <see cref="InitializeAsync"/>.</summary>
    public LoggedMembership Membership { get; }

    /// <summary>On the leader, returns the highest index replicated on a majority; otherwise <see langword="null"/>.</summary>
    public Func<long?> Majority { get; set; } = static () => null;

    /// <summary>Called whenever the leader has written to this server.</summary>
    public Action OnLeaderContact { get; set; } = static () => { };

    /// <summary>Called before a term from another server is stored.</summary>
    public Action<long> UpdatingTerm { get; init; } = static _ => { };

    /// <summary>Returns whether the running node uses the stored member list, and may campaign with it.</summary>
    public Func<bool> MayCampaign { get; set; } = static () => true;

    /// <summary>Called when this server may not lead although it was elected. DotNext then remains a candidate forever.</summary>
    public Action ElectionRefused { get; init; } = static () => { };

    /// <inheritdoc cref="Runtime.RaftServerOptions.BeforeSync"/>
    public Action? BeforeSync { get; init; }

    /// <summary>Runs the commits of a leader; <see langword="null"/> to wait for each of them.</summary>
    public BackgroundCommit? BackgroundCommit { get; init; }

    /// <summary>The disabled guards. Tests disable them to show what each one prevents.</summary>
    public LogGuards DisabledGuards
    {
        get => _disabledGuards;
        set
        {
            _disabledGuards = value;
            _entries.IsGapGuardEnabled = !value.HasFlag(LogGuards.Gap);
        }
    }

    /// <summary>The term in which this server was last elected.</summary>
    public long ElectedTerm => Volatile.Read(ref _electedTerm);

    /// <summary>
    /// Whether this server has been elected since a leader last wrote to it. DotNext's last replication round may still commit
    /// while the node stores a higher term or stops, so neither the term nor the node's state can tell.
    /// </summary>
    public bool CommitsAsLeader => _commitsAsLeader;

    /// <summary>The term of the last entry.</summary>
    public long LastTerm => Volatile.Read(ref _lastTerm);

    /// <summary>The last index that is known to be on disk. Later entries may be there, too.</summary>
    public long DurableIndex => Volatile.Read(ref _durableIndex);

    /// <summary>
    /// Sets the replicator for the task that this thread starts next. DotNext starts one task for each member, and its calls do
    /// not name the member.
    /// </summary>
    public void ReplicateThrough(MemberReplicator replicator) => _replicator.Value = replicator;

    /// <summary>Begins a term in which this server leads without an election.</summary>
    public async Task SelfElectAsync(ClusterMemberId self, CancellationToken token)
    {
        // Without a new term, other servers could hold entries that this one lost in a crash, with the same index and term as
        // new entries.
        long term = await ((IPersistentState)this).IncrementTermAsync(self, token).ConfigureAwait(false);
        _commitsAsLeader = true;
        Volatile.Write(ref _electedTerm, term);
    }

    /// <summary>Sends a follower the entries from an index on, or the latest snapshot if some of them were compacted.</summary>
    public ValueTask<Result<ReplicationStatus>> SendAsync(AppendRpc message, long from, long to, CancellationToken token)
    {
        _entries.PrepareToSend(from);
        return message.SendAsync(this, from, to, token);
    }

    /// <summary>
    /// Appends a leader's own entries of one term, either all of them or none. Returns the index of the first one, or 0 if this
    /// server was not elected in that term, or has seen a later one.
    /// </summary>
    /// <typeparam name="TEntry">The type of the entries.</typeparam>
    public async ValueTask<long> AppendAsLeaderAsync<TEntry>(TEntry[] entries, CancellationToken token)
        where TEntry : IRaftLogEntry
    {
        await _appendLock.WaitAsync(token).ConfigureAwait(false);
        try
        {
            long term = ((IPersistentState)this).Term;
            if (typeof(TEntry) == typeof(EmptyLogEntry) && entries[0].Term == term)
            {
                RecordElection(term);
            }

            if (entries[0].Term != term || term != _electedTerm)
            {
                return 0;
            }

            // One append starts one flush. It is not cancellable, because a caller would propose the first entries again.
            LogEntryProducer<TEntry> batch = new(entries);
            await using (batch.ConfigureAwait(false))
            {
                long committed = LastCommittedEntryIndex;
                NewEntries<TEntry> appended = new(batch, LastEntryIndex + 1, _directory);
                await AppendAsync(appended, appended.Index, skipCommitted: false, CancellationToken.None).ConfigureAwait(false);
                Volatile.Write(ref _lastTerm, term);
                if (appended.HasMembership)
                {
                    await Membership.ReadAfterAsync(committed).ConfigureAwait(false);
                }

                return appended.Index;
            }
        }
        finally
        {
            _appendLock.Release();
        }
    }

    /// <summary>
    /// Waits until the committed entries have been applied. <see cref="LogDirectory"/> has already validated them.
    /// </summary>
    public override async Task InitializeAsync(CancellationToken token = default)
    {
        // Only the first call precedes all appends. Each start of the node calls this again.
        _membershipRead ??= Membership.ReadAfterAsync((long)_entries.StartPosition.Index.Value).AsTask();
        await _membershipRead.ConfigureAwait(false);
        await CommitProvenAsync(token).ConfigureAwait(false);
        await WaitForApplyAsync(LastCommittedEntryIndex, token).ConfigureAwait(false);
    }

    /// <summary>Releases the resources of the log.</summary>
    protected override async ValueTask DisposeAsyncCore()
    {
        await ((Task?)BackgroundCommit?.Pending ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await base.DisposeAsyncCore().ConfigureAwait(false);
        _appendLock.Dispose();
        _flushLock.Dispose();
    }

    // A term and a vote must be durable before another server learns of them.
    async ValueTask<long> IPersistentState.IncrementTermAsync(ClusterMemberId member, CancellationToken token)
    {
        // A campaign begins. DotNext applies a committed member list, and then uses it, on other threads.
        bool usesCommittedMembers = LastAppliedIndex >= LastCommittedEntryIndex && MayCampaign();
        long term;
        using (_directory.Syncs.Measure())
        {
            term = await PrivateLogMethods.IncrementTerm(this, member, token).ConfigureAwait(false);
        }

        Volatile.Write(ref _refusedTerm, usesCommittedMembers ? -1 : term);
        _directory.FlushDriveCache();
        return term;
    }

    async ValueTask IPersistentState.UpdateTermAsync(long term, bool resetLastVote, CancellationToken token)
    {
        UpdatingTerm(term);
        using (_directory.Syncs.Measure())
        {
            await PrivateLogMethods.UpdateTerm(this, term, resetLastVote, token).ConfigureAwait(false);
        }

        _directory.FlushDriveCache();
    }

    async ValueTask IPersistentState.UpdateVotedForAsync(ClusterMemberId member, CancellationToken token)
    {
        using (_directory.Syncs.Measure())
        {
            await PrivateLogMethods.UpdateVotedFor(this, member, token).ConfigureAwait(false);
        }

        _directory.FlushDriveCache();
    }

    // Handles AppendEntries on a follower.
    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(
        ILogEntryProducer<TEntry> entries, long startIndex, bool skipCommitted, CancellationToken token)
    {
        _commitsAsLeader = false;
        OnLeaderContact();
        NewEntries<TEntry> incoming = new(entries, startIndex, _directory);
        await _appendLock.WaitAsync(token).ConfigureAwait(false);
        try
        {
            if (DisabledGuards.HasFlag(LogGuards.Duplicates)
                || await incoming.SkipDuplicatesAsync(this, token).ConfigureAwait(false))
            {
                await AppendNewAsync(incoming, skipCommitted, token).ConfigureAwait(false);
            }
        }
        finally
        {
            _appendLock.Release();

            // Not cancellable, because the entries of a message that was cut off stay in the log.
            if (incoming.HasMembership)
            {
                await CommitProvenAsync(CancellationToken.None).ConfigureAwait(false);
            }
        }

        if (!DisabledGuards.HasFlag(LogGuards.Durability))
        {
            await LockAndFlushAsync(replacedFrom: null, token).ConfigureAwait(false);
        }
    }

    // Appends the empty entry that begins a leader's term.
    async ValueTask<long> IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, CancellationToken token) =>
        await AppendAsLeaderAsync([entry], token).ConfigureAwait(false) is > 0 and var index
            ? index
            : throw new NotLeaderException();

    // Appends a snapshot from the leader.
    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, long startIndex, CancellationToken token)
    {
        OnLeaderContact();
        await _appendLock.WaitAsync(token).ConfigureAwait(false);
        try
        {
            await DropConflictingTailAsync(startIndex, entry.Term, token).ConfigureAwait(false);
            await _flushLock.WaitAsync(token).ConfigureAwait(false);
            try
            {
                await _entries.FlushAllAsync(token).ConfigureAwait(false);
                await AppendAsync(entry, startIndex, token).ConfigureAwait(false);
                if (LastEntryIndex == LastCommittedEntryIndex)
                {
                    Volatile.Write(ref _lastTerm, entry.Term);
                }

                Membership.DropThrough(LastCommittedEntryIndex);
            }
            finally
            {
                _flushLock.Release();
            }
        }
        finally
        {
            _appendLock.Release();
        }
    }

    ValueTask<long> IAuditTrail.CommitAsync(long endIndex, CancellationToken token)
    {
        long? majority = Majority();
        if (!DisabledGuards.HasFlag(LogGuards.Majority) && majority < endIndex)
        {
            // The next heartbeat retries. Committing only a prefix is unsafe, because the last committed entry must be from the
            // leader's current term.
            return new(0);
        }

        return majority is null || BackgroundCommit is null
            ? FlushAndCommitAsync(endIndex, token)
            : BackgroundCommit.CommitAsync(() => FlushAndCommitAsync(endIndex, token).AsTask());
    }

    // A leader replicates to a member inside a log read, whose result is the member's response.
    ValueTask<TResult> IAuditTrail<IRaftLogEntry>.ReadAsync<TResult>(
        ILogEntryConsumer<IRaftLogEntry, TResult> reader, long startIndex, long endIndex, CancellationToken token) =>
        reader is ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>> sender
            ? new((Task<TResult>)(object)_replicator.Value!.ReplicateAsync(sender, startIndex, token))
            : ReadAsync(reader, startIndex, endIndex, token);

    private async ValueTask<long> FlushAndCommitAsync(long endIndex, CancellationToken token)
    {
        await _flushLock.WaitAsync(token).ConfigureAwait(false);
        try
        {
            // CommitAsync below also flushes, but it would let the entries be applied before the drive's write cache is
            // flushed.
            if (_directory.HasDriveCache && endIndex > DurableIndex)
            {
                await FlushLockedAsync(token).ConfigureAwait(false);
            }

            await CallBeforeSyncAsync(endIndex, token).ConfigureAwait(false);
            long count = await CommitAsync(endIndex, token).ConfigureAwait(false);
            MarkDurable(endIndex);
            _directory.RecordCommit(count > 0 ? endIndex : 0);
            return count;
        }
        finally
        {
            _flushLock.Release();
        }
    }

    // Like a flush, the hook runs on another thread, and continues when its caller is cancelled.
    private async ValueTask CallBeforeSyncAsync(long endIndex, CancellationToken token)
    {
        if (BeforeSync is not null && endIndex > DurableIndex)
        {
            await (_beforeSync ??= Task.Run(BeforeSync, CancellationToken.None)).WaitAsync(token).ConfigureAwait(false);
            _beforeSync = null;
        }
    }

    private void RecordElection(long term)
    {
        if (term == Volatile.Read(ref _refusedTerm))
        {
            ElectionRefused();
        }
        else
        {
            _commitsAsLeader = true;
            Volatile.Write(ref _electedTerm, term);
        }
    }

    private async ValueTask CommitProvenAsync(CancellationToken token)
    {
        long proven = Membership.ProvenCommit;
        if (proven > LastCommittedEntryIndex)
        {
            await FlushAndCommitAsync(proven, token).ConfigureAwait(false);
        }
    }

    // DotNext keeps the entries after a snapshot even if the log conflicts with its last entry (unlike dissertation §5.1). Only
    // an overwrite truncates its log. The conflicting entry can never be committed, so an empty one of its term replaces it.
    private async ValueTask DropConflictingTailAsync(long snapshotIndex, long snapshotTerm, CancellationToken token)
    {
        if (snapshotIndex <= LastCommittedEntryIndex || snapshotIndex >= LastEntryIndex)
        {
            return;
        }

        // For an index that a published snapshot includes, DotNext returns the term of that snapshot.
        long[] terms = await ReadAsync(TermReader.Instance, snapshotIndex, snapshotIndex, token).ConfigureAwait(false);
        if (terms[0] != snapshotTerm && snapshotIndex > (long)_entries.LogStart.Index.Value)
        {
            LogEntryProducer<EmptyLogEntry> empty = new(new EmptyLogEntry { Term = terms[0] });
            await using (empty.ConfigureAwait(false))
            {
                NewEntries<EmptyLogEntry> replacement = new(empty, snapshotIndex, _directory);
                await AppendNewAsync(replacement, skipCommitted: false, token).ConfigureAwait(false);
            }
        }
    }

    private async ValueTask AppendNewAsync<TEntry>(NewEntries<TEntry> incoming, bool skipCommitted, CancellationToken token)
        where TEntry : IRaftLogEntry
    {
        // After an overwrite, DotNext flushes only from the overwritten index on, even if earlier entries are not on disk yet.
        // The repair of an interrupted message is an overwrite, too.
        if (DurableIndex < LastEntryIndex)
        {
            await LockAndFlushAsync(replacedFrom: null, token).ConfigureAwait(false);
        }

        long committed = LastCommittedEntryIndex;
        long? replacedFrom = incoming.Index <= LastEntryIndex ? incoming.Index : null;
        if (replacedFrom is not null)
        {
            _directory.BeginReplacing(incoming.Index);
        }

        try
        {
            await AppendOrRepairAsync(incoming, skipCommitted, token).ConfigureAwait(false);
            Volatile.Write(ref _lastTerm, incoming.LastTerm ?? _lastTerm);
        }
        finally
        {
            // Not cancellable, because a later message may acknowledge the entries that have arrived.
            if (replacedFrom is not null)
            {
                await LockAndFlushAsync(replacedFrom, CancellationToken.None).ConfigureAwait(false);
                _directory.EndReplacing();
            }

            if (replacedFrom is not null || incoming.HasMembership)
            {
                await Membership.ReadAfterAsync(committed).ConfigureAwait(false);
            }
        }
    }

    // DotNext schedules overwritten entries for flushing only after the whole message. If the message is interrupted, the old
    // entries would stay on disk. An empty append at the same index forces the rewrite.
    private async ValueTask AppendOrRepairAsync<TEntry>(NewEntries<TEntry> incoming, bool skipCommitted, CancellationToken token)
        where TEntry : IRaftLogEntry
    {
        try
        {
            await AppendAsync(incoming, incoming.Index, skipCommitted, token).ConfigureAwait(false);
        }
        catch
        {
            LogEntryProducer<TEntry> empty = new();
            await using (empty.ConfigureAwait(false))
            {
                await AppendAsync(empty, incoming.Index, skipCommitted: true, CancellationToken.None).ConfigureAwait(false);
            }

            throw;
        }
    }

    private async ValueTask LockAndFlushAsync(long? replacedFrom, CancellationToken token)
    {
        await _flushLock.WaitAsync(token).ConfigureAwait(false);
        try
        {
            // A flush that ran during the replacement may have covered only the old entries.
            Volatile.Write(ref _durableIndex, Math.Min(_durableIndex, replacedFrom - 1 ?? long.MaxValue));
            await FlushLockedAsync(token).ConfigureAwait(false);
        }
        finally
        {
            _flushLock.Release();
        }
    }

    private async ValueTask FlushLockedAsync(CancellationToken token)
    {
        long end = LastEntryIndex;
        await CallBeforeSyncAsync(end, token).ConfigureAwait(false);
        await FlushAsync(token).ConfigureAwait(false);

        // A heartbeat has written nothing.
        if (end > DurableIndex)
        {
            _directory.FlushDriveCache();
        }

        MarkDurable(end);
    }

    private void MarkDurable(long index) => Volatile.Write(ref _durableIndex, Math.Max(_durableIndex, index));
}

/// <summary>The guards of a <see cref="GatedLog"/>.</summary>
[Flags]
internal enum LogGuards
{
    /// <summary>No guard.</summary>
    None = 0,

    /// <summary>A follower responds only after its log is durable.</summary>
    Durability = 1,

    /// <summary>A leader commits only entries that a majority has.</summary>
    Majority = 2,

    /// <summary>Duplicate entries do not modify the log.</summary>
    Duplicates = 4,

    /// <summary>A snapshot advances the last log index only while no flush is in progress.</summary>
    Gap = 8,

    /// <summary>A non-voter receives only committed entries.</summary>
    CommittedOnly = 16,
}
