using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// One server: Raft, its log, the replicated state, autopilot and client requests. It is synchronous and deterministic:
/// everything that happens arrives as an input, and every effect goes through the interfaces passed to the constructor. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// This class passes each input to the responsible component, orders the effects, and finds the earliest deadline. The components
/// own all mutable state. Each one references only components that were created before it.
/// </remarks>
internal sealed class ServerNode
{
    // The IDs of the random streams. Each consumer has its own stream, so none depends on how often another one is read.
    private const ulong IdentityStream = 1;
    private const ulong RaftStream = 2;

    private readonly IConsensusEngine? _engine;
    private readonly Prng _prng;
    private readonly WatchedDisk _disk;
    private readonly ThisServer _self;
    private readonly WallClock _wallClock;
    private readonly Reporter _events;
    private readonly MemberDirectory _members;
    private readonly ServerOutbox _outbox;
    private readonly Shutdown _shutdown;
    private readonly DurableLog _log;
    private readonly TrialConnections _trials;
    private readonly StatusReports _reports;
    private readonly AvailabilityProbe _probe;
    private readonly Applier _applier;
    private readonly Snapshots _snapshots;
    private readonly Discovery _discovery;
    private readonly MessageGate _gate;
    private readonly Leadership _leadership;
    private readonly LeadershipSessions _leaderSessions;
    private readonly FailedCommands _failures;
    private readonly SkipAgreement _skipAgreement;
    private readonly StatusChanges _changes;
    private readonly Reads _reads;
    private readonly Queries _queries;
    private readonly FollowerReads _followerReads;
    private readonly RequestRouter _requests;
    private readonly WaiterRegistry _waiters;

    /// <summary>
    /// Starts to read the data directory. If an option is out of range, it throws an <see cref="ArgumentException"/> that names
    /// the value and the rule.
    /// </summary>
    /// <param name="options">The settings.</param>
    /// <param name="transport">Sends messages to other servers.</param>
    /// <param name="disk">The data directory.</param>
    /// <param name="apply">Applies commands to the user's state machine.</param>
    /// <param name="events">Receives replies and events.</param>
    /// <param name="prng">Random numbers, which must differ between servers and between starts.</param>
    /// <param name="now">The time, not later than that of the first <see cref="Handle"/>.</param>
    public ServerNode(
        ServerOptions options, ITransport transport, IDisk disk, IApplyStage apply, IServerEvents events, Prng prng, MonoTime now)
        : this(options, transport, disk, apply, events, prng, now, null)
    {
    }

