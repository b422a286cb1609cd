using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using DotNextEntry = DotNext.Net.Cluster.Consensus.Raft.StateMachine.LogEntry;

namespace RaftSim.DotNext;

/// <summary>
/// The state machine adapter for DotNext. It forwards committed entries to the server, which applies them asynchronously. The
/// server also owns the snapshots: DotNext only knows the last index of the latest one, and notifies a follower that needs one.
/// </summary>
/// <param name="members">Stores the members of the cluster.</param>
/// <param name="wake">Called when there are new entries or a snapshot to install.</param>
internal sealed class CommittedEntries(MemberFile members, Action wake) : IStateMachine
{
    private readonly Lock _gate = new();
    private readonly List<(long Index, TaskCompletionSource Installed)> _installWaiters = [];
    private volatile PlaceholderSnapshot? _published;
    private volatile PlaceholderSnapshot? _stored;
    private LogPosition? _requested;
    private long _restoredIndex;

    // True in the background tasks of DotNext's log. One of them runs flush rounds, and reads Snapshot at the start of each.
    private readonly AsyncLocal<bool> _isLogTask = new();
    private TaskCompletionSource? _flushRound;

    /// <inheritdoc/>
    public ISnapshot? Snapshot
    {
        get
        {
            if (!_isLogTask.Value)
            {
                return _published;
            }

            lock (_gate)
            {
                _flushRound?.TrySetResult();
                return _published;
            }
        }
    }

    /// <summary>The committed entries awaiting delivery to the server.</summary>
    public DeliveryQueue Queue { get; init; } = new(wake);

    /// <summary>
    /// Whether installing a snapshot waits until no flush is in progress. Tests disable this to show what it prevents.
    /// </summary>
    public bool IsGapGuardEnabled { get; set; } = true;

    /// <summary>Flushes DotNext's log, and forces another flush round even if there is nothing to flush.</summary>
    public Func<CancellationToken, Task> Flush { get; set; } = static _ => Task.CompletedTask;

    /// <summary>The last position of the snapshot from which the server started.</summary>
    public LogPosition StartPosition { get; private set; }

    /// <summary>The position after which DotNext serves entries from its log.</summary>
    public LogPosition LogStart => _published is { } start ? new(new((ulong)start.Index), new((ulong)start.Term)) : default;

    /// <summary>The snapshot that the leader requires this server to install; <see langword="null"/> for none.</summary>
    public LogPosition? RequestedSnapshot
    {
        get
        {
            lock (_gate)
            {
                return _requested;
            }
        }
    }

    /// <summary>Sets whether the tasks that this thread starts from now on belong to DotNext's log.</summary>
    public CommittedEntries SetLogContext(bool isLog)
    {
        _isLogTask.Value = isLog;
        return this;
    }

    /// <summary>
    /// Waits until DotNext's log has flushed everything. Only then may a snapshot advance the last log index: an earlier flush
    /// round would look for entries in the resulting gap, and the log would fail.
    /// </summary>
    public async Task FlushAllAsync(CancellationToken token)
    {
        // The first round begins after this call, and the second begins only when the first has ended.
        await AwaitFlushRoundAsync(publishes: false, token).ConfigureAwait(false);
        await AwaitFlushRoundAsync(publishes: false, token).ConfigureAwait(false);
    }

    /// <summary>Sets the snapshot from which the server starts, if there is one.</summary>
    public void StartFrom(LogPosition snapshot)
    {
        StartPosition = snapshot;
        if (snapshot.Index > LogIndex.Zero)
        {
            _published = _stored = new PlaceholderSnapshot(snapshot);
            _restoredIndex = (long)snapshot.Index.Value;
            Queue.DropThrough(_restoredIndex);
        }
    }

