using System.Net;
using DotNext.Diagnostics;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.Raft;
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
    private TermAwareCluster? _cluster;
    private MemberReplicators? _replicators;
    private Task _startTask = Task.CompletedTask;
    private long _leaderContactAt = -1;
    private long _highestTerm;
    private bool _isStarted;
    private bool _needsRound;

    /// <summary>Loads the log. Everything else is deferred until <see cref="Start"/>.</summary>
    /// <param name="services">The services that the server provides.</param>
    /// <param name="start">The settings, and what the server has recovered.</param>
    /// <param name="state">The stored state, or the first one.</param>
    public DotNextNode(EngineServices services, ConsensusStart start, EngineState state)
    {
        _services = services;
        _options = start.Options;
        _disk = start.Disk;
        Connections = new StreamConnections(services.Transport, _disk, new(_options.ElectionTimeout.ToTimeSpan()))
        {
            IsConfirmed = IsConfirmed,
        };
        _settings = new NodeSettings(_options, Connections, services.Loggers);
        _nonVoters = new NonVoterReplicators(this, _settings, services);
        Log = new(start, state, services.Wake);
        Trail = AuditTrail.Of(this);
        OnLeaderContact = () => Volatile.Write(ref _leaderContactAt, services.Clock().Nanos);
    }

    /// <summary>The log.</summary>
    public NodeLog Log { get; }

    /// <summary>The log as DotNext uses it.</summary>
    public IPersistentState Trail { get; }

    /// <summary>The stored members.</summary>
    public MemberStore Members => Log.Members;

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

    /// <summary>Called whenever the leader writes to this server.</summary>
    public Action OnLeaderContact { get; set; }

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

    /// <summary>Cancelled when the server stops.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>The current term.</summary>
    public long Term => Log.Term;

    /// <summary>The time when the leader last wrote to this server; <see langword="null"/> if it never has.</summary>
    public MonoTime? LeaderContactAt
    {
        get
        {
            long nanos = Volatile.Read(ref _leaderContactAt);
            return nanos >= 0 ? new MonoTime(nanos) : null;
        }
    }

    /// <summary>The names of the members that the running node uses, including this server if it is one.</summary>
    public IReadOnlyList<string> MemberNames =>
        [.. Volatile.Read(ref _cluster)?.Members.Select(static member => MemberList.NameOf(member.EndPoint)) ?? []];

    /// <summary>Whether the node knows a leader that has not timed out.</summary>
    /// <remarks>DotNext never forgets a leader that has been silent since the node entered standby.</remarks>
    public bool HasLeader => Volatile.Read(ref _cluster) is { Leader: not null } cluster
        && !(cluster.Standby && cluster.ConsensusOrCancelled.IsCancellationRequested);

    /// <summary>Whether the node is in standby. DotNext also puts it there after a failed attempt to lead.</summary>
    public bool IsStandby => Volatile.Read(ref _cluster) is { Standby: true };

    /// <inheritdoc cref="CampaignMonitor.NeedsReplacement"/>
    public bool NeedsReplacement => Volatile.Read(ref _cluster) is { Campaign.NeedsReplacement: true };

    /// <summary>Cancelled unless the node leads, whether or not it has committed an entry.</summary>
    public CancellationToken ElectedToken =>
        Volatile.Read(ref _cluster) is { Leader.IsRemote: false, Standby: false } cluster && Log.ElectedTerm == Term
            ? cluster.ConsensusOrCancelled
            : new(canceled: true);

    /// <summary>Whether a write has been in progress for an election timeout, because the disk hangs or is full.</summary>
    public bool IsDiskStalled =>
        Log.WritingSince is { } since && _services.Stalls.Elapsed(since, _services.Clock()) >= _options.ElectionTimeout;

    /// <summary>Whether the running node uses the stored member list, and may campaign with it.</summary>
    public bool UsesStoredMembers => Name is { } name && MayCampaignAs(name) && Members.List.HasExactly(MemberNames);

    /// <summary>The replicators of the term in which this server was last elected.</summary>
    public MemberReplicators Replicators
    {
        get
        {
            lock (_replicatorsLock)
            {
                long term = Log.ElectedTerm;
                if (_replicators?.Term != term)
                {
                    _replicators = new(Log, term, _options, _services.Clock)
                    {
                        Members = () => Volatile.Read(ref _cluster)?.Members ?? [],
                        HasLoggedMembers = () => Name is { } name && MayCampaignAs(name),
                        RequestReplicationRound = RequestReplicationRound,
                        Wake = _services.Wake,
                        Fail = _services.Fail,
                        HigherTermSeen = higher => _ = ObserveTermAsync(higher),
                    };
                }

                return _replicators;
            }
        }
    }

    /// <summary>Returns the data directory ids of the other members in use; none for a member without a route.</summary>
    public IEnumerable<DiskId> OtherMembers()
    {
        foreach (string member in MemberNames.Where(member => !string.Equals(member, Name, StringComparison.Ordinal)))
        {
            yield return Connections.Routes.Find(member)?.Disk ?? default;
        }
    }

    /// <inheritdoc cref="TermAwareCluster.CheckConnectionAsync"/>
    public void CheckConnection(DiskId disk)
    {
        Route? route = Connections.Routes.Members.FirstOrDefault(route => route.Disk == disk);
        if (route is not null && Volatile.Read(ref _cluster) is { } cluster)
        {
            _ = TryAsync(() => cluster.CheckConnectionAsync(MemberList.EndPointOf(route.Name)));
        }
    }

    /// <summary>
    /// Whether this server is the leader of a term and has committed an entry in it. Throws if the node has failed, in which
    /// case the server must stop.
    /// </summary>
    public bool IsLeaderIn(long term)
    {
        if (!IsStarted || Volatile.Read(ref _cluster) is not { } cluster)
        {
            return false;
        }

        bool leads = cluster.HasLeadership && Log.ElectedTerm == term && Term == term;

        // The first leader starts alone, and must append nothing until it has loaded the other members.
        return leads && (Log.LastEntryIndex > 0 || cluster.Members.Count == Members.List.Members.Count);
    }

    /// <summary>
    /// Whether the stored members let this server campaign under a name. A list that is provisional, or ahead of the log, only
    /// lets it vote. So does a log that lacks a recovery (<see cref="RecoveryTerms"/>).
    /// </summary>
    public bool MayCampaignAs(string name)
    {
        (MemberList list, long version) = Members.Current;
        return list.Contains(name) && (version > MemberStore.Provisional || list.IsOnly(name))
            && Log.Membership.Confirms((list, version), name, _disk) && !Log.LacksRecovery;
    }

    /// <summary>
    /// Starts the node, or replaces it with a new one. Must not be called while an earlier start is in progress.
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
        Append(kind, [new Proposal(payload)], term);

    /// <summary>Appends entries, with the same result for the first one. Only the server loop may call this.</summary>
    public LogIndex Append(EntryKind kind, ReadOnlySpan<Proposal> batch, Term term)
    {
        ScheduleRound();
        return IsLeaderIn((long)term.Value) ? Log.AppendAsLeader(term, kind, batch) : LogIndex.Zero;
    }

    /// <summary>Asks for a round of replication. The commands and reads of one iteration of the server loop share it.</summary>
    public void ScheduleRound() => _needsRound = true;

    /// <summary>Begins the round that <see cref="ScheduleRound"/> has asked for.</summary>
    public void BeginScheduledRound()
    {
        if (_needsRound)
        {
            _needsRound = false;
            RequestReplicationRound();
        }
    }

    /// <summary>Commits what a majority has, after this server's own log or its members have changed.</summary>
    public void CommitIfLeader()
    {
        if (Log.ElectedTerm == Term)
        {
            Log.CommitAsLeader(Replicators);
        }
    }

    /// <summary>
    /// Appends the next member list, with the same result as for an entry. Each server uses the list once it has committed it.
    /// </summary>
    public LogIndex AppendMembers(MemberList members, Term term)
    {
        // A match index under this name is from an earlier membership, and need not apply to the member's log.
        foreach (EndPoint added in members.Members.Except(Members.List.Members))
        {
            Replicators.Remove(added);
        }

        LogIndex index = Append(EntryKind.Noop, members.Bytes, term);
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

    /// <inheritdoc cref="TermAwareCluster.ResignIfLeaderAsync"/>
    public Task<bool> ResignAsync() => TryAsync(() => _cluster!.ResignIfLeaderAsync(_stopping.Token));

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
        await _startTask.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await StopAsync().ConfigureAwait(false);
        Connections.Dispose();
        _stopping.Dispose();
    }

    private bool IsConfirmed(Route route) => Log.Membership.Confirms(Members.Current, route.Name, route.Disk);

    private void RequestReplicationRound() => Volatile.Read(ref _cluster)?.RequestRound();

    private async Task StartAsync(string name, StartRole role, CancellationToken token)
    {
        await StopAsync().ConfigureAwait(false);
        if (role == StartRole.FirstLeader || (role == StartRole.Member && Members.List.IsOnly(name)))
        {
            // DotNext leads without an election only if it finds no other member.
            Members.Override(MemberList.Of([name]));
            await SelfElectAsync(name, token).ConfigureAwait(false);
        }
        else if (Term == 0)
        {
            // Term 1 belongs to the first leader, so no server may campaign for it.
            Log.SetHardState(1, default);
        }

        RaftCluster.NodeConfiguration configuration = _settings.For(name, Members, role, listens: true);
        double factor = StaggeredTimeout.FactorOf(name, MayCampaignAs(name) ? Members.List.Names : []);
        TermAwareCluster cluster = TermAwareCluster.WithTimeoutNear(
            _options.ElectionTimeout.ToTimeSpan() * factor,
            () => new(configuration) { AuditTrail = Trail, FailureDetectorFactory = (_, member) => Track(member)! });
        cluster.LeaderChanged += (_, _) => _services.Wake();
        cluster.LeaderChanged += (_, leader) => cluster.Campaign.RecordLeader(leader);
        cluster.MemberRemoved += (_, removal) =>
            cluster.Campaign.RecordRemoval(mayBeCandidate: removal.Member.IsRemote && cluster.Leader is null && !cluster.Standby);

        // The node is stored before it starts, because it may become leader before that call returns.
        Volatile.Write(ref _cluster, cluster);
        await cluster.StartAsync(token).ConfigureAwait(false);
        Members.PublishStored();
        IsStarted = true;
        _services.Wake();
    }

    // Without a new term, other servers could hold entries that this one lost in a crash, with the same index and term as new
    // entries.
    private async Task SelfElectAsync(string name, CancellationToken token)
    {
        ClusterMemberId self = ClusterMemberId.FromEndPoint(MemberList.EndPointOf(name));
        long term = await Trail.IncrementTermAsync(self, token).ConfigureAwait(false);
        token.ThrowIfCancellationRequested();
        Log.RecordElection(term);
        if (Log.LastEntryIndex > Log.LastCommittedEntryIndex)
        {
            // Only an entry of this term can commit the earlier ones.
            Log.AppendAsLeader(new((ulong)term), EntryKind.Noop, default(Proposal));
        }
    }

    private async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _cluster, null) is { } cluster)
        {
            await cluster.StopAsync(CancellationToken.None).ConfigureAwait(false);
            await cluster.DisposeAndObserveAsync().ConfigureAwait(false);
        }
    }

    private Task<bool> TryAsync(Func<Task> action) => TryAsync(async () =>
    {
        await action().ConfigureAwait(false);
        return true;
    });

    // DotNext reports lost leadership or an unresponsive member with many exception types, so any but a broken invariant just
    // means that the action failed. Node failures surface in IsLeaderIn. The server loop is signaled on completion.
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
            catch (InvariantException e)
            {
                _services.Fail(e);
                return false;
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
        AuditTrail.ReplicateThrough(Replicators.Add(member));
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

    /// <summary>It is the target of a leadership transfer, and campaigns after a fraction of the election timeout.</summary>
    Successor,

    /// <summary>It has just formed the cluster, and leads in term 1 without an election.</summary>
    FirstLeader,
}
