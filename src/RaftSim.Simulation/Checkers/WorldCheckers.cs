using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.States;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation;

/// <summary>The checkers of a world. A new checker only needs to be added to one of the lists here.</summary>
internal sealed class WorldCheckers(SimWorld world)
{
    private readonly LastObservedIndex _shown = new();
    private readonly List<IChecker> _all = [];
    private Listeners _listeners = null!;
    private Listeners _listenersOfCopies = null!;

    /// <summary>All checkers, in the order in which they see each step.</summary>
    public IReadOnlyList<IChecker> All => _all;

    public CommitHistory History { get; } = new();

    public ElectionSafety Elections { get; } = new();

    public TimeKeeper Times { get; private set; } = null!;

    public StateWatch States { get; private set; } = null!;

    public Contacts Contacts { get; private set; } = null!;

    /// <summary>Tracks the times and indexes that state machines see.</summary>
    public CommandOrder Order { get; private set; } = null!;

    // The world also calls the following checkers outside the IChecker interface. They are null if the profile lacks them.
    public Watches? Watches { get; private set; }

    public Checksums? Checksums { get; private set; }

    public StatesOnDisk? StatesOnDisk { get; private set; }

    public SavedStates? Saves { get; private set; }

    public TrueAnswers? Replies { get; private set; }

    public HealthTruth? Health { get; private set; }

    public Reconnections? Reconnections { get; private set; }

    /// <summary>Tracks which commands the servers have skipped.</summary>
    public SameSkips Skips { get; } = new();

    /// <summary>
    /// Compares the results of state machines; <see langword="null"/> if the expected results can be calculated.
    /// </summary>
    public SameAnswers? Answers { get; private set; }

    /// <summary>The jobs of all servers; <see langword="null"/> without <see cref="SimOptions.LeaderJob"/>.</summary>
    public SimJobs? Jobs { get; private set; }

    /// <summary>Creates the checkers of the world's profile, before any server starts.</summary>
    public void Create()
    {
        (Times, Contacts) = (new TimeKeeper(world), NewContacts());
        States = new StateWatch(world.ServerCount, () => world.Now, Contacts.Look);
        Order = new CommandOrder(
            () => world.Now,
            () => Array.TrueForAll(world.Servers, one => one.Options.ClockDriftPpmMax >= world.Options.DriftPpmMax));
        Answers = world.HasUserMachine ? new SameAnswers(world) : null;
        _all.AddRange(world.Has(Profile.Checked) ? [new ServerRegistry(world.Membership.WhatIs), new OneVote(world.IsCopy)] : []);
        _all.AddRange(world.Has(Profile.Story) ? [History, Elections, Times] : []);
        _all.AddRange(world.Has(Profile.Checked) ? OfLogs() : []);
        _all.AddRange(world.Has(Profile.Service) ? OfStateMachines() : []);
        if (world.Has(Profile.Checked))
        {
            SettingsHistory settings = new(History, _shown) { Codec = world.Configurations };
            _all.AddRange([settings, .. OfAutopilot(settings), .. OfSteps(), .. OfProgress(), .. OfReplies(settings)]);
        }

        _all.AddRange(
            world.Has(Profile.Service) ? [.. world.Options.Checkers.Select(own => new UserCheckerGuard(own)), States] : []);
        _all.AddRange(world.Options.CheckersOf(world));
        (_listeners, _listenersOfCopies) = (new(_all), new([.. _all.Where(SeesCopies)]));
    }

    /// <summary>Returns the checker of a type; <see langword="null"/> if this world has none.</summary>
    /// <typeparam name="TChecker">The type.</typeparam>
    public TChecker? Find<TChecker>() => _all.OfType<TChecker>().FirstOrDefault();

    public Listeners ListenersTo(SimServer server) => world.IsCopy(server.Number) ? _listenersOfCopies : _listeners;

    private IChecker[] OfLogs() =>
    [
        new LogMatching(), new LeaderCompleteness(History), new LeaderAppendOnly(), new CommittedOnQuorum(),
        new ConfigurationSafety(world.Configurations.Decode),
    ];

    private IChecker[] OfStateMachines() =>
    [
        new StateMachineSafety(History), new ExactlyOnce(), Order, new Checkers.Durability(History),
        new Linearizability(History, _shown) { KnowsAnswers = !world.HasUserMachine },
        Watches = new(Order.InLog), Checksums = new(world), StatesOnDisk = new(world), new FinalChecksums(world), .. StartJobs(),
    ];

    private IChecker[] OfAutopilot(SettingsHistory settings)
    {
        ServerRegistry registry = Find<ServerRegistry>()!;
        AutopilotModel model = new(settings, Contacts, registry);
        ChangesDue due = new(model, Contacts, AutopilotRoundOf);
        Health = new(settings, Contacts) { Shown = shown => due.Judge(shown, model.Describe(shown)) };
        return
        [
            model, Health, new AutopilotSafety(model, settings, Contacts, Health, registry),
            new QuorumKept(model, Contacts, registry), new ToleranceKept(model), new VotersReplaced(model),
            new VotersRecorded(model), new StepsInOrder(model), due,
        ];
    }

