using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Faults;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.States;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation;

/// <summary>The phases of a simulation run for one seed; see <see cref="Run"/> for their order.</summary>
internal sealed class SeedRun
{
    public const string LostDisks = "more disks were lost than the cluster can tolerate";

    private const int QuietPeriodPerMille = 800;

    private static readonly Duration _catchUpMax = Duration.Seconds(5);

    private readonly SimWorld _facade;
    private readonly World _world;
    private Liveness? _liveness;
    private LivenessUnderFaults? _duringFaults;

    // The same checker, until the faults end.
    private LivenessUnderFaults? _underFaults;
    private bool _isRecoverable = true;
    private FaultKind[] _missingFaults = [];

    /// <summary>Prepares the run of a world that has not started.</summary>
    public SeedRun(SimWorld facade)
    {
        _facade = facade;
        _world = facade.Parts;
        Checkers = new(_world.Listeners);
        Times = new(_world, this);
        Driver = new(_world, this, facade);
        Story = new(_world, this);
        Checkers.Add(Times);
        _world.Listeners.EventDue += Driver.HandleDue;
        _world.Listeners.RequestSent += sent => Story.Workload?.RecordRequest(sent);
        _world.Listeners.DiskWiped += Story.RecordLostDisk;
    }

    public WorldCheckers Checkers { get; }

    public RunTimesRecorder Times { get; }

    public SkippedChecks Skipped { get; } = new();

    public FaultPlan Plan { get; set; } = FaultPlan.None;

    public Workload Workload => _world.Workload;

    public IReadOnlyList<Requirement> Requirements { get; set; } = [];

    public Duration Length { get; private set; } = Duration.Seconds(60);

    /// <inheritdoc cref="SimWorld.WithPlanned"/>
    public Duration? PlannedLength { get; set; }

    /// <summary>How the world was drawn; <see langword="null"/> if it was constructed directly.</summary>
    public SwarmOrigin? Origin { get; set; }

    /// <summary>The adapter through which a scenario drives this world; null if there is no scenario.</summary>
    public WorldBackend? Backend { get; private set; }

    /// <summary>Injects the faults; <see langword="null"/> before the run.</summary>
    public FaultInjector? Injector { get; private set; }

    /// <summary>Generates the client workload, once a story or the run has started it.</summary>
    public WorkloadDriver Driver { get; }

    public StoryChecks Story { get; }

    /// <summary>The kinds of faults that can be injected in this world.</summary>
    public IReadOnlyList<FaultKind> RequestedKinds => _world.Membership.IsHeterogeneous || !Plan.IsSwarm
        ? Plan.KindsOf(_world.Seed)
        : [.. Plan.KindsOf(_world.Seed).Where(kind => !FaultPlan.IsPolicyFault(kind))];

    /// <summary>Returns all passive checkers, and the checks with which a run may end.</summary>
    public IChecker[] AllCheckers()
    {
        BuiltInCheckers checkers = new(_world);
        Skipped.CanCheck(BuiltInCheckers.WithoutCounterpart, checkers.EngineObstacle);
        return
        [
            .. checkers.All(),
            new FinalChecksumCheck(_world), new CorruptionCheck(_world), new FaultFreeRequestCheck(_world, Skipped),
        ];
    }

    /// <summary>Returns the check that the cluster recovers once its faults have ended.</summary>
    public Liveness NewLiveness() => new(_world, Skipped, Checkers.Find<AutopilotModel>());

    /// <summary>Adds what the run and its checkers know to the world's result.</summary>
    public SimulationResult Complete(SimulationResult result)
    {
        WorldDescription description = new(_world, this);
        return result with
        {
            Elections = Checkers.Find<ElectionSafety>()?.TermsLed ?? 0,
            Times = Times.Current(),
            IsRecoverable = _isRecoverable,
            Unchecked = Skipped.All,
            MissingFaults = _missingFaults,
            Asked = RequestedKinds,
            Traits = description.DescribeTraits(),
            Reached = Checkers.Find<StateCoverage>()?.Reached ?? default,
            Judged = Coverage(),
            ReplayCommand = description.ReplayCommand,
        };
    }

    /// <inheritdoc cref="SimWorld.WithWorkload"/>
    public void SetWorkload(Workload workload)
    {
        ArgumentNullException.ThrowIfNull(workload);
        workload.Validate();
        _world.Workload = workload;
        if (Driver is { IsRunning: true, IsForStory: true })
        {
            Driver.Begin(isForStory: true);
        }
    }

