using System.Net;
using DotNext.Diagnostics;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.DotNext;

/// <summary>Wraps one server's DotNext cluster node and its log.</summary>
internal sealed class DotNextNode : IAsyncDisposable
{
    private readonly Lock _replicatorsLock = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly EngineServices _services;
    private readonly ServerOptions _options;
    private readonly DiskId _disk;
    private readonly NodeSettings _settings;
    private readonly NonVoterReplicators _nonVoters;
    private readonly LogDirectory _directory;
    private TermAwareCluster? _cluster;
    private MemberReplicators? _replicators;
    private Task _startTask = Task.CompletedTask;
    private long _leaderContactAt = -1;
    private long _highestTerm;
    private bool _isStarted;

    /// <summary>
    /// Opens the log and starts to replay its committed entries. Everything else is deferred until <see cref="Start"/>.
    /// </summary>
    /// <param name="services">The services that the server provides.</param>
    /// <param name="options">The settings.</param>
    /// <param name="disk">The id of this server's data directory.</param>
    /// <param name="snapshot">The last position of the snapshot from which the server started.</param>
    /// <param name="initial">
    /// The member list and version to store if there is none yet; <see langword="null"/> if the files must exist.
    /// </param>
    public DotNextNode(
        EngineServices services, ServerOptions options, DiskId disk, LogPosition snapshot,
            (MemberList List, long Version)? initial)
    {
        _services = services;
        _options = options;
        _disk = disk;
        _directory = new LogDirectory(Path.Combine(services.Folder, "log")) { Syncs = services.Syncs };
        Connections = new StreamConnections(services.Transport, disk, new(options.ElectionTimeout.ToTimeSpan()))
        {
            IsConfirmed = IsConfirmed,
        };
        _settings = new NodeSettings(options, Connections, services.Loggers);
        _nonVoters = new NonVoterReplicators(this, _settings, services);
        Members = new MemberFile(Path.Combine(services.Folder, "members")) { Syncs = services.Syncs };
        if (initial is null && (Members.Version < MemberFile.Provisional || !_directory.Exists))
        {
            throw new ServerFailedException(
                $"{services.Folder} is missing or corrupt: without its log this server could vote twice or lose acknowledged "
                + "entries. Empty the whole data directory, so that it joins as a new server");
        }

        if (initial is var (list, version) && Members.Version < MemberFile.Provisional)
        {
            PrivateFiles.CreateDirectory(services.Folder);
            Members.Save(list, version);
        }

        long skip = (long)Skip.Split(options.SkipCommands)!.Select(static one => one.Index.Value).DefaultIfEmpty().Max();
        Entries = new CommittedEntries(Members, services.Wake)
        {
            // The queue can fill at once, so it must be smaller than the heap reserve of a restore.
            Queue = new(services.Wake) { SkipIndex = skip, BytesMax = new LogBudget(options.LogMemoryBytes).Window },
        };
        Entries.StartFrom(snapshot);
        Log = FlushListener.Open(OpenLog, duration => services.Syncs.Record(duration));
        ReplayTask = TryAsync(() => Log.InitializeAsync(_stopping.Token));
    }

    /// <summary>The log.</summary>
    public GatedLog Log { get; }

    /// <summary>The committed entries.</summary>
    public CommittedEntries Entries { get; }

    /// <summary>The stored members.</summary>
    public MemberFile Members { get; }

    /// <summary>The connections to the members.</summary>
    public StreamConnections Connections { get; }

    /// <summary>Held while a <see cref="MemberAdvertisement"/> is applied, and while a new term is checked against it.</summary>
    public Lock AdvertisementLock { get; } = new();

    /// <summary>Records a term of another server. Returns the highest one so far, including the local ones.</summary>
    public long RecordTerm(long term)
    {
        _highestTerm = Math.Max(Math.Max(_highestTerm, term), Math.Max(Term, Log.LastTerm));
        return _highestTerm;
    }

    /// <summary>Completes when <see cref="Entries"/> has received all entries known to be committed at startup.</summary>
    public Task<bool> ReplayTask { get; }

    /// <summary>Test hook: called when this leader has appended a member list.</summary>
    public Action MembersAppended { get; set; } = static () => { };

    /// <summary>The name under which the node runs; <see langword="null"/> before <see cref="Start"/>.</summary>
    public string? Name { get; private set; }

    /// <summary>Whether the node participates in the cluster.</summary>
    public bool IsStarted
    {
        get => Volatile.Read(ref _isStarted);
        private set => Volatile.Write(ref _isStarted, value);
    }

