using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recovery;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Injects the faults of a plan into a world. The time, target, severity and duration of the n-th fault of a kind depend only on
/// the seed, the kind and n. So leaving out one fault does not change the others.
/// </summary>
internal sealed class FaultInjector(World world, FaultPlan plan, Duration duration)
{
    // How soon a kind that was requested by name is retried if it found no target.
    private static readonly Duration _retryInterval = Duration.Milliseconds(500);

    // How many of 1000 worlds with a quiet period before the end of the fault phase heal all active faults at its start.
    private const int HealPerMille = 700;

    private readonly Draw _draw = Draw.Of(world.Seed, RandomStream.Fault);
    private readonly ulong[] _counts = new ulong[FaultCounts.NumberLimit];
    private readonly long[] _dueAt = new long[FaultCounts.NumberLimit];
    private readonly FaultBudget _budget = new(world, IgnoresSuspects(world.Seed, plan));
    private readonly ElectionTracker _elections = new(world);
    private readonly SlotPool<ScheduledAction> _actions = new();
    private readonly SortedDictionary<int, ScheduledAction> _pendingEnds = [];
    private readonly List<IFaultTrigger> _triggers = [];
    private readonly PerServer<SimAccessControl?> _accessControls = new(_ => null);
    private readonly IReadOnlyList<Decision>? _selected = world.Filter.SelectedInjections;
    private Func<bool>? _precondition;
    private long _midpoint;
    private bool _isQuiet;
    private bool _isHealed;
    private bool _isStopped;

    /// <summary>The average duration of faults that last for a while.</summary>
    public Duration MeanDuration { get; } = MeanDurationOf(world.Seed, plan);

    /// <summary>
    /// Returns the average duration of faults in the world of a seed. It is 3 s in most worlds, and always if the kinds
    /// were requested by name.
    /// </summary>
    public static Duration MeanDurationOf(ulong seed, FaultPlan plan) =>
        Draw.Of(seed, RandomStream.Swarm).Below(PlanKey.SpanMean, 8) switch
    {
        0 when plan.IsSwarm => Duration.Milliseconds(300),
        1 when plan.IsSwarm => Duration.Seconds(12),
        2 when plan.IsSwarm => Duration.Seconds(48),
        _ => Duration.Seconds(3),
    };

    /// <summary>Returns whether disks may be lost while servers seem dead: in one of eight worlds of a swarm.</summary>
    public static bool IgnoresSuspects(ulong seed, FaultPlan plan) =>
        plan.IsSwarm && Draw.Of(seed, RandomStream.Swarm).Below(PlanKey.IgnoresSuspects, 8) == 0;

    /// <inheritdoc cref="MemberChangeTracker"/>
    public MemberChangeTracker MemberChanges { get; } = new(world);

    /// <summary>Tracks the indexes that clients get after recoveries on copies of this world.</summary>
    public RecoveredIndexes Recoveries { get; } = new(world);

    /// <summary>The latest responses, for replay; null if the world has no event-triggered faults.</summary>
    public ResponseReplayer? Responses { get; } =
        plan.KindsOf(world.Seed).Contains(FaultKind.Ambush) ? new ResponseReplayer(world) : null;

    /// <summary>Whether the kinds of faults were requested by name.</summary>
    public bool IsExplicit => !plan.IsSwarm;

    /// <summary>Returns whether a kind was requested by name and has not been injected yet.</summary>
    public bool MustInject(FaultKind kind) => !plan.IsSwarm && world.Faults[kind] == 0;

    /// <summary>Returns the access control of a server; null if the server is down.</summary>
    public SimAccessControl? AccessControlOf(int server)
    {
        if (_accessControls[server] is not { IsRunning: true })
        {
            _accessControls[server] = world.IsUp(server) ? new SimAccessControl(world, server) : null;
        }

        return _accessControls[server];
    }

    /// <summary>Returns whether the remaining servers can make progress.</summary>
    public bool IsRecoverable() => _budget.IsRecoverable();

    public void Begin()
    {
        Subscribe(world.Listeners);
        world.Processes.Supervisor = (server, downtime) => RestartLater(server, downtime);
        IReadOnlyList<FaultKind> kinds = plan.KindsOf(world.Seed);
        world.Network.Options = FaultRates.Degrade(world.Seed, kinds, world.Network.Options);
        _midpoint = world.Timeline.Now + (duration.Nanos / 2);
        foreach (FaultKind kind in kinds.Where(FaultKinds.IsDiscrete))
        {
            ScheduleNext(kind);
        }

        foreach (FaultKind kind in FaultCounts.Kinds)
        {
            ScheduleSelected(kind, 0);
        }
    }

    /// <summary>Defers all injections until a condition is true, but for half of the run at most.</summary>
    public void WaitFor(Func<bool> condition) => _precondition = condition;