    /// <inheritdoc cref="ServerNode(ServerOptions, ITransport, IDisk, IApplyStage, IServerEvents, Prng, MonoTime)"/>
    /// <param name="options">The settings.</param>
    /// <param name="transport">Sends messages to other servers.</param>
    /// <param name="disk">The data directory.</param>
    /// <param name="apply">Applies commands to the user's state machine.</param>
    /// <param name="events">Receives replies and events.</param>
    /// <param name="prng">Random numbers, which must differ between servers and between starts.</param>
    /// <param name="now">The time, not later than that of the first <see cref="Handle"/>.</param>
    /// <param name="engine">Creates the consensus module; <see langword="null"/> for a <see cref="RaftNode"/>.</param>
    public ServerNode(
        ServerOptions options,
        ITransport transport,
        IDisk disk,
        IApplyStage apply,
        IServerEvents events,
        Prng prng,
        MonoTime now,
        IConsensusEngine? engine)
    {
        options.Validate();

        _engine = engine;
        _prng = prng;

        _disk = new WatchedDisk(disk, Listening, options.ElectionTimeout);
        _self = new ThisServer(options, engine, now)
        {
            Machine = apply.Machine, Listening = Listening, ReplayCheckIndex = apply.ReplayCheckIndex,
        };
        _wallClock = new WallClock(options.WallClockOrigin);
        Skips = new SkipState(options.SkipCommands);
        _events = new Reporter(_self, events);
        IdGenerator ids = new(prng.Derive(IdentityStream));
        _members = new MemberDirectory(_self, _events, ids.CounterSeed);
        _outbox = new ServerOutbox(_self, _members, transport);
        GracefulLeave leave = new(_self, _events);
        LocalChecksums checksums = new(_self, _events, apply);
        DivergenceGate divergence = new(options.Name, checksums);
        ClientRequests clients = new(_self, divergence, _events, _outbox, leave);
        _shutdown = new Shutdown(_self, Skips, _events, clients, leave);
        _log = new DurableLog(_self, Skips, _events, _shutdown, ids, _disk);

        InDoubtWrites inDoubt = new(_self, clients.Pending);
        _applier = new Applier(_self, Skips, _events, clients, inDoubt, apply);
        _trials = new TrialConnections(_self, _members);
        _reports = new StatusReports(_self, _disk, Skips, _members, _outbox, _log, checksums, _applier, _trials);
        _probe = new AvailabilityProbe(_self, _members, _outbox, _log, _shutdown, _reports);
        _snapshots = new Snapshots(_self, Skips, checksums, _events, ids, _outbox, clients, _shutdown, _log, _applier, _disk);

        Compatibility compatibility = new(_self, _members, clients, _applier.State);
        _discovery = new Discovery(_self, Skips, _events, ids, _members, _outbox, _log, leave, compatibility, _shutdown);
        _gate = new MessageGate(_self, _events, _members, _outbox, _discovery.Misrouted, _discovery.Clones);
        _leadership = new Leadership(
            _self, _wallClock, _disk, Skips, _events, ids, _members, _outbox, clients, _reports, _applier, compatibility,
            _discovery, _probe);
        _changes = new StatusChanges(_self, _events, _members, _leadership.Autopilot);
        _leaderSessions = new LeadershipSessions(_self, _wallClock, ids, _applier, _leadership.Proposer);
        _failures = new FailedCommands(_self, Skips, _members, _shutdown, _applier, _snapshots);
        _skipAgreement = new SkipAgreement(
            _self, _wallClock, Skips, _events, ids, _members, _shutdown, _applier, _failures, _discovery.Announcer,
            _leadership.Proposer, _snapshots.Sender.IsWaitingBefore);

        _reads = new Reads(_self, ids, _members, clients.Pending);
        _queries = new Queries(ids, clients, _applier, _self.Options.RequestBytesMax);
        _followerReads = new FollowerReads(_self, ids, _outbox, clients.Pending, _applier, _queries);
        RequestTable table = new(
            _self, _wallClock, clients, _reports, _applier, _snapshots.Exports, compatibility, _discovery, _leadership, _reads,
            _queries, new StopChecks(_reports, _probe));
        _requests = new RequestRouter(
            _self, divergence, _events, ids, _outbox, clients, leave, _log, _applier, inDoubt, compatibility, _reads, table,
            _followerReads);
        _waiters = new WaiterRegistry(_self, divergence, _events, _applier);
        _log.Open();
    }

    /// <summary>Whether the data directory has been read and the server is running.</summary>
    public bool IsStarted => _self.IsStarted;

    /// <summary>After startup: the server's ID.</summary>
    public ServerId Id => _self.Id;

    /// <summary>After startup: the identity of its data directory.</summary>
    public DiskId Disk => _self.Disk;

    /// <summary>The cluster it belongs to; none before it has joined one.</summary>
    public ClusterId Cluster => _self.Cluster;

    /// <summary>After startup: the built-in Raft engine, for reading only; <see langword="null"/> with another engine.</summary>
    public RaftNode? Raft => _self.BuiltIn;

    /// <summary>After startup: the consensus module of any engine, for reading only.</summary>
    public IConsensus? Consensus => _self.HasConsensus ? _self.Raft : null;

    /// <summary>The replicated state, for reading only.</summary>
    public ClusterState State => _applier.State;

    /// <summary>On the leader: the autopilot's latest state; <see langword="null"/> elsewhere and before the first one.</summary>
    public AutopilotState? AutopilotState => _leadership.Autopilot.State;

    /// <summary>
    /// After <see cref="ServerInput.StopRequested"/>: whether the server can be stopped now. It can if it no longer leads and its
    /// requests have completed, if waiting for that is pointless, or after one election timeout.
    /// </summary>
    public bool IsReadyToStop => _shutdown.CanStop;

