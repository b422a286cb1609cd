using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Drills;
using RaftSim.Simulation.Faults;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation;

// A whole run: faults and requests, then recovery.
public sealed partial class SimWorld
{
    private const int LullPerMille = 800;

    private static readonly Duration _catchUpMax = Duration.Seconds(5);

    private FaultPlan _plan = FaultPlan.None;
    private Workload _work = new();
    private Duration _duration = Duration.Seconds(60);
    private FaultInjector? _injector;
    private IReadOnlyList<Requirement> _requirements = [];
    private LivenessUnderFaults? _underFaults;
    private bool _isRecoverable = true;
    private WorkloadDriver? _workload;

    /// <summary>Chooses the faults of <see cref="Run"/>. Default: none.</summary>
    public SimWorld WithFaults(FaultPlan plan)
    {
        ArgumentNullException.ThrowIfNull(plan);
        _plan = plan;
        return this;
    }

    /// <summary>Chooses the work of <see cref="Run"/>. Default: about 20 requests a second.</summary>
    public SimWorld WithWorkload(Workload workload)
    {
        ArgumentNullException.ThrowIfNull(workload);
        workload.Validate();
        _work = workload;
        return this;
    }

    /// <summary>
    /// Chooses how long things may take in the course of <see cref="Run"/>: if one of these is not met, the run fails
    /// (<c>required</c>). Default: as long as they like.
    /// </summary>
    public SimWorld WithRequirements(params IEnumerable<Requirement> requirements)
    {
        ArgumentNullException.ThrowIfNull(requirements);
        _requirements = [.. requirements];
        return this;
    }

    /// <summary>
    /// Throws faults and work at the world for a while, then ends all faults and requires that it recovers. Never throws
    /// for a broken promise: that is in the result. Throws <see cref="InvalidOperationException"/> the second time.
    /// </summary>
    /// <param name="duration">How long. Above 0 and at most <see cref="DurationMax"/>.</param>
    public SimulationResult Run(Duration duration)
    {
        Rule.RequireLength(duration, nameof(duration));
        if (_injector is not null)
        {
            throw new InvalidOperationException("Run can be called only once on a world");
        }

        try
        {
            Begin(duration);

            // A fatal command stops a cluster until all of its servers are back.
            bool isLive = _work.Writes && HasEveryRequest && (Options.FatalCommand is null || !HasOwnCommands);
            _underFaults = _livenessBefore = isLive ? new LivenessUnderFaults(this) : null;
            RunFor(duration);
            _times.End();
            if (LullOf() is { Nanos: > 0 } lull)
            {
                _injector!.Rest();
                _workload!.Ease();
                RunUntil(() => _underFaults is null or { HasJudgedAll: true }, lull);
            }

            _underFaults = null;
            Settle();
            _isRecoverable = _injector!.IsRecoverable();
            if (_isRecoverable && Checksums is not { IsPlanted: true })
            {
                _liveness = new Liveness(this);
                _liveness.Check();
                Wakes.Require(this);
                Jobs?.RequireRun();
                _workload!.Finish();
                _checkers.OfType<OldReleases>().FirstOrDefault()?.RequireFeatures();
                if (_linearizability.IsTally)
                {
                    new OperatorsServed(this).Require();
                }

                foreach (IFinalCheck check in _isSwarm ? _checkers.OfType<IFinalCheck>() : [])
                {
                    check.Finish();
                }
            }

            RequireLogs();
            RequireSameAnswers();
            if (_isRecoverable)
            {
                Checksums?.Examine();
            }

            RequireStrikes();
            RequireTimes();
            RequireCalmAnswers();
            foreach (Drill drill in _liveness is null ? [] : _checkers.OfType<Drill>())
            {
                drill.Run();
            }
        }
        catch (SimulationFailedException)
        {
            // The result contains the violation.
        }

        return Result;
    }

    // Faults and work from now on.
    private void Begin(Duration duration)
    {
        if (Stage is { Scenario.StartsSettled: true })
        {
            new WorldStart(Stage).Prepare();
        }

        _duration = duration;
        Duration planned = _planned ?? duration;
        _injector = new FaultInjector(this, _plan, planned);
        _workload = new WorkloadDriver(this, _work);
        _injector.Begin();
        if (Stage?.Scenario.Cluster.Added is null or 0)
        {
            new Handover(this, _injector, planned).Begin();
        }

        new MachineUpgrade(this, _injector, planned).Begin();
        _workload.Begin();
        Stage?.Script.Begin(duration);
    }

    // Faults seldom leave a majority undisturbed for as long as the checkers of liveness under faults need. The 12 s are time for
    // an election, and for an upgrade to move leadership.
    private Duration LullOf() =>
        _plan.IsSwarm && Draw.Of(Seed, Concern.Swarm).At(SwarmPart).PerMille(SwarmKey.HasLull, LullPerMille)
            ? (_servers[0].Options.ElectionTimeout * LivenessUnderFaults.ElectionTimeouts) + Duration.Seconds(12)
            : Duration.Zero;