    /// <inheritdoc cref="SimWorld.Run"/>
    public SimulationResult Run(Duration duration)
    {
        Rule.RequireLength(duration, nameof(duration));
        if (Injector is not null)
        {
            throw new InvalidOperationException("Run can be called only once on a world");
        }

        try
        {
            Begin(duration);
            RunWithFaults();
            Settle();
            _world.Calls.RefusesServices = true;
            _isRecoverable = Injector!.IsRecoverable();
            bool recovers = Skipped.CanCheck("recovery", _isRecoverable ? null : LostDisks) && !_world.HasDivergence;
            if (recovers)
            {
                RequireRecovery();
            }

            CompareResults();

            // The remaining checks stop servers, which must not count as a requested fault.
            _missingFaults = FindMissingFaults();
            string? obstacle = _world.Delays.AdmissionObstacle ?? _world.Delays.HealthReportObstacle;
            if (recovers && _world.Options.EndsWithFaultFreeChecks && !_world.HasUserMachine
                && Skipped.CanCheck("stops and services without faults", obstacle))
            {
                RunFaultFreeChecks();
            }

            if (_missingFaults.Length > 0)
            {
                _world.Fail(MissingFaults.Name, MissingFaults.Describe(_missingFaults, _facade));
            }
        }
        catch (SimulationFailedException)
        {
            // The result contains the violation.
        }

        _world.Calls.RefusesServices = false;
        return _world.Result;
    }

    /// <inheritdoc cref="SimWorld.Settle"/>
    public void Settle()
    {
        Injector?.Stop();
        if (!Driver.IsForStory)
        {
            Driver.Stop();
        }

        _world.Jobs?.StopCommands();
        _world.Clones.StopClones();
        _world.Record?.RecordSettled();
        _world.Network.Options = LinkOptions.Calm;
        _world.Network.Rule = null;
        _world.Links.Heal();
        _world.Versions.FinishUpgrade();
        if (Injector is not null)
        {
            _world.Membership.FinishPendingJoins();
        }

        foreach (SimServer server in _world.Servers)
        {
            _world.Disks.Heal(server);
            _world.Processes.Unpause(server);

            // It may still be about to stop or to leave, and nothing else would start it again.
            server.RestartsAfterStop = server.IsUp;
            _world.Restart(server.Number);
        }
    }

    /// <summary>Calls <see cref="Run"/> and then closes the state machines.</summary>
    public SimulationResult RunAndClose(Duration duration)
    {
        try
        {
            return Run(duration);
        }
        finally
        {
            _world.StateDirectories.CloseStateMachines();
        }
    }

    /// <summary>Applies everything in a scenario except the world's topology and setup.</summary>
    public SimWorld WithScenario(SimScenario scenario)
    {
        Backend = new WorldBackend(_facade, scenario);
        _world.Listeners.Logged += raised => Backend.Recorder?.OnLog(raised);
        _world.Listeners.OfServers.Raised += ReportEvent;
        _world.Listeners.OfClones.Raised += ReportEvent;
        return _facade;

        void ReportEvent(int _, in ServerEvent raised) => Backend.Recorder?.OnEvent(raised);
    }

    /// <summary>The same as <see cref="Run"/> up to the end of the faults. The cluster need not recover.</summary>
    /// <param name="duration">The length of the run.</param>
    /// <param name="shortcut">Runs the first part of that time, and may skip the rest; null for none.</param>
    public SimulationResult RunWithoutRecovery(Duration duration, Action? shortcut)
    {
        try
        {
            Begin(duration);
            Duration end = _world.Now + duration;
            shortcut?.Invoke();
            _world.RunFor(end - _world.Now);
            Times.End();
        }
        catch (SimulationFailedException)
        {
            // The result contains the violation.
        }

        return _world.Result;
    }

    /// <summary>Schedules an action of a scenario.</summary>
    public void Schedule(Duration span, Action action) => Injector!.Later(span, action);

    /// <summary>Fails the world if the times breach a requirement.</summary>
    public void RequireLatencies(RunTimes times)
    {
        foreach (Requirement requirement in Requirements)
        {
            // A run with only some of its decisions may have nothing to measure. That alone is not a failure.
            bool shouldCheck = !_world.Filter.IsFiltering || requirement.HasSamples(times);
            if (shouldCheck && requirement.Breach(times) is { } violation)
            {
                _world.Fail("required", violation);
            }
        }
    }

    // Returns for each checker whether it had anything to check.
    private SortedDictionary<string, bool> Coverage()
    {
        SortedDictionary<string, bool> coverage = Checkers.Coverage();
        Add("liveness", _liveness is not null);
        Add("upgrade-ends", _liveness is { HasCheckedUpgrade: true });
        Add(FalseAlarmCheck.Name, _liveness is { HasCheckedAlarms: true });
        Add("one-voter-per-zone", _liveness is { HasCheckedZones: true });
        Add("liveness-under-faults", _duringFaults is { HasChecked: true });
        Add("all-follow", _duringFaults is { HasCheckedFollowers: true });
        Add("leaders-stay", _duringFaults is { HasCheckedLeaders: true });
        return coverage;

        void Add(string name, bool hasChecked) => coverage[name] = hasChecked || coverage.GetValueOrDefault(name);
    }