    /// <summary>The latest time for the next call of <see cref="Handle"/>, even without inputs.</summary>
    public MonoTime NextDeadline
    {
        get
        {
            if (!_self.IsStarted)
            {
                return _self.IsFailed ? MonoTime.Never : MonoTime.Min(_requests.NextDeadline, _waiters.NextDeadline);
            }

            MonoTime next = MonoTime.Min(_self.Raft.NextDeadline, _requests.NextDeadline);
            next = MonoTime.Min(next, MonoTime.Min(_followerReads.NextDeadline, _trials.NextDeadline));
            next = MonoTime.Min(next, MonoTime.Min(_discovery.NextDeadline, _leadership.NextDeadline));
            next = MonoTime.Min(next, MonoTime.Min(_log.NextDeadline, _snapshots.NextDeadline));
            next = MonoTime.Min(next, MonoTime.Min(_leaderSessions.NextDeadline, _skipAgreement.NextDeadline));
            return MonoTime.Min(next, MonoTime.Min(_waiters.NextDeadline, _shutdown.NextDeadline));
        }
    }

    /// <summary>
    /// Handles all inputs, then fires expired timers, then executes the effects. All writes go into one group commit. Throws
    /// <see cref="InvariantException"/> if the state can no longer be trusted; the server must then be stopped.
    /// </summary>
    /// <param name="inputs">The inputs in order; may be empty.</param>
    /// <param name="now">The time; never earlier than in the previous call.</param>
    public void Handle(ReadOnlySpan<ServerInput> inputs, MonoTime now)
    {
        // A deadline may be in the past when it is set, which does not make the server late.
        if (!HasManualClock && now - _self.HandledAt > ListeningClock.Tolerance)
        {
            Listening.RecordDelay(MonoTime.Max(NextDeadline, _self.HandledAt), now);
        }

        _self.HandledAt = now;
        for (int i = 0; i < inputs.Length && !_self.IsFailed; i++)
        {
            Dispatch(inputs[i], now);
        }

        if (_self.IsStarted && _self.Raft.HasReplacedEntries)
        {
            _discovery.Recovery.Stop();
        }

        if (_self.IsFailed)
        {
            return;
        }

        // Inputs come before timers: after a pause, unread heartbeats must be handled before the election timer fires.
        if (_self.HasConsensus)
        {
            RunTimers(now);
        }

        if (now >= _requests.NextDeadline)
        {
            _requests.Check(now);
        }

        if (_self.HasConsensus)
        {
            ExecuteEffects(now);
        }

        _waiters.CompleteReady(now);
        if (_shutdown.Advance(now))
        {
            if (_shutdown.IsRecording && _failures.TryRecordStop())
            {
                _log.Flush(_snapshots.NeedsMetadataSnapshot);
            }

            _log.MarkIfIdle();
        }
    }

    /// <summary>
    /// Corrects the wall clock. The times that autopilot has recorded are corrected, too, so that no measured duration changes.
    /// </summary>
    /// <param name="origin">The corrected wall clock at <see cref="MonoTime"/> 0.</param>
    public void SetWallClock(WallTime origin)
    {
        _leadership.Autopilot.CorrectWallClock(_wallClock.Set(origin));
    }

    /// <summary>Records late calls of <see cref="Handle"/>. The host adds the delays of a thread pool that it needs.</summary>
    internal ListeningClock Listening { get; } = new();

    /// <summary>Whether a test advances the clock in jumps, which are no stalls.</summary>
    internal bool HasManualClock { get; init; }

    /// <summary>Whether this server's state was found to diverge from that of the others.</summary>
    internal Divergence Divergence => _reports.Checksums.Divergence;

    /// <inheritdoc cref="MembershipReasons.OutsideError"/>
    internal ErrorReply? OutsideError => _discovery.Reasons.OutsideError;

    /// <inheritdoc cref="Shutdown.IsRecording"/>
    internal bool IsRecordingStop => _shutdown.IsRecording;

    /// <inheritdoc cref="Applier.IsReplaying"/>
    internal bool IsReplaying => _applier.IsReplaying;

    /// <summary>The skips, for reading only.</summary>
    internal SkipState Skips { get; }

    /// <summary>Whether the log has run out of space, and no retry has succeeded yet.</summary>
    internal bool IsDiskFull => _log.IsDiskFull;

    /// <inheritdoc cref="Shutdown.HasFoundCorruption"/>
    internal bool HasFoundCorruption => _shutdown.HasFoundCorruption;

    /// <inheritdoc cref="SnapshotTaker.Failure"/>
    internal string? SnapshotFailure => _snapshots.Failure;

    /// <inheritdoc cref="Snapshots.IsPending"/>
    internal bool HasPendingSnapshot => _snapshots.IsPending;

    /// <inheritdoc cref="LeaderAutopilot.Commits"/>
    internal RecentCommits Commits => _leadership.Autopilot.Commits;