    /// <summary>
    /// Begins the quiet period: stops new faults and random message loss. In most worlds all active faults are healed, too, and
    /// every server is started; in the others they run to their scheduled end.
    /// </summary>
    public void BeginQuietPeriod()
    {
        _isQuiet = true;
        world.Network.Options = world.Options.Network;
        foreach (IFaultTrigger trigger in _triggers.ToArray())
        {
            Remove(trigger);
        }

        _isHealed = _draw.PerMille(Draw.OnlyValue, HealPerMille);
        if (_isHealed)
        {
            EndAll();
            for (int server = 0; server < world.ServerCount; server++)
            {
                world.Restart(server);
            }
        }
    }

    /// <summary>Ends the fault phase: stops new faults and heals the active ones.</summary>
    public void Stop()
    {
        world.FailedCommandInjector.End();
        _isStopped = true;
        EndAll();
    }

    /// <summary>
    /// Injects the next fault of a kind. In a run with selected decisions only, <paramref name="slot"/> is the position of the
    /// decision.
    /// </summary>
    private void Inject(int slot)
    {
        if (_isQuiet || _isStopped)
        {
            return;
        }

        if (_selected is not null)
        {
            Inject(_selected[slot]);
            ScheduleSelected(_selected[slot].Fault, slot + 1);
            return;
        }

        FaultKind kind = (FaultKind)slot;
        if (world.Timeline.Now < _dueAt[slot] && !MustInject(kind))
        {
            // The previous fault has had its effect by now, so this one waits until it is due.
            Schedule(kind, _dueAt[slot]);
            return;
        }

        if (_precondition?.Invoke() == true || world.Timeline.Now >= _midpoint)
        {
            _precondition = null;
        }

        if (_precondition is not null || MustYield(kind))
        {
            Schedule(kind, world.Timeline.Now + _retryInterval.Nanos);
            return;
        }

        Inject(Decision.Strike(kind, _counts[slot], world.Now));
        ScheduleNext(kind);
    }

    // Returns whether a kind must wait because another kind, which was requested by name, has not been injected yet. That kind
    // may need a quiet moment, which the others would never leave it.
    private bool MustYield(FaultKind kind) => !plan.IsSwarm && world.Timeline.Now >= _midpoint && !MustInject(kind)
        && plan.Kinds.Any(other => FaultKinds.IsDiscrete(other) && MustInject(other));

    private void Inject(Decision decision)
    {
        world.Filter.TryBegin(decision);
        FaultContext fault = new(
            world, this, _budget, decision, _draw.At((int)decision.Fault).At(decision.Number));
        if (decision.Kind == DecisionKind.Blow)
        {
            // Injects after all other events of this instant, because one of them may be the trigger event.
            fault.Later(Duration.Zero, () => new EventTriggeredFault(fault).Inject(decision.To, decision.Part));
        }
        else
        {
            FaultCatalogue.Inject(decision.Fault, fault);
        }

        world.Filter.SetCause(null);
    }

    /// <summary>Registers a trigger.</summary>
    public void Add(IFaultTrigger trigger) => _triggers.Add(trigger);

    /// <summary>Unregisters a trigger.</summary>
    public void Remove(IFaultTrigger trigger)
    {
        trigger.End();
        _triggers.Remove(trigger);
    }

    /// <summary>Notifies the triggers that a server's state has changed, so that they may inject a fault.</summary>
    private void Observe(in ServerObservation seen)
    {
        MemberChanges.Observe(seen);
        ElectionSteps steps = _elections.StepsIn(seen);
        foreach (IFaultTrigger trigger in _triggers)
        {
            trigger.Observe(seen);
            if (steps != ElectionSteps.None)
            {
                trigger.ObserveElection(seen.Server, steps);
            }
        }
    }

    /// <summary>Passes a sent message to the components that may replay it, or wait for it.</summary>
    private void Sent(int from, in Envelope envelope)
    {
        Responses?.Record(from, envelope);
        ElectionSteps steps = _elections.StepsIn(from, envelope);
        foreach (IFaultTrigger trigger in _triggers)
        {
            trigger.Sent(from, envelope);
            if (steps != ElectionSteps.None)
            {
                trigger.ObserveElection(from, steps);
            }
        }
    }

    /// <summary>Notifies the triggers that a server has started, so that they may inject a fault.</summary>
    private void Started(int server)
    {
        foreach (IFaultTrigger trigger in _triggers)
        {
            trigger.Started(server);
        }
    }

    /// <summary>Executes a scheduled action that is due.</summary>
    private void RunScheduled(int slot)
    {
        ScheduledAction scheduled = _actions.Take(slot);
        bool isTooLate = _isStopped || (_isHealed && !scheduled.RunsWhenQuiet);
        if (!scheduled.HasRun && (!isTooLate || scheduled.IsRestart))
        {
            _pendingEnds.Remove(slot);
            Execute(scheduled);
        }
    }