    /// <summary>The current term.</summary>
    public long Term => ((IPersistentState)Log).Term;

    /// <summary>The time when the leader last wrote to this server; <see langword="null"/> if it never has.</summary>
    public MonoTime? LeaderContactAt => Volatile.Read(ref _leaderContactAt) is >= 0 and var nanos ? new MonoTime(nanos) : null;

    /// <summary>The names of the members that the running node uses, including this server if it is one.</summary>
    public IReadOnlyList<string> MemberNames =>
        [.. Volatile.Read(ref _cluster)?.Members.Select(static member => MemberList.NameOf(member.EndPoint)) ?? []];

    /// <summary>Whether the node knows a leader that has not timed out.</summary>
    /// <remarks>DotNext never forgets a leader that has been silent since the node entered standby.</remarks>
    public bool HasLeader => Volatile.Read(ref _cluster) is { Leader: not null } cluster
        && !(cluster.Standby && cluster.ConsensusToken.IsCancellationRequested);

    /// <summary>Whether the node is in standby. DotNext also puts it there after a failed attempt to lead.</summary>
    public bool IsStandby => Volatile.Read(ref _cluster) is { Standby: true };

    // The replicators of the term in which this server was last elected.
    private MemberReplicators Replicators
    {
        get
        {
            lock (_replicatorsLock)
            {
                return _replicators = _replicators?.Term == Log.ElectedTerm
                    ? _replicators
                    : new(Log, Log.ElectedTerm, _options, _services.Clock)
                    {
                        Members = () => Volatile.Read(ref _cluster)?.Members ?? [],
                        RequestReplicationRound = RequestReplicationRound,
                        HigherTermSeen = term => _ = ObserveTermAsync(term),
                    };
            }
        }
    }

    /// <summary>
    /// Whether this server is the leader of a term and has committed an entry in it. Throws if the node has failed, in which
    /// case the server must stop.
    /// </summary>
    public bool IsLeaderIn(long term) => IsStarted && Volatile.Read(ref _cluster) is { } cluster
        && !cluster.LeadershipToken.IsCancellationRequested && Log.ElectedTerm == term && Term == term

        // The first leader starts alone, and must append nothing until it has loaded the other members.
        && (Log.LastEntryIndex > 0 || cluster.Members.Count == Members.List.Members.Count);

    /// <summary>
    /// Whether the stored members let this server campaign under a name. A list that is provisional, or ahead of the log, only
    /// lets it vote.
    /// </summary>
    public bool MayCampaignAs(string name)
    {
        (MemberList list, long version) = Members.Current;
        return list.Contains(name) && (version > MemberFile.Provisional || list.IsOnly(name))
            && Log.Membership.Confirms((list, version), name, _disk);
    }

    /// <summary>
    /// Returns the failure that prevents the log from being written or applied; <see langword="null"/> if there is none.
    /// </summary>
    public Exception? FindFault()
    {
        ValueTask applied = Log.WaitForApplyAsync(0, _stopping.Token);
        return applied.IsFaulted ? applied.AsTask().Exception!.InnerException
            : _directory.Fault ?? Entries.Queue.ReadTask.Exception?.InnerException;
    }

    /// <summary>Returns the error with which a server stops after such a failure.</summary>
    public static ServerFailedException LogFailure(Exception fault) => new($"the DotNext log failed: {fault.Message}", fault);

    /// <summary>Moves the next committed entries into a list, given how far the server has applied earlier ones.</summary>
    public void DrainTo(List<LogEntry> entries, LogIndex applied) =>
        Entries.Queue.DrainTo(entries, applied, Log, _stopping.Token);

    /// <summary>
    /// Starts the node, or restarts it under another name. Must not be called while an earlier start is in progress.
    /// </summary>
    /// <param name="name">The name by which the members know this server.</param>
    /// <param name="role">The node's initial role.</param>
    public void Start(string name, StartRole role)
    {
        IsStarted = false;
        Name = name;
        _startTask = Task.Run(async () =>
        {
            try
            {
                await StartAsync(name, role, _stopping.Token).ConfigureAwait(false);
            }
            catch (Exception e) when (!_stopping.IsCancellationRequested)
            {
                _services.Fail(e);
            }
        });
    }

