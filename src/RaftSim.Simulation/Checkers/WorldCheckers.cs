using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.States;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation;

/// <summary>The checkers of a world. A new checker only needs to be added to one of the lists here.</summary>
internal sealed class WorldCheckers(SimWorld world)
{
    private readonly LastObservedIndex _lastObserved = new();
    private readonly List<IChecker> _all = [];
    private Listeners _listeners = null!;
    private Listeners _cloneListeners = null!;

    /// <summary>All checkers, in the order in which they see each step.</summary>
    public IReadOnlyList<IChecker> All => _all;

    public CommitHistory History { get; } = new();

    public ElectionSafety Elections { get; } = new();

    public RunTimesRecorder Times { get; private set; } = null!;

    public StateCoverage States { get; private set; } = null!;

    public Contacts Contacts { get; private set; } = null!;

    /// <summary>Tracks the times and indexes that state machines see.</summary>
    public CommandOrder Order { get; private set; } = null!;

    /// <summary>Tracks the indexes that clients get after recoveries on copies of this world.</summary>
    public RecoveredIndexes Recoveries => field ??= new(() => History.Last + Order.IndexOffset);

    // The world also calls the following checkers outside the IChecker interface. They are null if the profile lacks them.
    public Watches? Watches { get; private set; }

    public IdempotencyKeys? Keys { get; private set; }

    public Checksums? Checksums { get; private set; }

    public StatesOnDisk? StatesOnDisk { get; private set; }

    public SnapshotSaveChecker? Saves { get; private set; }

    public ReplyValidity? Replies { get; private set; }

    public HealthAccuracy? Health { get; private set; }

    public Reconnections? Reconnections { get; private set; }

    /// <summary>Tracks which commands the servers have skipped.</summary>
    public SkipConsistency Skips { get; } = new();

    /// <summary>
    /// Compares the results of state machines; <see langword="null"/> if the expected results can be calculated.
    /// </summary>
    public ResultDeterminism? Results { get; private set; }

    /// <summary>The jobs of all servers; <see langword="null"/> without <see cref="SimOptions.LeaderJob"/>.</summary>
    public SimJobs? Jobs { get; private set; }

    /// <summary>Creates the checkers of the world's profile, before any server starts.</summary>
    public void Create()
    {
        Times = new RunTimesRecorder(world);
        Contacts = NewContacts();
        States = new StateCoverage(world.ServerCount, () => world.Now, Contacts.ViewOf);
        Order = new CommandOrder(
            () => world.Now,
            () => Array.TrueForAll(world.Servers, one => one.Options.ClockDriftPpmMax >= world.Options.DriftPpmMax));
        if (world.HasUserMachine)
        {
            Results = new(
                ReplicaFactory.Of(world.Options.StateMachine, world.Options.UpgradedStateMachine, world.StateDirectories.Scratch),
                () => world.Commands.AreUserSupplied);
        }

        AddFor(Profile.Checked, () => [new ServerRegistry(world.Membership.GroundTruthOf), new SingleVotePerTerm(world.IsClone)]);
        AddFor(Profile.RecordOnly, () => [History, Elections, Times]);
        AddFor(Profile.Checked, LogCheckers);
        AddFor(Profile.Service, StateMachineCheckers);
        if (world.Has(Profile.Checked))
        {
            SettingsHistory settings = new(History, _lastObserved) { Codec = world.Configurations };
            _all.AddRange(
                [settings, .. AutopilotCheckers(settings), .. StepCheckers(), .. LivenessCheckers(), .. ReplyCheckers(settings)]);
        }

        AddFor(Profile.Service, () => [.. world.Options.Checkers.Select(custom => new UserCheckerGuard(custom)), States]);
        _all.AddRange(world.Options.CheckersOf(world));
        _listeners = new(_all);
        _cloneListeners = new([.. _all.Where(ObservesClones)]);
    }

    /// <summary>Returns the checker of a type; <see langword="null"/> if this world has none.</summary>
    /// <typeparam name="TChecker">The type.</typeparam>
    public TChecker? Find<TChecker>() => _all.OfType<TChecker>().FirstOrDefault();

    public Listeners ListenersTo(SimServer server) => world.IsClone(server.Number) ? _cloneListeners : _listeners;

    private void AddFor(Profile profile, Func<IChecker[]> create)
    {
        if (world.Has(profile))
        {
            _all.AddRange(create());
        }
    }

    private IChecker[] LogCheckers() =>
    [
        new LogMatching(), new LeaderCompleteness(History), new LeaderAppendOnly(), new CommittedOnQuorum(),
        new ConfigurationSafety(world.Configurations.Decode), new RemovedStayOut(world), new MembersRemembered(world, History),
    ];

    private IChecker[] StateMachineCheckers()
    {
        Watches = new(Order.ToLogIndex);
        Keys = new(Order);
        Checksums = new(world);
        StatesOnDisk = new(world);
        return
        [
            new StateMachineSafety(History), new ExactlyOnce(), Order, new Checkers.Durability(History),
            new Linearizability(History, _lastObserved) { KnowsResults = !world.HasUserMachine },
            Keys, Watches, Checksums, StatesOnDisk, new FinalChecksumCheck(world), .. StartJobs(),
        ];
    }

    private IChecker[] AutopilotCheckers(SettingsHistory settings)
    {
        ServerRegistry registry = Find<ServerRegistry>()!;
        AutopilotModel model = new(settings, Contacts, registry);
        AutopilotLiveness liveness = new(model, Contacts, ReconcileIntervalOf);
        Health = new(settings, Contacts) { OnValidated = current => liveness.Check(current, model.Describe(current)) };
        return
        [
            model, Health, new AutopilotSafety(model, settings, Contacts, Health, registry),
            new QuorumPreservation(model, Contacts, registry), new TolerancePreservation(model), new VoterReplacement(model),
            new RecordedVoterTarget(model), new AutopilotStepOrder(model), liveness,
        ];
    }

