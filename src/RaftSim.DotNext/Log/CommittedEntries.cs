using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using DotNextEntry = DotNext.Net.Cluster.Consensus.Raft.StateMachine.LogEntry;

namespace RaftSim.DotNext;

/// <summary>
/// The state machine that DotNext sees. It passes committed entries on to the server, which applies them at its own
/// pace. Snapshots belong to the server, too: DotNext only learns where the latest one ends, and informs a follower that
/// it needs one.
/// </summary>
/// <param name="members">Stores the members of the cluster.</param>
/// <param name="wake">Called when there are new entries or a snapshot to install.</param>
internal sealed class CommittedEntries(MemberFile members, Action wake) : IStateMachine
{
    private readonly Lock _gate = new();
    private readonly List<(long Index, TaskCompletionSource Installed)> _installing = [];
    private volatile SnapshotEnd? _published;
    private volatile SnapshotEnd? _stored;
    private LogPosition? _wanted;
    private long _restored;

    // True in the tasks that DotNext's log starts. One of them flushes in rounds, and reads the snapshot at the start
    // of each.
    private readonly AsyncLocal<bool> _isLogTask = new();
    private TaskCompletionSource? _round;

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
                _round?.TrySetResult();
                return _published;
            }
        }
    }

    /// <summary>The entries on their way to the server.</summary>
    public HandOver HandOver { get; init; } = new(wake);

    /// <summary>
    /// Whether a snapshot waits until nothing is being flushed. Tests turn this off to show what it prevents.
    /// </summary>
    public bool GuardsGap { get; set; } = true;

    /// <summary>Flushes DotNext's log, and makes it begin another round even if there is nothing to flush.</summary>
    public Func<CancellationToken, Task> Flush { get; set; } = static _ => Task.CompletedTask;

    /// <summary>The end of the snapshot from which the server started.</summary>
    public LogPosition Start { get; private set; }

    /// <summary>The snapshot that the leader wants this server to install; <see langword="null"/> for none.</summary>
    public LogPosition? Wanted
    {
        get
        {
            lock (_gate)
            {
                return _wanted;
            }
        }
    }

    /// <summary>Sets whether the tasks that this thread starts from now on belong to DotNext's log.</summary>
    public CommittedEntries StartingLog(bool isLog)
    {
        _isLogTask.Value = isLog;
        return this;
    }

    /// <summary>
    /// Waits until DotNext's log has flushed everything. Only then may a snapshot move the end of the log. A round that
    /// began earlier would look for entries in the gap, and the log would fail.
    /// </summary>
    public async Task FlushAllAsync(CancellationToken token)
    {
        // The first round begins after this call, and the second begins only when the first has ended.
        await BeginRoundAsync(publishes: false, token).ConfigureAwait(false);
        await BeginRoundAsync(publishes: false, token).ConfigureAwait(false);
    }

    /// <summary>Sets the snapshot from which the server starts, if there is one.</summary>
    public void StartFrom(LogPosition snapshot)
    {
        Start = snapshot;
        if (snapshot.Index > LogIndex.Zero)
        {
            _published = _stored = new SnapshotEnd(snapshot);
            _restored = (long)snapshot.Index.Value;
            HandOver.DropThrough(_restored);
        }
    }

    /// <summary>
    /// Reports that a snapshot of this server's own state is durable. The entries before it are dropped once the log
    /// has grown by <paramref name="trailing"/> more, so that followers that lag a little need no snapshot. Those before the
    /// previous snapshot are dropped now at the latest.
    /// </summary>
    public void Store(LogPosition snapshot, LogIndex commit, ulong trailing)
    {
        _published = _stored ?? _published;
        _stored = new SnapshotEnd(snapshot);
        PublishIfDue(commit, trailing);
    }

    /// <summary>Drops the entries before the latest snapshot if it is time to.</summary>
    public void PublishIfDue(LogIndex commit, ulong trailing)
    {
        if (_stored is { } stored && stored != _published && commit.Value >= (ulong)stored.Index + trailing)
        {
            _published = stored;
        }
    }

    /// <summary>
    /// Reports that a follower needs the entries from an index on. If some were dropped, it gets the server's latest
    /// snapshot.
    /// </summary>
    public void Offer(long startIndex)
    {
        if (_published is { } published && startIndex <= published.Index)
        {
            _published = _stored;
        }
    }

    /// <summary>Reports that the server has installed a snapshot of the leader.</summary>
    public void Installed(LogPosition snapshot)
    {
        lock (_gate)
        {
            _stored = new SnapshotEnd(snapshot);
            _restored = (long)snapshot.Index.Value;
            HandOver.DropThrough(_restored);

            // The leader may want a newer one by now.
            _wanted = _wanted is { } wanted && wanted.Index > snapshot.Index ? wanted : null;
            foreach ((long index, TaskCompletionSource installed) in _installing)
            {
                if (index <= _restored)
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
            // The log replays entries before it knows where to store the members.
            await ((IClusterConfigurationStorage)members).SaveConfigurationAsync(entry, entry.Index, token).ConfigureAwait(false);
        }

        HandOver.Offer(entry);
        return entry.Index;
    }

    /// <summary>Does nothing, because the server deletes its own snapshots.</summary>
    public ValueTask ReclaimGarbageAsync(long watermark, CancellationToken token) => ValueTask.CompletedTask;

    // The leader repeats its message until the snapshot is installed. The installation continues even if this wait is
    // cancelled.
    private async ValueTask<long> InstallAsync(DotNextEntry entry, CancellationToken token)
    {
        TaskCompletionSource installed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_restored >= entry.Index)
            {
                installed.SetResult();
            }
            else
            {
                _wanted = new(new((ulong)entry.Index), new((ulong)entry.Term));
                _installing.Add((entry.Index, installed));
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
                _installing.RemoveAll(one => one.Installed == installed);
            }
        }

        // This must not happen earlier: until DotNext has moved the end of its log, it would treat the gap as entries.
        await BeginRoundAsync(publishes: true, token).ConfigureAwait(false);
        return Math.Max(_restored, entry.Index);
    }

    // Publishes the latest snapshot if asked to, and waits until a round of flushing has begun after that. Every
    // earlier round has then ended.
    private async Task BeginRoundAsync(bool publishes, CancellationToken token)
    {
        TaskCompletionSource round = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _published = publishes ? _stored : _published;
            _round = round;
        }

        if (!GuardsGap)
        {
            return;
        }

        await Flush(token).ConfigureAwait(false);
        await round.Task.WaitAsync(token).ConfigureAwait(false);
    }
}
