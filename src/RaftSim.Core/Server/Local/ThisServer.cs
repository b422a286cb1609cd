using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>What every part of a server needs to know about it: settings, identity, cluster, consensus and wall clock.</summary>
/// <param name="options">The settings.</param>
/// <param name="engine">Creates the consensus; <see langword="null"/> for the built-in one.</param>
/// <param name="createdAt">The time.</param>
internal sealed class ThisServer(ServerOptions options, IConsensusEngine? engine, MonoTime createdAt)
{
    private IConsensus? _raft;
    private WallTime _wallClockOrigin = options.WallClockOrigin;
    private bool _isClusterUnsaved;

    public ServerOptions Options { get; } = options;

    /// <inheritdoc cref="IApplyStage.Machine"/>
    public IStateMachine? Machine { get; init; }

    public bool HasStateOnDisk => Machine is IDiskStateMachine;

    /// <inheritdoc cref="Storage.IDisk.FreeBytes"/>
    public Func<long?> FreeBytes { get; init; } = static () => null;

    /// <inheritdoc cref="WatchedDisk.SilenceAt"/>
    public Func<MonoTime, Duration> DiskSilenceAt { get; init; } = static _ => Duration.Zero;

    /// <inheritdoc cref="IStateMachine.CodeVersion"/>
    public int CodeVersion => Math.Max(0, Machine?.CodeVersion ?? 0);

    /// <summary>The calls of the state machine that are left out, or about to be.</summary>
    public SkipState Skips { get; } = new();

    /// <summary>The server's id; none until the data folder has been read.</summary>
    public ServerId Id { get; private set; }

    /// <summary>The identity of its data folder; none until that has been read.</summary>
    public DiskId Disk { get; private set; }

    /// <summary>The cluster it belongs to; none before it has joined one.</summary>
    public ClusterId Cluster { get; private set; }

    /// <summary>Whether the consensus has started, so that <see cref="Raft"/> may be used.</summary>
    public bool HasConsensus => _raft is not null;

    /// <summary>The consensus of any engine. It is replaced when this server forms a cluster, so no part may keep it.</summary>
    public IConsensus Raft => _raft ?? throw new InvariantException("the consensus has not started yet");

    /// <summary>The built-in consensus; <see langword="null"/> before the start, and with another engine.</summary>
    public RaftNode? BuiltIn => _raft as RaftNode;

    public bool HasOtherEngine => engine is not null;

    /// <inheritdoc cref="IConsensusEngine.HasNonVoters"/>
    public bool HasNonVoters => engine is null or { HasNonVoters: true };

    /// <summary>Whether a majority is known to have another state. This server's state must then reach no other.</summary>
    public bool IsOutvoted { get; set; }

    /// <summary>Whether the server cannot continue.</summary>
    public bool IsFailed { get; private set; }

    /// <summary>Whether the data folder has been read and the server takes part.</summary>
    public bool IsStarted => HasConsensus && !IsFailed;

    /// <summary>Whether the log has no entry, because the server has never belonged to a cluster.</summary>
    public bool IsEmpty => Raft.LastIndex == LogIndex.Zero;

    /// <summary>When the consensus first started; until then, when the server was created.</summary>
    public MonoTime StartedAt { get; private set; } = createdAt;

    /// <summary>The last index that the log had at the start.</summary>
    public LogIndex RecoveredThrough { get; private set; }

    /// <summary>Records the identity that the data folder holds.</summary>
    public void Identify(ServerId id, DiskId disk) => (Id, Disk) = (id, disk);

    /// <summary>Records the server's cluster, and whether the log has stored it already.</summary>
    public void EnterCluster(ClusterId cluster, bool isSaved) => (Cluster, _isClusterUnsaved) = (cluster, !isSaved);

    /// <summary>Returns the cluster once if the log has yet to store it; otherwise <see langword="null"/>.</summary>
    public ClusterId? TakeUnsavedCluster()
    {
        ClusterId? unsaved = _isClusterUnsaved ? Cluster : null;
        _isClusterUnsaved = false;
        return unsaved;
    }

    /// <summary>Begins to use a consensus: after recovery, and again after this server has formed a cluster.</summary>
    public void Start(IConsensus raft, MonoTime now)
    {
        if (_raft is null)
        {
            (StartedAt, RecoveredThrough) = (now, raft.Status.LastIndex);
        }

        _raft = raft;
    }

    public void MarkFailed() => IsFailed = true;

    public WallTime WallTimeAt(MonoTime now) => _wallClockOrigin + new Duration(now.Nanos);

    /// <summary>Sets the wall clock at <see cref="MonoTime"/> 0, and returns by how much it has moved.</summary>
    public Duration SetWallClock(WallTime origin)
    {
        Duration correction = origin - _wallClockOrigin;
        _wallClockOrigin = origin;
        return correction;
    }
}
