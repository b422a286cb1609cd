using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// One server: Raft, its log, the replicated state, autopilot and the requests of callers. This is the only place where
/// the engines meet. It is synchronous and deterministic: everything that happens arrives as an input, and everything
/// that it does leaves through the interfaces passed to the constructor. Not thread-safe.
/// </summary>
public sealed partial class ServerNode
{
    // The numbers of the random streams. Each concern has its own stream, so none depends on how often another one is read.
    private const ulong IdentityStream = 1;
    private const ulong RaftStream = 2;

    private readonly ServerOptions _options;
    private readonly Leadership _leadership;
    private readonly StatusChanges _changes;
    private readonly Compatibility _compatibility;
    private readonly Discovery _discovery;
    private readonly MessageGate _gate;
    private readonly Snapshots _snapshots;
    private readonly LostWrites _lostWrites;
    private readonly Applier _applier;
    private readonly Departure _departure;
    private readonly Callers _callers;
    private readonly Shutdown _shutdown;
    private readonly DurableLog _log;
    private readonly StatusReports _reports;
    private readonly ThisServer _self;
    private readonly Reporter _events;
    private readonly MemberDirectory _members;
    private readonly ServerOutbox _outbox;
    private readonly IApplyStage _apply;
    private readonly Prng _prng;
    private readonly Identities _identities;
    private readonly IConsensusEngine? _engine;

