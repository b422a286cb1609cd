using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Faults;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation;

/// <summary>The phases of a simulation run for one seed; see <see cref="Run"/> for their order.</summary>
internal sealed class SeedRun(SimWorld world)
{
    private const int LullPerMille = 800;

    private static readonly Duration _catchUpMax = Duration.Seconds(5);

    private Liveness? _liveness;
    private LivenessUnderFaults? _duringFaults;

    public FaultPlan Plan { get; private set; } = FaultPlan.None;

    public Workload Work { get; private set; } = world.Options.Workload ?? new();

    public IReadOnlyList<Requirement> Requirements { get; private set; } = [];

    public Duration Length { get; private set; } = Duration.Seconds(60);

    public Duration? Planned { get; private set; }

    /// <summary>The adapter through which a scenario drives this world; null if there is no scenario.</summary>
    public WorldStage? Stage { get; private set; }

    /// <summary>Injects the faults; <see langword="null"/> before the run.</summary>
    public FaultInjector? Injector { get; private set; }

    /// <summary>Generates the client workload; <see langword="null"/> before the run.</summary>
    public WorkloadDriver? Driver { get; private set; }

    /// <summary>Checks liveness until the faults end.</summary>
    public LivenessUnderFaults? UnderFaults { get; private set; }

    /// <summary>Whether enough disks were intact at the end of the faults.</summary>
    public bool IsRecoverable { get; private set; } = true;

    /// <summary>The kinds of faults that can be injected in this world.</summary>
    public IReadOnlyList<FaultKind> AskedKinds => world.Membership.IsShaped || !Plan.IsSwarm
        ? Plan.KindsOf(world.Seed)
        : [.. Plan.KindsOf(world.Seed).Where(kind => !FaultPlan.IsAboutPolicy(kind))];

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
        Work = workload;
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
            bool recovers = IsRecoverable && world.Checkers.Checksums is not { IsPlanted: true };
            if (recovers)
            {
                RequireRecovery();
            }