    /// <summary>
    /// Ends all faults, including random ones: the network heals, disks work at normal speed and no longer fail, and every
    /// server is up.
    /// </summary>
    public void Settle()
    {
        _injector?.Stop();
        _workload?.Stop();
        Jobs?.Quiet();
        EndCopies();
        Record?.Settled();
        Network.Options = LinkOptions.Calm;
        Network.Rule = null;
        Heal();
        FinishUpgrade();
        FinishRelease();
        if (_injector is not null)
        {
            FinishHandover();
        }

        foreach (SimServer server in _servers)
        {
            SlowDisk(server.Number, 1);
            FillDisk(server.Number, isFull: false);
            server.CrashAtIo = 0;
            server.CrashBeforeSync = null;
            server.DiskStall = Duration.Zero;
            server.StalledDiskEffect.Set(null);
            server.Disk.Calm();
            server.BusyUntil = Timeline.Now;
            Record?.Resumed(server.Number);
            if (server.IsUp)
            {
                server.IsResumeScheduled = false;
                ScheduleResume(server);

                // It may still be about to stop or to leave, and nothing else would start it again.
                server.ReturnsAfterStop = true;
            }

            Restart(server.Number);
        }
    }

    // Finishes an upgrade that has begun, because autopilot does not promote newer servers that are too few to take over.
    // Versions that are mixed on purpose stay mixed.
    private void FinishUpgrade()
    {
        if (!IsUpgraded)
        {
            return;
        }

        string newest = _servers[0].Options.Version;
        foreach (SimServer server in _servers)
        {
            string version = server.Options.Version;
            newest = Rulebook.CompareVersions(version, newest) > 0 ? version : newest;
        }

        foreach (SimServer server in _servers)
        {
            if (!string.Equals(server.Options.Version, newest, StringComparison.Ordinal))
            {
                server.Options = server.Options with { Version = newest };
                Kill(server.Number);
            }
        }
    }

    // What was asked for by name and never came about has shown nothing.
    private void RequireStrikes()
    {
        foreach (FaultKind kind in _plan.IsSwarm || _only is not null ? [] : _plan.Kinds)
        {
            if (_faults[kind] == 0)
            {
                Fail("never-struck", $"{FaultCounts.NameOf(kind)} was requested, but never occurred within {_duration}");
            }
        }
    }

    // Servers are compared when they have applied everything. One that takes too long is left out.
    private void RequireSameAnswers()
    {
        if (Answers is not null && HasOwnCommands)
        {
            RunUntil(() => Array.TrueForAll(_servers, server => !(server.Apply?.LastApplied < Answers.Last)), _catchUpMax);
            Watched(Answers.Examine);
        }
    }

    // A run with only some of its decisions may have nothing to measure. That alone is no failure.
    private void RequireTimes()
    {
        foreach (Requirement requirement in _requirements)
        {
            bool isJudged = _only is null || requirement.HasMeasured(_times.Times);
            if (isJudged && requirement.Breach(_times.Times) is { } breach)
            {
                Fail("required", breach);
            }
        }
    }

    /// <summary>
    /// Compares the whole log of every server that is up with what was seen of it, and lets the checkers judge it.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void RequireLogs() => Watched(() =>
    {
        foreach (SimServer server in _servers)
        {
            if (!server.IsObserved)
            {
                continue;
            }

            Audit(server);
            foreach (IChecker checker in _checkers)
            {
                checker.Ended(server.Number, server.Status, server.Log);
            }
        }

        RequireSameState();
    });

    // Servers that have handed out the same entries have the same built-in state, from the log or from a snapshot: it is applied
    // in the same step, ahead of the user's state machine.
    private void RequireSameState()
    {
        SortedDictionary<LogIndex, (int Server, string State)> states = [];
        foreach (SimServer server in _servers)
        {
            if (server.Node is not { IsStarted: true } node || !server.IsObserved)
            {
                continue;
            }

            LogIndex handedOut = node.Raft!.Status.HandedOut;
            string state = $"{node.State.Autopilot} of {node.State.CreateIndex} and {node.State.ModifyIndex} at "
                + $"{node.State.ClusterTime}";
            if (states.TryAdd(handedOut, (server.Number, state)))
            {
                continue;
            }

            _hasComparedStates = true;
            if (string.Equals(states[handedOut].State, state, StringComparison.Ordinal))
            {
                continue;
            }

            throw new ViolationException("same-state", $"servers {states[handedOut].Server} and {server.Number} know "
                + $"everything up to {handedOut} to be committed, but have {states[handedOut].State}, and {state}");
        }
    }

    internal void Fail(string checker, string explanation) =>
        Watched(() => throw new ViolationException(checker, explanation));

    internal void Count(FaultKind kind) => _faults.Fired(kind);

    internal void Struck(Occasion occasion) => _states.Struck(occasion);

    /// <summary>What counts a kind of fault, once, however often it is called.</summary>
    internal Action Once(FaultKind kind)
    {
        bool hasFired = false;
        return () =>
        {
            if (!hasFired)
            {
                hasFired = true;
                Count(kind);
            }
        };
    }

    /// <summary>Records that a state of your own was reached: <see cref="SimulationResult.Sometimes"/> lists it.</summary>
    public void Sometimes(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        _sometimes.Add(name);
    }
}