    /// <summary>Lets the simulator set the initial autopilot state.</summary>
    internal LeaderAutopilot Autopilot => _leadership.Autopilot;

    internal LeaderPreference Preference => _leadership.Preference;

    /// <summary>Whether an operator's restore is in progress, as far as this server has applied the log.</summary>
    internal bool IsRestoring => _applier.Restores.Current is not null;

    /// <inheritdoc cref="LeaderAutopilot.StateAt"/>
    internal AutopilotState? AutopilotStateAt(MonoTime now) => _leadership.Autopilot.StateAt(now);

    /// <summary>Returns the address from which this server accepts the responses of a current or former member.</summary>
    internal ServerAddress EffectiveAddressOf(in ConfiguredServer server) =>
        _members.AddressOf(_self.Raft.Configuration.TryFind(server.Id, out ConfiguredServer latest) ? latest : server);

    private void Dispatch(in ServerInput input, MonoTime now)
    {
        switch (input.Kind)
        {
            case ServerInputKind.Received:
                Receive(input.Envelope, now);
                break;

            // The log and the snapshots share the disk. A bit of the operation ID (Ticket) shows which of them started it.
            case ServerInputKind.DiskCompleted when (input.Completion.Ticket & SnapshotStore.TicketBit) != 0:
                _disk.RecordCompletion();
                _snapshots.Complete(input.Completion, now);
                StartIfRecovered(now);
                break;
            case ServerInputKind.DiskCompleted:
                _disk.RecordCompletion();
                _log.Complete(input.Completion, now);
                HandleLogEvents(now);
                _failures.StopIfWithdrawn();
                break;
            case ServerInputKind.Applied when input.Body is IReadOnlyList<ApplyResult> results:
                HandleApplied(new LogIndex(input.Id), results, now);
                break;
            case ServerInputKind.ApplyFailed when input.Body is ApplyFailure failure:
                _failures.HandleFailure(failure);
                break;
            case ServerInputKind.Replayed when input.Body is string error:
                _snapshots.Rebuilder.HandleReplayed(error);
                break;
            case ServerInputKind.Requested when input.Body is WaitRequest wait:
                _waiters.Accept(input.Id, wait, now);
                break;
            case ServerInputKind.Requested when input.Body is ServerRequest request:
                _requests.Accept(input.Id, request, now);
                break;
            case ServerInputKind.Queried when input.Body is QueryResult result:
                _queries.Complete(input.Id, result);
                break;
            case ServerInputKind.SnapshotStep when input.Body is SnapshotOpResult result:
                _snapshots.HandleStep(input.Id, result, now);
                StartIfRecovered(now);
                break;
            case ServerInputKind.StopAnnounced:
                _shutdown.Announce();
                break;
            case ServerInputKind.StopRequested:
                _shutdown.Begin(now);
                _leaderSessions.Stop();
                break;
            case ServerInputKind.LeadershipSessionRequested when input.Body is ILeadershipSessionHolder holder:
                _leaderSessions.Add(holder);
                break;
            case ServerInputKind.Refused when input.Body is ServerAddress address:
                _members.RecordRefusedConnection(address, now);
                break;
            case ServerInputKind.TrialCompleted when input.Body is TrialOutcome trial:
                _trials.Complete(trial.Peer, trial.Failure, now);
                break;
            case ServerInputKind.None:
                break;
            default:
                throw new InvariantException($"unknown input {input.Kind}");
        }
    }

    private void HandleApplied(LogIndex through, IReadOnlyList<ApplyResult> results, MonoTime now)
    {
        if (_applier.Skips.TryAccept(through, results))
        {
            _applier.HandleApplied(through, results, now);
        }
        else
        {
            _shutdown.Fail(_applier.Skips.Failure!);
        }
    }

    private void Receive(in Envelope received, MonoTime now)
    {
        if (!_self.HasConsensus || _log.IsBootstrapping)
        {
            return;
        }

        _discovery.Init.RecordSender(received);
        if (!_gate.TryAcceptRecipient(received, now))
        {
            return;
        }

        if (_gate.EquivalentAddressOf(received) is { IsNone: false } configured)
        {
            Dispatch(received with { FromAddress = configured }, now);
        }
        else
        {
            Dispatch(received, now);
        }
    }

