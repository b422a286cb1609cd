using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Faults;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation;

/// <summary>The phases of a simulation run for one seed; see <see cref="Run"/> for their order.</summary>
internal sealed class SeedRun(SimWorld world)
{
    public const string LostDisks = "more disks were lost than the cluster can tolerate";

    private const int QuietPeriodPerMille = 800;

    private static readonly Duration _catchUpMax = Duration.Seconds(5);

    private Liveness? _liveness;
    private LivenessUnderFaults? _duringFaults;

    public FaultPlan Plan { get; private set; } = FaultPlan.None;

    public Workload Workload { get; private set; } = world.Options.Workload ?? new();

    public IReadOnlyList<Requirement> Requirements { get; private set; } = [];

    public Duration Length { get; private set; } = Duration.Seconds(60);

    public Duration? PlannedLength { get; private set; }

    /// <summary>The adapter through which a scenario drives this world; null if there is no scenario.</summary>
    public WorldBackend? Backend { get; private set; }

    /// <summary>Injects the faults; <see langword="null"/> before the run.</summary>
    public FaultInjector? Injector { get; private set; }

    /// <summary>Generates the client workload, once a story or the run has started it.</summary>
    public WorkloadDriver Driver { get; } = new(world);

    public StoryChecks Story { get; } = new(world);

    /// <summary>Checks liveness until the faults end.</summary>
    public LivenessUnderFaults? UnderFaults { get; private set; }

    /// <summary>Whether enough disks were intact at the end of the faults.</summary>
    public bool IsRecoverable { get; private set; } = true;

    public RecoveryDelays Delays { get; } = new(world);

    /// <inheritdoc cref="SimulationResult.Unchecked"/>
    public IReadOnlyList<string> Unchecked { get; private set; } = [];

    /// <inheritdoc cref="SimulationResult.NeverStruck"/>
    public IReadOnlyList<FaultKind> NeverStruck { get; private set; } = [];

    /// <summary>The kinds of faults that can be injected in this world.</summary>
    public IReadOnlyList<FaultKind> RequestedKinds => world.Membership.IsHeterogeneous || !Plan.IsSwarm
        ? Plan.KindsOf(world.Seed)
        : [.. Plan.KindsOf(world.Seed).Where(kind => !FaultPlan.IsPolicyFault(kind))];

    /// <inheritdoc cref="SimWorld.WithFaults"/>
    public SimWorld WithFaults(FaultPlan plan)
    {
        ArgumentNullException.ThrowIfNull(plan);
        Plan = plan;
        return world;
    }

    /// <inheritdoc cref="SimWorld.WithWorkload"/>
    public SimWorld WithWorkload(Workload workload)
    {
        ArgumentNullException.ThrowIfNull(workload);
        workload.Validate();
        Workload = workload;
        if (Driver is { IsRunning: true, IsForStory: true })
        {
            Driver.Begin(isForStory: true);
        }

        return world;
    }

    /// <inheritdoc cref="SimWorld.WithRequirements"/>
    public SimWorld WithRequirements(params IEnumerable<Requirement> requirements)
    {
        ArgumentNullException.ThrowIfNull(requirements);
        Requirements = [.. requirements];
        return world;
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
            IsRecoverable = Injector!.IsRecoverable();
            bool recovers = CanCheck("recovery", IsRecoverable ? null : LostDisks)
                && world.Checkers.Checksums is not { HasDivergence: true };
            if (recovers)
            {
                RequireRecovery();
            }

            CompareResults();

            // The remaining checks stop servers, which must not count as a requested fault.
            NeverStruck = FindMissingFaults();
            if (recovers && world.Has(Profile.Swarm) && !world.HasUserMachine
                && CanCheck("stops and services without faults", Delays.AdmissionObstacle ?? Delays.HealthReportObstacle))
            {
                RunFaultFreeChecks();
            }

            if (NeverStruck.Count > 0)
            {
                world.Fail(MissingFaults.Name, MissingFaults.Describe(NeverStruck, world));
            }
        }
        catch (SimulationFailedException)
        {
            // The result contains the violation.
        }