    /// <summary>
    /// Appends an entry to the log of the leader. Returns its index, or 0 when this server does not lead in that term and
    /// nothing was appended.
    /// </summary>
    public LogIndex Append(EntryKind kind, ReadOnlyMemory<byte> payload, Term term) =>
        Append([new BufferedEntry((long)term.Value, payload) { CommandId = (int)kind }]);

    /// <summary>
    /// Appends entries of one term, and starts one round of replication for them. Returns the index of the first one, or 0 as for
    /// a single entry. It blocks for the time of an in-memory write.
    /// </summary>
    public LogIndex Append(BufferedEntry[] entries)
    {
        try
        {
            // The server identifies its entries by index and term, so the log refuses them in a later term that this server has
            // won without noticing.
            CancellationToken leading = Volatile.Read(ref _cluster)?.LeadershipToken ?? new(canceled: true);
            long first = Log.AppendAsLeaderAsync(entries, leading).AsTask().GetAwaiter().GetResult();
            RequestReplicationRound();
            return new((ulong)first);
        }
        catch (OperationCanceledException)
        {
            return LogIndex.Zero;
        }
        catch (Exception e)
        {
            // Some of the entries may be in the log, so they must not be proposed again.
            throw LogFailure(FindFault() ?? e);
        }
    }

    /// <summary>
    /// Appends the next member list, with the same result as for an entry. Each server uses the list once it has applied it.
    /// </summary>
    public LogIndex AppendMembers(MemberList members, Term term)
    {
        // A match index under this name is from an earlier membership, and need not apply to the member's log.
        foreach (EndPoint added in members.Members.Except(Members.List.Members))
        {
            Replicators.Remove(added);
        }

        LogIndex index = Append([new BufferedEntry((long)term.Value, members.Bytes) { IsConfiguration = true }]);
        MembersAppended();
        return index;
    }

    /// <summary>Sets the non-voters to replicate to. Only the server loop may call this.</summary>
    public void ReplicateTo(Term term, IEnumerable<(string Name, DiskId Disk)> nonVoters) =>
        _nonVoters.Update((long)term.Value, nonVoters);

    /// <inheritdoc cref="TermAwareCluster.ObserveTermAsync"/>
    public Task<bool> ObserveTermAsync(long term) => TryAsync(() => _cluster!.ObserveTermAsync(term, _stopping.Token));

    /// <inheritdoc cref="TermAwareCluster.ObserveTermIfLeaderlessAsync"/>
    public Task<bool> ObserveTermIfLeaderlessAsync(long term) =>
        TryAsync(() => _cluster!.ObserveTermIfLeaderlessAsync(term, _stopping.Token));