    /// <summary>
    /// Starts to read the data folder. If an option is out of range, it throws an <see cref="ArgumentException"/> that
    /// names the value and the rule.
    /// </summary>
    /// <param name="options">The settings.</param>
    /// <param name="transport">Sends messages to other servers.</param>
    /// <param name="disk">The data folder.</param>
    /// <param name="apply">Applies commands to the user's state machine.</param>
    /// <param name="events">Receives answers and events.</param>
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
    /// <param name="disk">The data folder.</param>
    /// <param name="apply">Applies commands to the user's state machine.</param>
    /// <param name="events">Receives answers and events.</param>
    /// <param name="prng">Random numbers, which must differ between servers and between starts.</param>
    /// <param name="now">The time, not later than that of the first <see cref="Handle"/>.</param>
    /// <param name="engine">Creates the consensus; <see langword="null"/> for a <see cref="RaftNode"/>.</param>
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
        _options = options;
        _apply = apply;
        _prng = prng;
        _self = new ThisServer(options, engine);
        _events = new Reporter(_self, events);
        _identities = new Identities(prng.Derive(IdentityStream));
        _members = new MemberDirectory(_self, _events, _identities.FirstRound);
        _outbox = new ServerOutbox(_self, _members, transport);
        _departure = new Departure(_self, _events);
        _callers = new Callers(_events, _outbox, _departure);
        _shutdown = new Shutdown(_self, _events, _callers, _departure);
        _log = new DurableLog(_self, _events, _shutdown, _identities, disk);
        _reports = new StatusReports(_self, _members, _outbox, _log);
        _lostWrites = new LostWrites(_self, _callers.Pending);
        _applier = new Applier(_self, _events, _callers, _lostWrites, apply);
        _compatibility = new Compatibility(_self, _members, _callers);
        _discovery = new Discovery(_self, _events, _identities, _members, _outbox, _log, _departure, _compatibility);
        _gate = new MessageGate(_self, _events, _members, _outbox, _discovery.Strays, _discovery.Twins);
        _snapshots = new Snapshots(_self, _events, _identities, _outbox, _callers, _shutdown, _log, _applier, apply, disk);
        _leadership = new Leadership(
            _self, _events, _identities, _members, _outbox, _callers, _reports, _applier, _compatibility, _discovery);
        _changes = new StatusChanges(_self, _events, _members, _leadership.Autopilot);
        _log.Open();
    }

    /// <summary>Whether the data folder has been read and the server takes part.</summary>
    public bool IsStarted => _self.IsStarted;

    /// <summary>After the start: the server's id.</summary>
    public ServerId Id => _self.Id;

    /// <summary>After the start: the identity of its data folder.</summary>
    public DiskId Disk => _self.Disk;

    /// <summary>The cluster it belongs to; none before it has joined one.</summary>
    public ClusterId Cluster => _self.Cluster;

    /// <summary>
    /// After the start: the built-in Raft engine, for reading only; <see langword="null"/> with another engine.
    /// </summary>
    public RaftNode? Raft => _self.BuiltIn;

    /// <summary>After the start: the consensus of any engine, for reading only.</summary>
    public IConsensus? Consensus => _self.HasConsensus ? _self.Raft : null;

    /// <summary>The replicated state, for reading only.</summary>
    public ClusterState State => _applier.State;

    /// <summary>On the leader: the autopilot's latest state; <see langword="null"/> elsewhere and before the first one.</summary>
    public AutopilotState? AutopilotState => _leadership.Autopilot.State;

    /// <summary>
    /// After <see cref="ServerInput.StopRequested"/>: whether the server can be stopped now. It can if it no longer
    /// leads and its requests are answered, if waiting for that is pointless, or after one election timeout.
    /// </summary>
    public bool IsReadyToStop => _shutdown.IsReady;

    /// <summary>The latest time for the next call of <see cref="Handle"/>, even without inputs.</summary>
    public MonoTime NextDeadline
    {
        get
        {
            if (_self.IsFailed || !_self.HasConsensus)
            {
                return _callers.Pending.Count > 0 && !_self.IsFailed ? _checkRequestsAt : MonoTime.Never;
            }

            MonoTime next = MonoTime.Min(MonoTime.Min(_self.Raft.NextDeadline, _discovery.NextDeadline), _log.NextDeadline);
            next = MonoTime.Min(next, _shutdown.NextDeadline);
            next = MonoTime.Min(next, MonoTime.Min(_snapshots.NextDeadline, _leadership.NextDeadline));
            return _callers.Pending.Count > 0 ? MonoTime.Min(next, _checkRequestsAt) : next;
        }
    }

    /// <summary>
    /// Handles all inputs, then does what is due, then carries out the effects. All writes go into one group commit.
    /// Throws <see cref="InvariantException"/> if the state can no longer be trusted; the server must then be stopped.
    /// </summary>
    /// <param name="inputs">The inputs in order; may be empty.</param>
    /// <param name="now">The time; never earlier than in the previous call.</param>
    public void Handle(ReadOnlySpan<ServerInput> inputs, MonoTime now)
    {
        foreach (ref readonly ServerInput input in inputs)
        {
            if (_self.IsFailed)
            {
                return;
            }

            Take(input, now);
        }

        if (_self.IsFailed)
        {
            return;
        }

        // Inputs come before timers: after a pause, unread heartbeats must not lose against the election timer.
        if (_self.HasConsensus)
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
            _log.RetrySpaceIfDue(now);
        }

        if (_callers.Pending.Count > 0 && now >= _checkRequestsAt)
        {
            CheckRequests(now);
        }

        CarryOut(now);
        if (_shutdown.Advance(now))
        {
            _log.MarkIfIdle();
        }
    }

    /// <summary>
    /// Corrects the wall clock. The times that autopilot has recorded are corrected, too, so that no span of time changes.
    /// </summary>
    /// <param name="origin">The corrected wall clock at <see cref="MonoTime"/> 0.</param>
    public void SetWallClock(WallTime origin)
    {
        _leadership.Autopilot.CorrectWallClock(_self.SetWallClock(origin));
    }

    /// <inheritdoc cref="LeaderAutopilot.StateAt"/>
    internal AutopilotState? AutopilotStateAt(MonoTime now) => _leadership.Autopilot.StateAt(now);

    private void Take(in ServerInput input, MonoTime now)
    {
        switch (input.Kind)
        {
            case ServerInputKind.Received:
                Receive(input.Envelope, now);
                break;
            case ServerInputKind.DiskCompleted:
                TakeCompletion(input.Completion, now);
                break;
            case ServerInputKind.Applied:
                _applier.HandleApplied(new LogIndex(input.Number), (IReadOnlyList<ApplyResult>)input.Body!, now);
                break;
            case ServerInputKind.Requested:
                TakeRequest(input.Number, (ServerRequest)input.Body!, now);
                break;
            case ServerInputKind.Queried:
                TakeQueried(input.Number, (QueryResult)input.Body!);
                break;
            case ServerInputKind.SnapshotStep:
                _snapshots.HandleStep(input.Number, (SnapshotOpResult)input.Body!, now);
                StartIfRecovered(now);
                break;
            case ServerInputKind.StopRequested:
                _shutdown.Begin(now);
                break;
            case ServerInputKind.Refused:
                _members.NoteRefusedConnection(new ServerAddress((string)input.Body!), now);
                break;
            case ServerInputKind.None:
                break;
            default:
                throw new InvariantException($"unknown input {input.Kind}");
        }
    }

    private void HandleLogEvents(MonoTime now)
    {
        while (_log.TryReachMilestone(now, out RecoveredState? formed))
        {
            if (formed is null)
            {
                _snapshots.Open();
            }
            else
            {
                FinishForming(formed, now);
            }
        }
    }

    // The log and the snapshots share the disk. The ticket shows which of them started the operation.
    private void TakeCompletion(in DiskCompletion completion, MonoTime now)
    {
        if ((completion.Ticket & SnapshotStore.TicketBit) != 0)
        {
            _snapshots.Complete(completion, now);
            StartIfRecovered(now);
        }
        else
        {
            _log.Complete(completion);
            HandleLogEvents(now);
        }
    }
}