    /// <summary>
    /// Reports that a local snapshot is durable. The entries before it are compacted once the log has grown by
    /// <paramref name="trailing"/> more entries, so that slightly lagging followers need no snapshot. Entries before the
    /// previous snapshot are compacted now at the latest.
    /// </summary>
    public void SnapshotStored(LogPosition snapshot, LogIndex commit, ulong trailing)
    {
        _published = _stored ?? _published;
        _stored = new PlaceholderSnapshot(snapshot);
        PublishIfReady(commit, trailing);
    }

    /// <summary>
    /// Publishes the latest snapshot to DotNext for log compaction, once enough trailing entries are committed.
    /// </summary>
    public void PublishIfReady(LogIndex commit, ulong trailing)
    {
        if (_stored is { } stored && stored != _published && commit.Value >= (ulong)stored.Index + trailing)
        {
            _published = stored;
        }
    }

    /// <summary>
    /// Reports that a follower needs the entries from an index on. If some were compacted, it is sent the server's latest
    /// snapshot.
    /// </summary>
    public void PrepareToSend(long startIndex)
    {
        if (_published is { } published && startIndex <= published.Index)
        {
            _published = _stored;
        }
    }

    /// <summary>Reports that the server has installed a snapshot from the leader.</summary>
    public void SnapshotInstalled(LogPosition snapshot)
    {
        lock (_gate)
        {
            _stored = new PlaceholderSnapshot(snapshot);
            _restoredIndex = (long)snapshot.Index.Value;
            Queue.DropThrough(_restoredIndex);

            // The leader may have requested a newer one by now.
            _requested = _requested is { } requested && requested.Index > snapshot.Index ? requested : null;
            foreach ((long index, TaskCompletionSource installed) in _installWaiters)
            {
                if (index <= _restoredIndex)
                {
                    installed.TrySetResult();
                }
            }
        }
    }

    /// <inheritdoc/>
    public async ValueTask<long> ApplyAsync(DotNextEntry entry, CancellationToken token)
    {
        if (entry.IsSnapshot)
        {
            return await InstallAsync(entry, token).ConfigureAwait(false);
        }

        if (entry.IsConfiguration)
        {
            // The log replays entries before its configuration storage is attached, so the member list is saved here.
            await ((IClusterConfigurationStorage)members).SaveConfigurationAsync(entry, entry.Index, token).ConfigureAwait(false);
        }

        Queue.Enqueue(entry);
        return entry.Index;
    }

    /// <summary>Does nothing, because the server deletes its own snapshots.</summary>
    public ValueTask ReclaimGarbageAsync(long watermark, CancellationToken token) => ValueTask.CompletedTask;

    // The leader retries its request until the snapshot is installed. The installation continues even if this wait is
    // cancelled.
    private async ValueTask<long> InstallAsync(DotNextEntry entry, CancellationToken token)
    {
        TaskCompletionSource installed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_restoredIndex >= entry.Index)
            {
                installed.SetResult();
            }
            else
            {
                _requested = new(new((ulong)entry.Index), new((ulong)entry.Term));
                _installWaiters.Add((entry.Index, installed));
            }
        }

        try
        {
            wake();
            await installed.Task.WaitAsync(token).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                _installWaiters.RemoveAll(waiter => waiter.Installed == installed);
            }
        }

        // Do not publish earlier: until DotNext has advanced its last log index, it would treat the gap as entries.
        await AwaitFlushRoundAsync(publishes: true, token).ConfigureAwait(false);
        return Math.Max(_restoredIndex, entry.Index);
    }

    // Optionally publishes the latest snapshot, then waits for a new flush round to begin. All earlier rounds have ended by
    // then.
    private async Task AwaitFlushRoundAsync(bool publishes, CancellationToken token)
    {
        TaskCompletionSource round = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _published = publishes ? _stored : _published;
            _flushRound = round;
        }

        if (!IsGapGuardEnabled)
        {
            return;
        }

        await Flush(token).ConfigureAwait(false);
        await round.Task.WaitAsync(token).ConfigureAwait(false);
    }
}