        return world.Result;
    }

    /// <summary>Returns whether a check of liveness has no obstacle. Otherwise the result will name both.</summary>
    public bool CanCheck(string subject, string? obstacle)
    {
        if (obstacle is not null)
        {
            Unchecked = [.. Unchecked, $"{subject}, because {obstacle}"];
        }

        return obstacle is null;
    }

    /// <summary>Returns per-checker coverage: whether each checker had anything to check.</summary>
    public SortedDictionary<string, bool> Coverage()
    {
        SortedDictionary<string, bool> coverage = new(StringComparer.Ordinal)
        {
            ["liveness"] = _liveness is not null,
            ["upgrade-ends"] = _liveness is { HasCheckedUpgrade: true },
            [FalseAlarmCheck.Name] = _liveness is { HasCheckedAlarms: true },
            ["one-voter-per-zone"] = _liveness is { HasCheckedZones: true },
            ["liveness-under-faults"] = _duringFaults is { HasChecked: true },
            ["all-follow"] = _duringFaults is { HasCheckedFollowers: true },
            ["leaders-stay"] = _duringFaults is { HasCheckedLeaders: true },
            ["same-state"] = world.Observer.HasComparedStates,
            [SessionExpiry.Name] = world.Clients.HasUsedSession,
        };
        if (world.Checkers.Results is { } results && world.Commands.HasCustomCommands)
        {
            coverage[ResultDeterminism.Name] = results.HasChecked;
        }

        foreach (IChecker checker in world.Checkers.All.Where(static checker => checker.HasJudged is not null))
        {
            coverage[checker.Name] = checker.HasJudged is true || coverage.GetValueOrDefault(checker.Name);
        }

        return coverage;
    }

    /// <inheritdoc cref="SimWorld.Settle"/>
    public void Settle()
    {
        Injector?.Stop();
        if (!Driver.IsForStory)
        {
            Driver.Stop();
        }

        world.Checkers.Jobs?.StopCommands();
        world.Clones.StopClones();
        world.Record?.RecordSettled();
        world.Network.Options = LinkOptions.Calm;
        world.Network.Rule = null;
        world.Heal();
        world.Versions.FinishUpgrade();
        if (Injector is not null)
        {
            world.Membership.FinishPendingJoins();
        }

        foreach (SimServer server in world.Servers)
        {
            world.Disks.Heal(server);
            world.Processes.Unpause(server);

            // It may still be about to stop or to leave, and nothing else would start it again.
            server.RestartsAfterStop = server.IsUp;
            world.Restart(server.Number);
        }
    }

    /// <inheritdoc cref="SimWorld.WithPlanned"/>
    public SimWorld WithPlanned(Duration length)
    {
        Rule.RequireLength(length, nameof(length));
        PlannedLength = length;
        return world;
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
            world.CloseStateMachines();
        }
    }

    /// <summary>Applies everything in a scenario except the world's topology and setup.</summary>
    public SimWorld WithScenario(SimScenario scenario)
    {
        Backend = new WorldBackend(world, scenario);
        return world;
    }

    /// <summary>The same as <see cref="Run"/> up to the end of the faults. The cluster need not recover.</summary>
    /// <param name="duration">The length of the run.</param>
    /// <param name="shortcut">Runs the first part of that time, and may skip the rest; null for none.</param>
    public SimulationResult RunWithoutRecovery(Duration duration, Action? shortcut)
    {
        try
        {
            Begin(duration);
            Duration end = world.Now + duration;
            shortcut?.Invoke();
            world.RunFor(end - world.Now);
            world.Checkers.Times.End();
        }
        catch (SimulationFailedException)
        {
            // The result contains the violation.
        }

        return world.Result;
    }

    /// <summary>Schedules an action of a scenario.</summary>
    public void Schedule(Duration span, Action action) => Injector!.Later(span, action);

    /// <summary>Fails the world if the times breach a requirement.</summary>
    public void RequireLatencies(RunTimes times)
    {
        foreach (Requirement requirement in Requirements)
        {
            // A run with only some of its decisions may have nothing to measure. That alone is not a failure.
            bool shouldCheck = !world.Filter.IsFiltering || requirement.HasSamples(times);
            if (shouldCheck && requirement.Breach(times) is { } violation)
            {
                world.Fail("required", violation);
            }
        }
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
        Injector = new FaultInjector(world, Plan, planned);
        Injector.Begin();
        if (Backend?.Scenario.Cluster.Added is null or 0)
        {
            new UpgradeMigrationDriver(world, Injector, planned).Begin();
        }

        new StateMachineUpgrade(world, Injector, planned).Begin();
        Driver.Begin(isForStory: false);
        Backend?.Script.Begin(duration);
    }

    private void RunWithFaults()
    {
        // A fatal command stops a cluster until all of its servers are back.
        bool expectsProgress = Workload.HasSteadyWrites && world.Filter.HasEveryRequest
            && (world.Options.FatalCommand is null || !world.Commands.HasCustomCommands) && world.Options.ThrowsPerMille == 0;
        bool isChecked = expectsProgress && world.Has(Profile.Checked)
            && CanCheck("progress under faults", Delays.ElectionObstacle);
        _duringFaults = isChecked ? new LivenessUnderFaults(world) : null;
        UnderFaults = _duringFaults;
        world.RunFor(Length);
        world.Checkers.Times.End();
        if (QuietPeriod() is { Nanos: > 0 } quiet)
        {
            Injector!.BeginQuietPeriod();
            Driver.ReduceLoad();
            world.RunUntil(() => UnderFaults is null or { HasCheckedAll: true }, quiet);
        }

        UnderFaults = null;
    }

    // The cluster must recover, and all of its features must work again.
    private void RequireRecovery()
    {
        world.ThrowingCommands.RemoveLostMembers();
        _liveness = new Liveness(world);
        _liveness.Check();
        WakeUpCheck.Require(world);
        world.Checkers.Jobs?.RequireRunning();
        Driver.Finish();
        if (!world.HasUserMachine && _liveness.HasAllServers)
        {
            new OperatorRequestCheck(world).Require();
        }

        if (world.Has(Profile.Swarm))
        {
            world.Checkers.Find<CorruptionCheck>()!.Run();
        }
    }

    private void CompareResults()
    {
        world.RequireLogs();
        RequireSameResults();
        if (IsRecoverable)
        {
            world.Checkers.Find<FinalChecksumCheck>()?.Run();
        }

        RequireLatencies(world.Checkers.Times.Times);
    }

    // No faults are active now, so any late or wrong outcome is a violation. These steps stop servers, and the last one leaves
    // the cluster unhealthy. A world has only the checks for the services that it has drawn.
    private void RunFaultFreeChecks()
    {
        world.Checkers.Find<FaultFreeRequestCheck>()!.Check();
        world.Checkers.Find<AlarmCheck>()?.Run();
        world.Checkers.Find<EventBufferCheck>()?.Run();
        world.Checkers.Find<SkipCheck>()?.Run();
        world.Checkers.Find<DivergenceCheck>()?.Run();
    }

    // A period without new faults, because faults seldom leave a majority undisturbed for as long as the liveness-under-faults
    // checkers need. The 12 s allow for an election, and for an upgrade to transfer leadership.
    private Duration QuietPeriod() =>
        Plan.IsSwarm && SwarmWorlds.DrawOf(world.Seed).PerMille(SwarmKey.HasQuietPeriod, QuietPeriodPerMille)
            ? (world.Servers[0].Options.ElectionTimeout * LivenessUnderFaults.ElectionTimeouts) + Duration.Seconds(12)
            : Duration.Zero;

    // A fault that was requested by name but never injected would make the run pass vacuously.
    private FaultKind[] FindMissingFaults() => Plan.IsSwarm || world.Filter.IsFiltering || world.Options.IsInCampaign
        ? []
        : [.. Plan.Kinds.Where(kind => world.Faults[kind] == 0)];

    // Servers are compared when they have applied everything. One that takes too long to catch up is excluded.
    private void RequireSameResults()
    {
        if (world.Checkers.Results is not null && world.Commands.HasCustomCommands)
        {
            bool IsBehind(SimServer server) => server.Apply is { } stage && stage.LastApplied < world.Checkers.Results!.Last;
            world.RunUntil(() => !Array.Exists(world.Servers, IsBehind), _catchUpMax);
            world.RunChecked(world.Commands.CompareReplicas);
        }
    }
}
