using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// What nearly every part of a server reads: its settings, its identity and cluster, and its consensus engine.
/// </summary>
/// <param name="options">The settings.</param>
/// <param name="engine">Creates the consensus engine; <see langword="null"/> for the built-in one.</param>
/// <param name="createdAt">The creation time.</param>
internal sealed class ThisServer(ServerOptions options, IConsensusEngine? engine, MonoTime createdAt)
{
    private IConsensus? _raft;
    private bool _isClusterUnsaved;

    public ServerOptions Options { get; } = options;

    /// <inheritdoc cref="IApplyStage.Machine"/>
    public IStateMachine? Machine { get; init; }

    /// <inheritdoc cref="CommandUndo.IsPossibleFor"/>
    public bool UndoesCommands => CommandUndo.IsPossibleFor(Machine);

    /// <summary>The entry at which a <see cref="ReplayCheck"/> compares the state; 0 unless the log has that entry.</summary>
    public LogIndex ReplayCheckIndex { get => field <= RecoveredThrough ? field : LogIndex.Zero; init; }

    public bool HasStateOnDisk => Machine is IDiskStateMachine;

    /// <summary>Whether the state machine is typed, and any type in its JSON context has an array of bytes.</summary>
    public bool HasBytesInJson => (Machine as SimpleStateMachine)?.TypedSerializer?.ShapeOf(typeof(byte[])) is not null;

    /// <summary>The type of the commands, if another version could misread it. Only then does the log describe it.</summary>
    public TypeShape? DescribedCommands =>
        Machine is SimpleStateMachine { Contract.Command: { Description.CanBeMisread: true } commands } ? commands : null;

    /// <summary>The clock for timeouts that judge a peer or the disk.</summary>
    public ListeningClock Listening { get; init; } = new();

    /// <summary>When the latest iteration began.</summary>
    public MonoTime HandledAt { get; set; } = createdAt;

    /// <inheritdoc cref="IStateMachine.CodeVersion"/>
    public int CodeVersion => Math.Max(0, Machine?.CodeVersion ?? 0);

    /// <summary>The server's id; none until the data directory has been read.</summary>
    public ServerId Id { get; private set; }

    /// <summary>The identity of its data directory; none until that has been read.</summary>
    public DiskId Disk { get; private set; }

    /// <summary>The cluster it belongs to; none before it has joined one.</summary>
    public ClusterId Cluster { get; private set; }

    /// <summary>Whether the consensus engine has started, so that <see cref="Raft"/> may be used.</summary>
    public bool HasConsensus => _raft is not null;

    /// <summary>
    /// The consensus engine, built-in or custom. It is replaced when this server bootstraps a cluster, so no component may cache
    /// it.
    /// </summary>
    public IConsensus Raft => _raft ?? throw new InvariantException("the consensus has not started yet");

    /// <summary>The built-in engine; <see langword="null"/> before startup, and with a custom engine.</summary>
    public RaftNode? BuiltIn => _raft as RaftNode;

    public bool HasCustomEngine => engine is not null;

    /// <inheritdoc cref="IConsensusEngine.IsLogPaged"/>
    public bool IsLogPaged => engine is null or { IsLogPaged: true };

    /// <summary>Whether the server has had a fatal error.</summary>
    public bool IsFailed { get; private set; }

    /// <summary>Whether the data directory has been read and the server is running.</summary>
    public bool IsStarted => HasConsensus && !IsFailed;

    /// <summary>Leader only: whether the built-in state includes all entries of earlier terms.</summary>
    public bool HasAppliedEarlierTerms => BuiltIn?.HasDeliveredThisTerm ?? Raft.HasCommittedThisTerm;

    /// <summary>Whether the log has no entry, because the server has never belonged to a cluster.</summary>
    public bool HasEmptyLog => Raft.LastIndex == LogIndex.Zero;

    /// <summary>Whether this server is the leader, and no other server votes.</summary>
    public bool LeadsAlone =>
        Raft.Role == RaftRole.Leader && Raft.Configuration.VoterCount == 1 && Raft.Configuration.IsVoter(Id);

    /// <summary>
    /// Whether this server is the only one in a recovered log, runs at its address there, and so can elect itself. It may be a
    /// copy of a data directory, which must send its former cluster nothing but inquiries: see <see cref="RecoveryTerms"/>.
    /// </summary>
    public bool IsRecoveredAlone =>
        RecoveryTerms.FollowsRecovery(Raft.Status.LastTerm) && !RecoveryTerms.SpansRecovery(Raft.Status.LastTerm, Raft.Term)
        && Raft.LatestConfiguration.Servers is [{ } only] && only.Disk == Disk && only.Address.IsSameAs(Options.Address);

    /// <summary>When the consensus engine first started; until then, when the server was created.</summary>
    public MonoTime StartedAt { get; private set; } = createdAt;

    /// <summary>The last log index at startup.</summary>
    public LogIndex RecoveredThrough { get; private set; }

    /// <summary>
    /// The last entry that this server may have applied before its start. The built-in engine stores no commit index, so any
    /// entry of its log may be committed.
    /// </summary>
    public LogIndex ReplayEnd { get; private set; }

    /// <summary>Whether a server is a member, or was pruned. It may return at any address.</summary>
    public bool IsMemberOrAbsent(in Envelope sender) =>
        (Raft.Configuration.TryFind(sender.From, out ConfiguredServer server) && server.Disk == sender.FromDisk)
        || Raft.Configuration.IsAbsent(sender.From, sender.FromDisk);

    /// <summary>Whether a server's log ends before a recovery in this server's log, which has not kept that server.</summary>
    public bool IsRemovedByRecovery(in Envelope sender, Announcement announcement) =>
        sender.Cluster == Cluster && announcement.LastTerm > Term.Zero
        && RecoveryTerms.SpansRecovery(announcement.LastTerm, Raft.Status.LastTerm) && !IsMemberOrAbsent(sender);

    /// <summary>Records the identity that the data directory holds.</summary>
    public void SetIdentity(ServerId id, DiskId disk)
    {
        Id = id;
        Disk = disk;
    }

    /// <summary>Records the server's cluster, and whether the log has stored it already.</summary>
    public void EnterCluster(ClusterId cluster, bool isSaved)
    {
        Cluster = cluster;
        _isClusterUnsaved = !isSaved;
    }

    /// <summary>Returns the cluster once if the log has yet to store it; otherwise <see langword="null"/>.</summary>
    public ClusterId? TakeUnsavedCluster()
    {
        ClusterId? unsaved = _isClusterUnsaved ? Cluster : null;
        _isClusterUnsaved = false;
        return unsaved;
    }

    /// <summary>Installs a consensus engine: after recovery, and again after this server has bootstrapped a cluster.</summary>
    public void Start(IConsensus raft, MonoTime now)
    {
        if (_raft is null)
        {
            StartedAt = now;
            RecoveredThrough = raft.Status.LastIndex;
            ReplayEnd = raft is RaftNode ? RecoveredThrough : LogIndex.Max(raft.KnownCommit, ReplayCheckIndex);
        }

        _raft = raft;
    }

    public void MarkFailed() => IsFailed = true;
}
