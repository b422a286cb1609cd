using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.States;

namespace RaftSim.Simulation;

/// <summary>
/// Creates the simulator's own checkers for one world, in the order in which they see each step. CONTRIBUTING.md has the steps
/// for a new one.
/// </summary>
internal sealed class BuiltInCheckers(World world)
{
    /// <summary>The checkers that only the built-in engine has, in any form.</summary>
    public const string WithoutCounterpart = "refinement, elections-begin, votes-owed and commits-owed";

    private readonly LastObservedIndex _lastObserved = new();

    /// <summary>Why this world lacks those checkers; <see langword="null"/> if it has them.</summary>
    public string? EngineObstacle => IsBuiltIn ? null : "they prescribe the steps of the built-in engine";

    private bool IsBuiltIn => world.Options.Engine.IsBuiltIn;

    private CommitHistory History => world.Commits;

    private Linearizability Commands => field ??= new(History, _lastObserved) { KnowsResults = !world.HasUserMachine };

    private IdempotencyKeys Keys => field ??= new(world.Restores);

    private Contacts Contacts => field ??=
        new(number => ViewOf(world.At(number)), number => world.At(number).Node?.AutopilotStateAt(ClockOf(number)))
        {
            PruneDelays = () => world.Servers.Select(static server => ReferenceRules.PruneDelayOf(server.Options.Meta)),
            IsCloneAt = world.IsCloneAt,
            EffectiveAddress = (leader, configured) => world.At(leader).Node!.EffectiveAddressOf(configured),
        };

    /// <summary>Returns the checkers of commits and elections, and those that cost next to nothing.</summary>
    public IChecker[] Basic() =>
    [
        new CommitsNeverChange(History), new ElectionSafety(), new SameBuiltInState(world), new KnownCommands(world),
        new NoExceptions(), new SkipConsistency(), new ConcurrentQueries(), new SessionExpiry(world.Options.DriftPpmMax),
        .. world.HasUserMachine ? [NewReplicaComparison()] : Array.Empty<IChecker>(),
    ];

    /// <summary>Returns the checkers of what a state machine and its clients can observe.</summary>
    public IChecker[] OfStateMachines() => [.. Basic(), .. StateMachineCheckers()];

    /// <summary>Returns all checkers.</summary>
    public IChecker[] All()
    {
        ServerRegistry registry = new(server => ServerMetadata.Of(world.Servers[server]));
        SettingsHistory settings = new(History, _lastObserved) { Codec = world.Configurations, ShowsUnlogged = !IsBuiltIn };
        return
        [
            registry, new SingleVotePerTerm(world.IsClone), .. Basic(), .. LogCheckers(), .. StateMachineCheckers(), settings,
            .. AutopilotCheckers(settings, registry), .. StepCheckers(), .. LivenessCheckers(), .. ReplyCheckers(settings),
        ];
    }

    /// <summary>Returns the listener for rare states, which checks nothing. Only our own campaigns report them.</summary>
    public StateCoverage NewStateCoverage() => new(world.ServerCount, () => world.Now, number => ViewOf(world.At(number)));

    private IChecker[] LogCheckers() =>
    [
        new LogMatching(), new LeaderCompleteness(History), new LeaderAppendOnly(), .. IfBuiltIn(new CommittedOnQuorum()),
        new ConfigurationSafety(world.Configurations.Decode) { UsesLatest = IsBuiltIn },
        new RemovedStayOut(world), new MembersRemembered(world, History),
    ];

    private IChecker[] StateMachineCheckers() =>
    [
        new StateMachineSafety(History), new ExactlyOnce(), new CommandOrder(world.Restores, () => world.Now, AreClocksInBounds),
        new Durability(History), Commands, Keys, new Watches(world.Restores.ToLogIndex), new Checksums(world),
        new StatesOnDisk(world.Restores),
        .. world.Options.LeaderJob is null ? Array.Empty<IChecker>() : [new LeaderJobs(History)],
    ];

    private IChecker[] AutopilotCheckers(SettingsHistory settings, ServerRegistry registry)
    {
        AutopilotModel model = new(settings, Contacts, registry);
        AutopilotLiveness liveness = new(model, Contacts, ReconcileIntervalOf)
        {
            HasHiddenChange = server =>
                world.Options.Engine.LatestConfiguration(world.At(server)).Index > world.Status(server).Commit,
        };
        HealthAccuracy health = new(settings, Contacts)
        {
            IsClone = world.IsClone,
            OnValidated = current => liveness.Check(current, model.Describe(current)),
        };
        return
        [
            model, health, new AutopilotSafety(model, settings, Contacts, health, registry),
            new QuorumPreservation(model, Contacts, registry), new TolerancePreservation(model), new VoterReplacement(model),
            new RecordedVoterTarget(model), new AutopilotStepOrder(model), liveness, Contacts,
        ];
    }