    private void Dispatch(in Envelope envelope, MonoTime now)
    {
        // Only announcements are accepted from servers outside the cluster.
        if (envelope.Message.Kind != ServerMessageKind.Announcement && !_gate.TryAccept(envelope, now))
        {
            return;
        }

        switch (envelope.Message.Body)
        {
            // A message of the Raft engine has no body.
            case null:
                _discovery.Recovery.ReportIfLostLeader(envelope);
                _gate.PassToConsensus(envelope, now);
                break;
            case Announcement announcement:
                HandleAnnouncement(envelope, announcement, now);
                break;
            case StatsRequest { Availability: { ChosenForTerm.Value: > 0 } query }:
                _leadership.Preference.Hold(query.ChosenForTerm, now);
                break;
            case StatsRequest { Round: 0 } probe:
                _probe.Respond(envelope, probe, now);
                break;
            case StatsRequest request:
                _reports.RespondWithStats(envelope, request, now);
                break;
            case StatsReply reply:
                HandleStats(envelope, reply, now);
                break;
            case ForwardedRequest forwarded:
                _requests.AcceptForwarded(envelope, forwarded, now);
                break;
            case ForwardedReply reply:
                _requests.HandleReply(reply, now);
                break;
            case SnapshotRequest request:
                _snapshots.Sender.Serve(envelope, request, now);
                break;
            case SnapshotChunk chunk:
                _snapshots.Fetcher.HandleChunk(envelope, chunk, now);
                break;
        }
    }

    private void HandleStats(in Envelope envelope, StatsReply reply, MonoTime now)
    {
        _probe.Record(envelope, reply, now);
        _leadership.Autopilot.HandleStats(envelope, reply, now);
        if (_members.SenderOf(envelope)?.Announcement is { } sender)
        {
            _discovery.Recovery.ReportIfRecovered(envelope, sender.Name, reply.Stats.LastTerm);
        }

        if (_leadership.RestoreProposer.HandleStats(envelope, reply, now))
        {
            _requests.AdvanceWaiting(now);
        }
    }

    private void HandleAnnouncement(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        _skipAgreement.HandleAnnouncement(envelope, announcement);
        switch (_discovery.HandleAnnouncement(envelope, announcement, now))
        {
            case AnnouncementOutcome.FromMember:
                _leadership.HandleMember(envelope, announcement, now);
                break;
            case AnnouncementOutcome.FromNonMember:
                _leadership.HandleNonMember(envelope, announcement, now);
                break;
            case AnnouncementOutcome.BootstrapStarted:
                HandleLogEvents(now);
                break;
        }
    }

    private void RunTimers(MonoTime now)
    {
        if (now >= _self.Raft.NextDeadline)
        {
            _self.Raft.Tick(now);
        }

        if (now >= _discovery.NextDeadline && _discovery.Tick(now))
        {
            HandleLogEvents(now);
        }

        _snapshots.Fetcher.RetryIfDue(now);
        _log.RetryFullDiskIfDue(now);
        _trials.RetryIfDue(now);
    }

    // Executes the output of the consensus module, and loops until no component causes further output.
    private void ExecuteEffects(MonoTime now)
    {
        bool isStale;
        do
        {
            (Term, ServerId) leadership = (_self.Raft.Term, _self.Raft.Leader);
            _requests.RecordLeader(now);
            if (_leadership.TryChangeTerm(now))
            {
                _requests.OnLeadershipChanged(_leadership.Term, now);
            }

            if (_shutdown.NeedsTransfer)
            {
                _shutdown.Transfer(_leadership.Preference.ChooseSuccessor(_leadership.Autopilot.State, now), now);
            }

            _leadership.Transfers.Advance(now);
            while (!_self.IsFailed && _self.Raft.TryTakeReady(out Ready ready))
            {
                ExecuteEffects(ready, now);
            }

            // A snapshot may have shown the error, without any output of the consensus module.
            if (!_self.IsFailed && _applier.FatalError is { } error)
            {
                _shutdown.Fail(error);
            }

            _changes.Report(now);

            // An engine with threads of its own may report another leader together with its output.
            isStale = _requests.ResolveInDoubtWrites(now) || leadership != (_self.Raft.Term, _self.Raft.Leader);
        }
        while (!_self.IsFailed
            && (RunLeaderDuties(now) || _leaderSessions.Advance(now) || _skipAgreement.Advance(now) || isStale));

        _discovery.Joining.CompleteIfAdmitted();
        _discovery.Init.CloseIfMember();
        _followerReads.Advance(now);
        _applier.Stalls.Poll(_applier.Applied, _applier.Submitted, now);
        _snapshots.RunDueWork(now);
        _log.Flush(_snapshots.NeedsMetadataSnapshot);
        HandleLogEvents(now);
    }