            CompareResults();
            if (recovers && world.Has(Profile.Explored) && !world.HasUserMachine)
            {
                UseCalmCluster();
            }
        }
        catch (SimulationFailedException)
        {
            // The result contains the violation.
        }

        return world.Result;
    }

    /// <summary>Returns per-checker coverage: whether each checker had anything to check.</summary>
    public SortedDictionary<string, bool> Judged()
    {
        SortedDictionary<string, bool> judged = new(StringComparer.Ordinal)
        {
            ["liveness"] = _liveness is not null,
            ["upgrade-ends"] = _liveness is { HasJudgedUpgrade: true },
            [FalseAlarms.Name] = _liveness is { HasJudgedAlarms: true },
            ["one-voter-per-zone"] = _liveness is { HasJudgedZones: true },
            ["liveness-under-faults"] = _duringFaults is { HasJudged: true },
            ["all-follow"] = _duringFaults is { HasJudgedFollowers: true },
            ["leaders-stay"] = _duringFaults is { HasJudgedLeaders: true },
            ["same-state"] = world.Observer.HasComparedStates,
            [SessionsLast.Name] = world.Callers.HasUsedSession,
        };
        if (world.Checkers.Answers is { } answers && world.Commands.HasOwnCommands)
        {
            judged[SameAnswers.Name] = answers.HasJudged;
        }

        foreach (IChecker checker in world.Checkers.All.Where(static checker => checker.HasJudged is not null))
        {
            judged[checker.Name] = checker.HasJudged is true || judged.GetValueOrDefault(checker.Name);
        }

        return judged;
    }

    /// <inheritdoc cref="SimWorld.Settle"/>
    public void Settle()
    {
        Injector?.Stop();
        Driver?.Stop();
        world.Checkers.Jobs?.Quiet();
        world.Copies.EndCopies();
        world.Record?.Settled();
        world.Network.Options = LinkOptions.Calm;
        world.Network.Rule = null;
        world.Heal();
        world.Versions.FinishUpgrade();
        world.Versions.FinishRelease();
        if (Injector is not null)
        {
            world.Membership.FinishHandover();
        }

        foreach (SimServer server in world.Servers)
        {
            world.Disks.Mend(server);
            world.Processes.Unpause(server);
            world.Restart(server.Number);
        }
    }

    /// <inheritdoc cref="SimWorld.WithPlanned"/>
    public SimWorld WithPlanned(Duration length)
    {
        Rule.RequireLength(length, nameof(length));
        Planned = length;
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
        Stage = new WorldStage(world, scenario);
        return world;
    }

    /// <summary>The same as <see cref="Run"/> up to the end of the faults. The cluster need not recover.</summary>
    public SimulationResult Play(Duration duration)
    {
        try
        {
            Begin(duration);
            Duration end = world.Now + duration;
            if (!world.Has(Profile.Checked))
            {
                new FinalRest(world, Stage!.Scenario).Await();
            }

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
    public void Later(Duration span, Action action) => Injector!.Later(span, action);

    // Starts fault injection and the workload.
    private void Begin(Duration duration)
    {
        if (Stage is { Scenario.StartsSettled: true })
        {
            new WorldStart(Stage).Prepare();
        }

        Length = duration;
        Duration planned = Planned ?? duration;
        Injector = new FaultInjector(world, Plan, planned);
        Driver = new WorkloadDriver(world, Work);
        Injector.Begin();
        if (Stage?.Scenario.Cluster.Added is null or 0)
        {
            new Handover(world, Injector, planned).Begin();
        }

        new MachineUpgrade(world, Injector, planned).Begin();
        Driver.Begin();
        Stage?.Script.Begin(duration);
    }

    private void RunWithFaults()
    {
        // A fatal command stops a cluster until all of its servers are back.
        bool isLive = Work.Writes && world.Filter.HasEveryRequest
            && (world.Options.FatalCommand is null || !world.Commands.HasOwnCommands);
        UnderFaults = _duringFaults = isLive && world.Has(Profile.Checked) ? new LivenessUnderFaults(world) : null;
        world.RunFor(Length);
        world.Checkers.Times.End();
        if (LullOf() is { Nanos: > 0 } lull)
        {
            Injector!.Rest();
            Driver!.Ease();
            world.RunUntil(() => UnderFaults is null or { HasJudgedAll: true }, lull);
        }

        UnderFaults = null;
    }

    // The cluster must recover, and all of its features must work again.
    private void RequireRecovery()
    {
        _liveness = new Liveness(world);
        _liveness.Check();
        Wakes.Require(world);
        world.Checkers.Jobs?.RequireRun();
        Driver!.Finish();
        if (world.Options.OldRelease is not null)
        {
            new NewFeatures(world).Require();
        }

        if (!world.HasUserMachine)
        {
            new OperatorsServed(world).Require();
        }

        if (world.Has(Profile.Explored))
        {
            world.Checkers.Find<DamageCheck>()!.Run();
        }
    }

    private void CompareResults()
    {
        world.RequireLogs();
        RequireSameAnswers();
        if (IsRecoverable)
        {
            world.Checkers.Find<FinalChecksums>()?.Run();
        }

        RequireStrikes();
        RequireTimes();
    }

    // No faults are active now, so any late or wrong outcome is a violation. These steps stop servers, and the last one leaves
    // the cluster unhealthy. A world has only the checks for the services that it has drawn.
    private void UseCalmCluster()
    {
        world.Checkers.Find<CalmAnswers>()!.Check();
        world.Checkers.Find<AlarmCheck>()?.Run();
        world.Checkers.Find<FloodCheck>()?.Run();
        world.Checkers.Find<SkipCheck>()?.Run();
        world.Checkers.Find<DivergenceCheck>()?.Run();
    }

    // A period without new faults, because faults seldom leave a majority undisturbed for as long as the liveness-under-faults
    // checkers need. The 12 s allow for an election, and for an upgrade to transfer leadership.
    private Duration LullOf() =>
        Plan.IsSwarm && SwarmWorlds.DrawOf(world.Seed).PerMille(SwarmKey.HasLull, LullPerMille)
            ? (world.Servers[0].Options.ElectionTimeout * LivenessUnderFaults.ElectionTimeouts) + Duration.Seconds(12)
            : Duration.Zero;

    // A fault that was requested by name but never injected would make the run pass vacuously.
    private void RequireStrikes()
    {
        foreach (FaultKind kind in Plan.IsSwarm || world.Filter.IsSelective ? [] : Plan.Kinds)
        {
            if (world.Faults[kind] == 0)
            {
                world.Fail("never-struck", $"{FaultCounts.NameOf(kind)} was requested, but never occurred within {Length}");
            }
        }
    }

    // Servers are compared when they have applied everything. One that takes too long to catch up is excluded.
    private void RequireSameAnswers()
    {
        if (world.Checkers.Answers is not null && world.Commands.HasOwnCommands)
        {
            world.RunUntil(() => Array.TrueForAll(
                world.Servers, server => !(server.Apply?.LastApplied < world.Checkers.Answers.Last)), _catchUpMax);
            world.Watched(world.Checkers.Answers.Examine);
        }
    }

    // A run with only some of its decisions may have nothing to measure. That alone is not a failure.
    private void RequireTimes()
    {
        foreach (Requirement requirement in Requirements)
        {
            bool isJudged = !world.Filter.IsSelective || requirement.HasMeasured(world.Checkers.Times.Times);
            if (isJudged && requirement.Breach(world.Checkers.Times.Times) is { } breach)
            {
                world.Fail("required", breach);
            }
        }
    }
}