    /// <summary>Schedules an action that is not a fault. It is dropped if the fault phase ends first.</summary>
    public void Later(Duration span, Action action) =>
        Schedule(span, new ScheduledAction(action, IsRestart: false, Cause: null) { RunsWhenQuiet = true });

    /// <summary>Schedules an action. It is dropped if the quiet period begins or the fault phase ends first.</summary>
    public void Later(Duration span, int? cause, Action action) =>
        Schedule(span, new ScheduledAction(action, IsRestart: false, cause));

    /// <summary>Schedules an action that ends a fault. If the fault phase ends first, it runs then.</summary>
    public void EndLater(Duration span, int? cause, Action end)
    {
        ScheduledAction scheduled = new(end, IsRestart: false, cause);
        _pendingEnds.Add(Schedule(span, scheduled), scheduled);
    }

    /// <summary>
    /// Schedules the restart of a server, by default in 1 s. After the fault phase it ends only the outage for which it was
    /// planned, because the last checks of a run stop servers and rely on their staying down.
    /// </summary>
    public void RestartLater(int server, Duration? span = null, int? cause = null)
    {
        SimServer down = world.At(server);
        int? outage = down.IsUp ? null : down.Incarnation;
        Schedule(span ?? Duration.Seconds(1), new ScheduledAction(Restart, IsRestart: true, cause));

        void Restart()
        {
            if (!_isStopped || down.Incarnation == outage)
            {
                world.Restart(server);
            }
        }
    }

    private void Subscribe(WorldListeners listeners)
    {
        listeners.OfServers.Observe += Observe;
        listeners.OfServers.Sent += Sent;
        listeners.OfClones.Sent += Sent;
        listeners.Started += Started;
        listeners.EventDue += (in due) =>
        {
            if (due.Kind == SimEventKind.Fault)
            {
                Inject(due.Slot);
            }
            else if (due.Kind == SimEventKind.FaultEnd)
            {
                RunScheduled(due.Slot);
            }
        };
    }

    private void EndAll()
    {
        foreach (ScheduledAction scheduled in _pendingEnds.Values.ToArray())
        {
            scheduled.HasRun = true;
            Execute(scheduled);
        }

        _pendingEnds.Clear();
    }

    private void Execute(ScheduledAction scheduled)
    {
        int? before = world.Filter.SetCause(scheduled.Cause);
        scheduled.Action();
        world.Filter.SetCause(before);
    }

    private int Schedule(Duration span, ScheduledAction scheduled)
    {
        int slot = _actions.Put(scheduled);
        world.Timeline.Schedule(world.Timeline.Now + span.Nanos, SimEventKind.FaultEnd, slot: slot);
        return slot;
    }

    // Schedules the next selected decision of a kind, at its original time. As in a complete run, it is scheduled only
    // now, so that events of the same moment keep their order.
    private void ScheduleSelected(FaultKind kind, int from)
    {
        for (int i = from; _selected is not null && i < _selected.Count; i++)
        {
            if (_selected[i].Fault == kind)
            {
                world.Timeline.Schedule(_selected[i].At.Nanos, SimEventKind.Fault, slot: i);
                return;
            }
        }
    }

    private void ScheduleNext(FaultKind kind)
    {
        if (_selected is not null)
        {
            return;
        }

        ulong number = ++_counts[(int)kind];
        Draw draw = _draw.At((int)kind).At(number);
        Duration gap = draw.Around(InjectionKey.Gap, FaultRates.MeanInterval(world.Seed, plan, kind));
        if (number == 1 && MustInject(kind))
        {
            // The kind was requested by name, so it should be injected in the first half of the run.
            Duration soon = draw.Between(InjectionKey.FirstGap, Duration.Zero, duration / 2);
            if (soon < gap)
            {
                gap = soon;
            }
        }

        long now = world.Timeline.Now;
        long due = now + gap.Nanos;
        _dueAt[(int)kind] = due;
        bool isRetry = MustInject(kind) && number > 1;
        Schedule(kind, isRetry ? Math.Min(now + _retryInterval.Nanos, due) : due);
    }

    private void Schedule(FaultKind kind, long at) => world.Timeline.Schedule(at, SimEventKind.Fault, slot: (int)kind);

    private sealed record ScheduledAction(Action Action, bool IsRestart, int? Cause)
    {
        /// <summary>Whether the action runs even during the quiet period.</summary>
        public bool RunsWhenQuiet { get; init; }

        /// <summary>Whether the action has already run, ahead of its scheduled time.</summary>
        public bool HasRun { get; set; }
    }
}