    private void ExecuteEffects(in Ready ready, MonoTime now)
    {
        if (ready.Write is { } batch)
        {
            _log.Append(batch);
        }

        _outbox.SendAll(ready.Messages);
        foreach (ReadOnlyMemory<LogEntry> slice in ready.Committed)
        {
            _applier.Commit(slice.Span);
        }

        if (_applier.FatalError is { } error)
        {
            _shutdown.Fail(error);
            return;
        }

        _reads.Confirm(ready.Reads);
        _leaderSessions.Confirm(ready.Reads);

        // The output has been read, so the consensus module may be called again.
        _outbox.ReportUnreachable(now);
        if (ready.Install is { } offer)
        {
            _snapshots.HandleOffer(offer, now);
        }

        // Reads come after the committed entries, because a read must find those applied.
        _applier.Flush(now);
        _requests.ServeConfirmedReads();
    }

    // Returns true if something was done that may have produced new output from the consensus module.
    private bool RunLeaderDuties(MonoTime now)
    {
        if (_leadership.Term is null || _self.Raft.Role != RaftRole.Leader)
        {
            // A leader that has just stepped down needs another iteration, which cleans up its term.
            return _leadership.Term is not null;
        }

        bool acted = _leadership.TryBecomeReady(now) && _requests.AdvanceWaiting(now);
        return _leadership.RunDueWork(now) || acted;
    }

    private void HandleLogEvents(MonoTime now)
    {
        while (_log.TryAdvanceStartup(now, out RecoveredState? bootstrapped))
        {
            if (bootstrapped is null)
            {
                _snapshots.Open();
            }
            else
            {
                StartAfterBootstrap(bootstrapped, now);
            }
        }
    }

    // Starts the consensus module after the log was read and the snapshot before it, if any, was restored.
    private void StartIfRecovered(MonoTime now)
    {
        if (_self.HasConsensus || !_snapshots.IsRecovered(out SnapshotHandle? snapshot))
        {
            return;
        }

        // The server may have stopped after it had stored its first snapshot, and before its log recorded the cluster.
        RecoveredState recovered = _log.Recovered with { Snapshot = snapshot };
        bool isInLog = !recovered.Cluster.IsNone || snapshot is null;
        _self.EnterCluster(isInLog ? recovered.Cluster : _snapshots.StoredCluster, isInLog);
        StartConsensus(recovered, now);
        _changes.ReportStart(snapshot);
        if (_discovery.Start(now))
        {
            HandleLogEvents(now);
        }
    }

    // Starts the consensus module again after this server has written the first configuration.
    private void StartAfterBootstrap(RecoveredState bootstrapped, MonoTime now)
    {
        _self.EnterCluster(bootstrapped.Cluster, isSaved: true);
        StartConsensus(bootstrapped, now);
        _events.Raise(ServerEventKind.ClusterFormed, new(EventAction.FormCluster, EventPhase.Done),
            $"{_self.Options.Name} forms the cluster {Cluster}");

        // Only this server has a log, so no other server can lead, and there is no reason to wait.
        _self.Raft.Campaign(now);
    }

    private void StartConsensus(RecoveredState recovered, MonoTime now)
    {
        ServerOptions options = _self.Options;

        // Offline tools read only the log, so a crash must not leave an on-disk state machine ahead of it. And only its log
        // tells a server which commands it may have completed before a restart (FailedCommands).
        RaftOptions raftOptions = options.ToRaftOptions() with
        {
            Self = Id, Disk = Disk, PiggybacksCommit = true, DeliversOnlyDurable = _self.HasStateOnDisk || _self.UndoesCommands,
        };
        ConsensusStart start = new(options, Id, Disk, recovered, now)
        {
            AddressOf = _members.AddressOf,
            RouteTo = _members.RouteTo,
            IsTooOld = server => _members.IsTooOld(server.Id, server.Disk, _members.AddressOf(server)),
            DeliversOnlyDurable = raftOptions.DeliversOnlyDurable,
        };
        IConsensus raft = _engine?.Start(start) ?? new RaftNode(raftOptions, recovered, _prng.Derive(RaftStream), now);
        _self.Start(raft, now);
        _changes.Start();
        _members.Start(now);
    }
}