    private IChecker[] StepCheckers() =>
    [
        new PromisesKept(), new ElectedByMajority(), new Refinement { IsClone = world.Clones.IsCloneAt },
        new LeasePromises(ClockOf, LeasePromiseOf), new CorruptionCheck(world),
    ];

    private IChecker[] LivenessCheckers()
    {
        Reconnections = new(world);
        return
        [
            new ElectionsBegin(ClockOf, TimeoutOf) { AddressOf = world.AddressOf },
            new CallersAnswered(ClockOf, TimeoutOf, IsApplying),
            new VoteLiveness(ClockOf, TimeoutOf, number => world.At(number).Options.ReadLease), new CommitLiveness(ClockOf),
            new ResponseLiveness(ClockOf, TimeoutOf, CouldReply, IsRequestOverdue), new StepDownChecker(ClockOf, TimeoutOf),
            Reconnections,
        ];
    }

    private IChecker[] ReplyCheckers(SettingsHistory settings)
    {
        AclRecordChecker records = new(world, History);
        Linearizability commands = Find<Linearizability>()!;
        Replies = new(world, History, settings);
        Saves = new(world, History, settings, records, commands);
        return
        [
            new ReadsSeeCommits(History), new OperatorReplyChecker(History, _lastObserved), new ReadQuorum(world),
            Replies, .. Replies.ReplyCheckers, new FaultFreeRequestCheck(world),
            records, new TokenAuthChecker(History, records), Saves, new RestoreReplyChecker(world, History, Saves),
        ];
    }

    // Returns the checkers that the jobs need.
    private IChecker[] StartJobs()
    {
        if (world.Options.LeaderJob is not { } command)
        {
            return [];
        }

        LeaderJobs checker = new(History);
        Jobs = new SimJobs(world, command, checker);
        return [checker];
    }

    // Returns whether a checker observes clones, too. Checkers that find servers by id or disk do not. So a clone's messages
    // never count toward a majority for them, and a leader that counts a clone is detected.
    private static bool ObservesClones(IChecker checker) =>
        checker is not (ServerRegistry or CommittedOnQuorum or ElectedByMajority or ElectionsBegin or StateCoverage
            or RunTimesRecorder
            or VoteLiveness or CommitLiveness or ResponseLiveness or Checkers.Reconnections);

    /// <summary>Returns the reconcile interval of a server's autopilot; null while it must not act.</summary>
    private Duration? ReconcileIntervalOf(int server) =>
        world.At(server) is { Node.Autopilot.IsPassive: false, Options: { ReconciliationEnabled: true } options }
            ? options.AutopilotReconcileInterval
            : null;

    private Duration TimeoutOf(int server) => world.At(server).Options.ElectionTimeout;

    // Returns whether the disk is idle, the server has handled its completions, and no link refuses its messages. A server
    // retries a disk that was full only after a delay.
    private bool CouldReply(int server) =>
        world.Servers[server] is { GrayFailures: 0, InboxCount: 0, Disk: { InFlight: 0, IsFull: false } } target
        && target.DisturbedAt + (target.Options.ElectionTimeout * 5).Nanos < world.Timeline.Now;

    // Returns whether a client request is overdue. Requests that wait for the state machine may take longer, and the last two
    // steps of a restore wait for the leader's state machine. A paused or slow server has not handled its requests yet.
    private bool IsRequestOverdue(int server)
    {
        SimServer target = world.Servers[server];
        long bound = (target.Options.RequestTimeout * 2).Nanos;
        if (target.PendingRequests.Count == 0 || target.PendingRequests[0].AskedAt.Nanos + bound >= world.Timeline.Now)
        {
            return false;
        }

        SimRequest? first = target.PendingRequests.Find(static request =>
            request.Request is not RestoreSnapshotRequest { Step.Verb: RestoreVerb.Verify or RestoreVerb.Commit });
        return first is not null && first.AskedAt.Nanos + bound < world.Timeline.Now
            && target.DisturbedAt + bound < world.Timeline.Now && target.Impairments == 0 && !IsApplying(server);
    }

    private Contacts NewContacts() =>
        new(number => ViewOf(world.At(number)), number => world.At(number).Node?.AutopilotStateAt(ClockOf(number)))
        {
            PruneDelays = () => world.Servers.Select(static server => ReferenceRules.PruneDelayOf(server.Options.Meta)),
            EffectiveAddress = (leader, configured) => world.At(leader).Node!.EffectiveAddressOf(configured),
        };

    private LiveServerState ViewOf(SimServer server)
    {
        MonoTime now = server.TimeAt(world.Timeline.Now);
        WallTime wall = server.WallClockOrigin + new Duration(now.Nanos);
        return new LiveServerState(now, wall, server.Incarnation, server.Options.FailureTimeout, server.Node?.AutopilotState)
        {
            RequestTimeout = server.Options.RequestTimeout,
            StateInterval = server.Options.AutopilotStateInterval,
            Listening = server.Node?.Listening,
        };
    }

    private MonoTime ClockOf(int server) => world.At(server).TimeAt(world.Timeline.Now);

    private bool IsApplying(int server) => world.At(server).Node?.Raft?.Status is { } status && status.Applied < status.Commit;

    private Duration? LeasePromiseOf(int server) =>
        world.At(server).Options is { ReadLease: true } options ? options.ElectionTimeout : null;
}