    private IChecker[] StepCheckers() =>
    [
        .. IfBuiltIn(
            new PromisesKept(), new ElectedByMajority(), new Refinement { IsClone = world.IsCloneAt },
            new LeasePromises(ClockOf, LeasePromiseOf)),
        .. world.Options.Engine.NewCheckers(world),
    ];

    private IChecker[] LivenessCheckers() =>
    [
        .. IfBuiltIn(new ElectionsBegin(ClockOf, TimeoutOf) { AddressOf = world.AddressOf }),
        new CallersAnswered(ClockOf, TimeoutOf, IsApplying),
        .. IfBuiltIn(
            new VoteLiveness(ClockOf, TimeoutOf, number => world.At(number).Options.ReadLease), new CommitLiveness(ClockOf)),
        new ResponseLiveness(ClockOf, TimeoutOf, CouldReply, IsRequestOverdue) { OwesAppends = IsBuiltIn },
        .. IfBuiltIn(new StepDownChecker(ClockOf, TimeoutOf)),
        new Reconnections(world),
    ];

    private IChecker[] ReplyCheckers(SettingsHistory settings)
    {
        AclRecordChecker records = new(world, History);
        ReplyValidity replies = new(world, History, settings, Keys);
        SnapshotSaveChecker saves = new(world, History, settings, records, Commands);
        return
        [
            new ReadsSeeCommits(History), new OperatorReplyChecker(History, _lastObserved), .. IfBuiltIn(new ReadQuorum(world)),
            replies, .. replies.ReplyCheckers,
            records, new TokenAuthChecker(History, records), saves, new RestoreReplyChecker(world, History, saves),
        ];
    }

    private IChecker[] IfBuiltIn(params IChecker[] checkers) => IsBuiltIn ? checkers : [];

    private ReplicaComparison NewReplicaComparison() => new(world, world.Commands, world.StateDirectories.Scratch);

    private bool AreClocksInBounds() =>
        Array.TrueForAll(world.Servers, server => server.Options.ClockDriftPpmMax >= world.Options.DriftPpmMax);

    /// <summary>Returns the reconcile interval of a server's autopilot; null while it must not act.</summary>
    private Duration? ReconcileIntervalOf(int server) =>
        world.At(server)
            is { Node: { IsStarted: true, Autopilot.IsPassive: false }, Options: { ReconciliationEnabled: true } options }
            ? options.AutopilotReconcileInterval
            : null;

    private Duration TimeoutOf(int server) => world.At(server).Options.ElectionTimeout;

    // Returns whether the disk is idle, the server has handled its completions, and no link refuses its messages. A server
    // retries a disk that was full only after a delay.
    private bool CouldReply(int server) =>
        world.Servers[server] is { GrayFailures: 0, InboxCount: 0, Disk: { InFlight: 0, IsFull: false } } target
        && target.DisturbedAt + (target.Options.ElectionTimeout * 5).Nanos < world.Now.Nanos;

    // Returns whether a client request is overdue. Requests that wait for the state machine may take longer, and the last two
    // steps of a restore wait for the leader's state machine. A paused or slow server has not handled its requests yet.
    private bool IsRequestOverdue(int server)
    {
        SimServer target = world.Servers[server];
        long bound = (target.Options.RequestTimeout * 2).Nanos;
        if (target.PendingRequests.Count == 0 || target.PendingRequests[0].AskedAt.Nanos + bound >= world.Now.Nanos)
        {
            return false;
        }

        SimRequest? first = target.PendingRequests.Find(static request =>
            request.Request is not RestoreSnapshotRequest { Step.Verb: RestoreVerb.Verify or RestoreVerb.Commit });
        return first is not null && first.AskedAt.Nanos + bound < world.Now.Nanos
            && target.DisturbedAt + bound < world.Now.Nanos && target.Impairments == 0 && !IsApplying(server);
    }

    private LiveServerState ViewOf(SimServer server)
    {
        MonoTime now = server.TimeAt(world.Now.Nanos);
        WallTime wall = server.WallClockOrigin + new Duration(now.Nanos);
        return new LiveServerState(now, wall, server.Incarnation, server.Options.FailureTimeout, server.Node?.AutopilotState)
        {
            RequestTimeout = server.Options.RequestTimeout,
            StateInterval = server.Options.AutopilotStateInterval,
            Listening = server.Node?.Listening,
        };
    }

    private MonoTime ClockOf(int server) => world.At(server).TimeAt(world.Now.Nanos);

    private bool IsApplying(int server) =>
        world.At(server).Node?.Consensus?.Status is { } status && status.Applied < status.Commit;

    private Duration? LeasePromiseOf(int server) =>
        world.At(server).Options is { ReadLease: true } options ? options.ElectionTimeout : null;
}