    private IChecker[] OfSteps() =>
    [
        new PromisesKept(), new ElectedByMajority(), new Refinement { IsCopy = world.Copies.IsCopyAt },
        new LeasePromises(ClockOf, PromiseOf), new DamageCheck(world),
        .. world.Options.OldRelease is { } old ? [new OldReleases(world, old.Level)] : Array.Empty<IChecker>(),
    ];

    private IChecker[] OfProgress() =>
    [
        new ElectionsBegin(ClockOf, TimeoutOf) { AddressOf = world.AddressOf },
        new CallersAnswered(ClockOf, TimeoutOf, IsApplying),
        new VotesOwed(ClockOf, TimeoutOf, number => world.At(number).Options.ReadLease), new CommitsOwed(ClockOf),
        new RepliesOwed(ClockOf, TimeoutOf, CouldAnswer, IsCallerForgotten), new LeadersResign(ClockOf, TimeoutOf),
        Reconnections = new(world),
    ];

    private IChecker[] OfReplies(SettingsHistory settings)
    {
        RecordHistory records = new(world, History);
        Linearizability commands = Find<Linearizability>()!;
        return
        [
            new ReadsSeeCommits(History), new OperatorAnswers(History, _shown), new ReadsConfirmed(world),
            Replies = new(world, History, settings), .. Replies.Judges, new CalmAnswers(world),
            records, new TokenChecks(History, records), Saves = new(world, History, settings, records, commands),
            new RestoreAnswers(world, History, Saves),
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

    // Returns whether a checker observes copies, too. Checkers that find servers by id or disk do not. So a copy's messages
    // never count toward a majority for them, and a leader that counts a copy is detected.
    private static bool SeesCopies(IChecker checker) =>
        checker is not (ServerRegistry or CommittedOnQuorum or ElectedByMajority or ElectionsBegin or StateWatch or TimeKeeper
            or VotesOwed or CommitsOwed or RepliesOwed or Checkers.Reconnections);

    /// <summary>Returns the time between the rounds of a server's autopilot; null while it must not act.</summary>
    private Duration? AutopilotRoundOf(int server) =>
        world.At(server) is { Node.Autopilot.IsPassive: false, Options: { ReconciliationEnabled: true } options }
            ? options.AutopilotReconcileInterval
            : null;

    private Duration TimeoutOf(int server) => world.At(server).Options.ElectionTimeout;

    // Returns whether the disk is idle, the server has handled its completions, and no link refuses its messages. A server
    // retries a disk that was full only after a delay.
    private bool CouldAnswer(int server) =>
        world.Servers[server] is { HiddenImpairments: 0, InboxCount: 0, Disk: { InFlight: 0, IsFull: false } } asked
        && asked.DisturbedAt + (asked.Options.ElectionTimeout * 5).Nanos < world.Timeline.Now;

    // Returns whether a client request is overdue. Requests that wait for the state machine may take longer, and the last two
    // steps of a restore wait for the leader's state machine. A paused or slow server has not handled its requests yet.
    private bool IsCallerForgotten(int server)
    {
        SimServer asked = world.Servers[server];
        long bound = (asked.Options.RequestTimeout * 2).Nanos;
        if (asked.Open.Count == 0 || asked.Open[0].AskedAt.Nanos + bound >= world.Timeline.Now)
        {
            return false;
        }

        SimRequest? first = asked.Open.Find(static request =>
            request.Request is not RestoreSnapshotRequest { Step.Verb: RestoreVerb.Verify or RestoreVerb.Commit });
        return first is not null && first.AskedAt.Nanos + bound < world.Timeline.Now
            && asked.DisturbedAt + bound < world.Timeline.Now && asked.Impairments == 0 && !IsApplying(server);
    }

    private Contacts NewContacts() =>
        new(number => Sight(world.At(number)), number => world.At(number).Node?.AutopilotStateAt(ClockOf(number)))
        {
            HasMoved = configured => world.Servers.Any(server =>
                server.DiskId == configured.Disk && !world.IsCopy(server.Number) && server.Options.Address != configured.Address),
        };

    private ServerSight Sight(SimServer server)
    {
        MonoTime now = server.TimeAt(world.Timeline.Now);
        WallTime wall = server.WallClockOrigin + new Duration(now.Nanos);
        return new ServerSight(now, wall, server.Incarnation, server.Options.FailureTimeout, server.Node?.AutopilotState)
        {
            RequestTimeout = server.Options.RequestTimeout,
            StateInterval = server.Options.AutopilotStateInterval,
        };
    }

    private MonoTime ClockOf(int server) => world.At(server).TimeAt(world.Timeline.Now);

    private bool IsApplying(int server) => world.At(server).Node?.Raft?.Status is { } status && status.Applied < status.Commit;

    private Duration? PromiseOf(int server) =>
        world.At(server).Options is { ReadLease: true } options ? options.ElectionTimeout : null;
}