    // Starts fault injection and the workload.
    private void Begin(Duration duration)
    {
        if (Backend is { Scenario.StartsSettled: true })
        {
            new WorldWarmUp(Backend).Prepare();
        }

        Length = duration;
        Duration planned = PlannedLength ?? duration;
        WatchProgress();
        Injector = new FaultInjector(_world, Plan, planned);
        Injector.Begin();
        if (Backend?.Scenario.Cluster.Added is null or 0)
        {
            new UpgradeMigrationDriver(_world, Injector, planned).Begin();
        }

        new StateMachineUpgrade(_world, Injector, planned).Begin();
        Driver.Begin(isForStory: false);
        Backend?.Script.Begin(duration);
    }

    // The checker must see each step before the injector, which may react to it with a fault.
    private void WatchProgress()
    {
        _world.Listeners.TimeAdvanced += now => _underFaults?.Poll(now);
        _world.Listeners.OfServers.Observe += (in observation) => _underFaults?.Observe(observation);
    }

    private void RunWithFaults()
    {
        // A failed command stops a cluster until all of its servers are back.
        bool expectsProgress = Workload.HasSteadyWrites && _world.Filter.HasEveryRequest
            && (_world.Options.FatalCommand is null || !_world.Commands.HasCustomCommands) && _world.Options.ThrowsPerMille == 0;
        bool isChecked = expectsProgress && _world.Options.ChecksClusterLiveness
            && Skipped.CanCheck("progress under faults", _world.Delays.ElectionObstacle);
        _duringFaults = isChecked ? new LivenessUnderFaults(_world) : null;
        _underFaults = _duringFaults;
        _world.RunFor(Length);
        Times.End();
        if (QuietPeriod() is { Nanos: > 0 } quiet)
        {
            Injector!.BeginQuietPeriod();
            Driver.ReduceLoad();
            _world.RunUntil(() => _underFaults is null or { HasCheckedAll: true }, quiet);
        }

        _underFaults = null;
    }

    // The cluster must recover, and all of its features must work again.
    private void RequireRecovery()
    {
        _world.FailedCommandInjector.RemoveLostMembers();
        _liveness = NewLiveness();
        _liveness.Check();
        WakeUpCheck.Require(_world);
        if (_world.Jobs is { } jobs)
        {
            LeaderJobCheck.Require(_world, jobs);
        }

        _world.Calls.RefusesServices = false;
        Driver.Finish();
        _world.Options.AfterRecovery?.Invoke(_facade);
        _world.Calls.RefusesServices = true;
        if (!_world.HasUserMachine && _liveness.HasAllServers)
        {
            new OperatorRequestCheck(_world).Require();
        }

        if (_world.Options.EndsWithFaultFreeChecks)
        {
            Checkers.Find<CorruptionCheck>()!.Run();
        }
    }

    private void CompareResults()
    {
        _world.Observer.RequireLogs();
        RequireSameResults();
        if (_isRecoverable)
        {
            Checkers.Find<FinalChecksumCheck>()?.Run();
        }

        RequireLatencies(Times.Times);
    }

    // No faults are active now, so any late or wrong outcome is a violation. These steps stop servers, and the last one leaves
    // the cluster unhealthy. A world has only the checks for the services that it has drawn.
    private void RunFaultFreeChecks()
    {
        Checkers.Find<FaultFreeRequestCheck>()!.Check();
        Checkers.Find<AlarmCheck>()?.Run();
        Checkers.Find<EventBufferCheck>()?.Run();
        Checkers.Find<SkipCheck>()?.Run();
        Checkers.Find<DivergenceCheck>()?.Run();
    }

    // A period without new faults, because faults seldom leave a majority undisturbed for as long as the liveness-under-faults
    // checkers need. The 12 s allow for an election, and for an upgrade to transfer leadership.
    private Duration QuietPeriod() =>
        Plan.IsSwarm && SwarmWorlds.DrawOf(_world.Seed).PerMille(SwarmKey.HasQuietPeriod, QuietPeriodPerMille)
            ? (_world.Servers[0].Options.ElectionTimeout * RecoveryDelays.ElectionTimeouts) + Duration.Seconds(12)
            : Duration.Zero;

    // A fault that was requested by name but never injected would make the run pass vacuously.
    private FaultKind[] FindMissingFaults() => Plan.IsSwarm || _world.Filter.IsFiltering || _world.Options.IsInCampaign
        ? []
        : [.. Plan.Kinds.Where(kind => _world.Faults[kind] == 0)];

    // Servers are compared when they have applied everything. One that takes too long to catch up is excluded.
    private void RequireSameResults()
    {
        if (Checkers.Find<ReplicaComparison>() is { } replicas && _world.Commands.HasCustomCommands)
        {
            bool IsBehind(SimServer server) => server.Apply is { } stage && stage.LastApplied < replicas.Results.Last;
            _world.RunUntil(() => !Array.Exists(_world.Servers, IsBehind), _catchUpMax);
            _world.RunChecked(replicas.CompareAtEnd);
        }
    }
}