    /// <summary>
    /// Waits until everything committed before this call has been applied. Returns whether this server was still the leader of
    /// the term at that point.
    /// </summary>
    public Task<bool> ConfirmReadAsync(Term term) => TryAsync(async () =>
    {
        // Avoids DotNext's read barrier: on a leader that was just deposed, it retries in a busy loop and would hang the server
        // loop.
        long committed = Log.LastCommittedEntryIndex;
        using var leading = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token, _cluster!.LeadershipToken);
        await Replicators.ConfirmLeadershipAsync(leading.Token).ConfigureAwait(false);
        await Log.WaitForApplyAsync(committed, leading.Token).ConfigureAwait(false);
        return IsLeaderIn((long)term.Value);
    });

    /// <summary>Enters standby (no leading or campaigning) or leaves it. A server in standby still votes.</summary>
    public Task<bool> SetStandByAsync(bool standby) => TryAsync(() => standby
        ? _cluster!.EnableStandbyModeAsync(_stopping.Token).AsTask()
        : _cluster!.RevertToNormalModeAsync(_stopping.Token).AsTask());

    /// <summary>
    /// Returns a server's replication progress in this leader's term; <see langword="null"/> if there is none.
    /// </summary>
    public MemberProgress? ProgressOf(string name) =>
        (Members.List.Contains(name) ? Replicators.ProgressOf(MemberList.EndPointOf(name)) : null)
        ?? _nonVoters.ProgressOf(name);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _nonVoters.DisposeAsync().ConfigureAwait(false);
        await ReplayTask.ConfigureAwait(false);
        await _startTask.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await StopAsync().ConfigureAwait(false);
        await Entries.Queue.ReadTask.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Log.DisposeAsync().ConfigureAwait(false);
        Connections.Dispose();
        Members.Dispose();
        _stopping.Dispose();
    }

    private GatedLog OpenLog() => new(_directory, Entries)
    {
        OnLeaderContact = () => Volatile.Write(ref _leaderContactAt, _services.Clock().Nanos),
        UpdatingTerm = term => MemberAdvertisement.PrepareForTerm(this, term),
        MayCampaign = () => MayCampaignAs(Name!) && Members.List.HasExactly(MemberNames),
        BeforeSync = _services.BeforeSync,

        // The StandbyController then makes it a follower again.
        ElectionRefused = () => _ = SetStandByAsync(true),
        Majority = () => Log.CommitsAsLeader ? Replicators.MajorityIndex : null,
        BackgroundCommit = new(_options, _services.Clock, elapsed =>
            EngineLog.DiskHangs(EngineLog.LoggerOf(_services), _services.Name, elapsed.Rounded())),
    };

    private bool IsConfirmed(Route route) => Log.Membership.Confirms(Members.Current, route.Name, route.Disk);

    // The wait for the round fails if this server does not lead.
    private void RequestReplicationRound() => _ = Volatile.Read(ref _cluster)?.ForceReplicationAsync().AsTask().ContinueWith(
        static round => _ = round.Exception,
        CancellationToken.None,
        TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously,
        TaskScheduler.Default);

    private async Task StartAsync(string name, StartRole role, CancellationToken token)
    {
        await StopAsync().ConfigureAwait(false);

        // A server that is restarted under another name may not have applied the latest committed member list yet.
        await Log.InitializeAsync(token).ConfigureAwait(false);
        EndPoint self = MemberList.EndPointOf(name);
        if (role == StartRole.FirstLeader || (role == StartRole.Member && Members.List.IsOnly(name)))
        {
            // DotNext leads without an election only if it finds no other member.
            Members.Override(MemberList.Of([name]));
            await Log.SelfElectAsync(ClusterMemberId.FromEndPoint(self), token).ConfigureAwait(false);
        }
        else if (Term == 0)
        {
            // Term 1 belongs to the first leader, so no server may campaign for it.
            await ((IPersistentState)Log).UpdateTermAsync(1, resetLastVote: false, token).ConfigureAwait(false);
        }

        RaftCluster.NodeConfiguration configuration =
            _settings.For(name, Members, standby: role == StartRole.StandBy, listens: true);
        double factor = StaggeredTimeout.FactorOf(name, MayCampaignAs(name) ? Members.List.Names : []);
        TermAwareCluster cluster = TermAwareCluster.WithTimeoutNear(
            _options.ElectionTimeout.ToTimeSpan() * factor,
            () => new(configuration) { AuditTrail = Log, FailureDetectorFactory = (_, member) => Track(member)! });
        cluster.LeaderChanged += (_, _) => _services.Wake();

        // The node is stored before it starts, because it may become leader before that call returns.
        Volatile.Write(ref _cluster, cluster);
        await cluster.StartAsync(token).ConfigureAwait(false);
        Members.PublishStored();
        IsStarted = true;
        _services.Wake();
    }

    private async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _cluster, null) is { } cluster)
        {
            await cluster.StopAsync(CancellationToken.None).ConfigureAwait(false);
            await cluster.DisposeAsync().ConfigureAwait(false);
        }
    }

    private Task<bool> TryAsync(Func<Task> action) => TryAsync(async () =>
    {
        await action().ConfigureAwait(false);
        return true;
    });

    // DotNext reports lost leadership or an unresponsive member with many exception types, so any exception just means that the
    // action failed. Node failures surface in IsLeaderIn and FindFault. The server loop is signaled on completion.
    private Task<bool> TryAsync(Func<Task<bool>> action)
    {
        Task<bool> attempt = RunAsync();
        _ = attempt.ContinueWith(
            _ => _services.Wake(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        return attempt;

        async Task<bool> RunAsync()
        {
            try
            {
                return await action().ConfigureAwait(false);
            }
            catch (Exception)
            {
                return false;
            }
        }
    }

    // DotNext asks for a member's failure detector just before it starts the member's task. It gets none, because autopilot
    // decides which servers are removed.
    private IFailureDetector? Track(IRaftClusterMember member)
    {
        Log.ReplicateThrough(Replicators.Add(member));
        return null;
    }
}

/// <summary>The initial role of a node.</summary>
internal enum StartRole
{
    /// <summary>It follows and votes, but does not campaign.</summary>
    StandBy,

    /// <summary>It campaigns when it does not hear from a leader. A sole member becomes leader immediately.</summary>
    Member,

    /// <summary>It has just formed the cluster, and leads in term 1 without an election.</summary>
    FirstLeader,
}
