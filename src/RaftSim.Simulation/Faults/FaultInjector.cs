using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Injects the faults of a plan into a world. The time, target, severity and duration of the n-th fault of a kind depend only on
/// the seed, the kind and n. So leaving out one fault does not change the others.
/// </summary>
internal sealed class FaultInjector(SimWorld world, FaultPlan plan, Duration duration)
{
    // How soon a kind that was requested by name is retried if it found no target.
    private static readonly Duration _again = Duration.Milliseconds(500);

    // How many of 1000 worlds with a quiet period before the end of the fault phase heal all active faults at its start.
    private const int CalmPerMille = 700;

    private readonly Draw _draw = Draw.Of(world.Seed, Concern.Fault);
    private readonly ulong[] _counts = new ulong[FaultCounts.Kinds.Length];
    private readonly long[] _dueAt = new long[FaultCounts.Kinds.Length];
    private readonly FaultBudget _budget = new(world, IsReckless(world.Seed, plan));
    private readonly SlotPool<Ending> _endings = new();
    private readonly SortedDictionary<int, Ending> _open = [];
    private readonly List<ILookout> _lookouts = [];
    private readonly PerServer<TokenGate?> _gates = new(_ => null);
    private readonly IReadOnlyList<Decision>? _only = world.Filter.OnlyStrikes;
    private Func<bool>? _awaited;
    private long _halfAt;
    private bool _isResting;
    private bool _isCalm;
    private bool _isStopped;

    /// <summary>The average duration of faults that last for a while.</summary>
    public Duration SpanMean { get; } = SpanOf(world.Seed, plan);

    /// <summary>
    /// Returns the average duration of faults in the world of a seed. It is 3 s in most worlds, and always if the kinds
    /// were requested by name.
    /// </summary>
    public static Duration SpanOf(ulong seed, FaultPlan plan) => Draw.Of(seed, Concern.Swarm).Below(PlanKey.SpanMean, 8) switch
    {
        0 when plan.IsSwarm => Duration.Milliseconds(300),
        1 when plan.IsSwarm => Duration.Seconds(12),
        2 when plan.IsSwarm => Duration.Seconds(48),
        _ => Duration.Seconds(3),
    };

    /// <summary>Returns whether disks may be lost while servers seem dead: in one of eight worlds of a swarm.</summary>
    public static bool IsReckless(ulong seed, FaultPlan plan) =>
        plan.IsSwarm && Draw.Of(seed, Concern.Swarm).Below(PlanKey.IsReckless, 8) == 0;

    /// <summary>Finds the servers that are promoted or added again.</summary>
    public Arrivals Arrivals { get; } = new(world);

    /// <summary>The latest responses, for replay; null if the world has no event-triggered faults.</summary>
    public KeptAnswers? Answers { get; } = plan.KindsOf(world.Seed).Contains(FaultKind.Ambush) ? new KeptAnswers(world) : null;

    /// <summary>Whether the kinds of faults were requested by name.</summary>
    public bool IsByName => !plan.IsSwarm;

    /// <summary>Returns whether a kind was requested by name and has not been injected yet.</summary>
    public bool IsOverdue(FaultKind kind) => !plan.IsSwarm && world.Faults[kind] == 0;

    /// <summary>Returns the access control of a server; null if the server is down.</summary>
    public TokenGate? GateOf(int server) => _gates[server] = _gates[server] switch
    {
        { IsOpen: true } open => open,
        _ => world.IsUp(server) ? new TokenGate(world, server) : null,
    };

    /// <summary>Returns whether the remaining servers can make progress.</summary>
    public bool IsRecoverable() => _budget.IsRecoverable();

    public void Begin()
    {
        IReadOnlyList<FaultKind> kinds = plan.KindsOf(world.Seed);
        world.Network.Options = FaultRates.Worsen(world.Seed, kinds, world.Network.Options);
        _halfAt = world.Timeline.Now + (duration.Nanos / 2);
        foreach (FaultKind kind in kinds.Where(FaultCatalogue.Strikes))
        {
            ScheduleNext(kind);
        }

        foreach (FaultKind kind in FaultCounts.Kinds)
        {
            ScheduleOnly(kind, 0);
        }
    }

    /// <summary>Defers all injections until a condition is true, but for half of the run at most.</summary>
    public void WaitFor(Func<bool> isSo) => _awaited = isSo;

    /// <summary>
    /// Begins the quiet period: stops new faults and random message loss. In most worlds all active faults are healed, too, and
    /// every server is started; in the others they run to their scheduled end.
    /// </summary>
    public void Rest()
    {
        _isResting = true;
        world.Network.Options = world.Options.Network;
        foreach (ILookout lookout in _lookouts.ToArray())
        {
            Remove(lookout);
        }

        _isCalm = _draw.PerMille(Draw.OnlyValue, CalmPerMille);
        if (_isCalm)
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
        _isStopped = true;
        EndAll();
    }

    /// <summary>
    /// Injects the next fault of a kind. In a run with selected decisions only, <paramref name="slot"/> is the position of the
    /// decision.
    /// </summary>
    public void Strike(int slot)
    {
        if (_isResting || _isStopped)
        {
            return;
        }

        if (_only is not null)
        {
            Strike(_only[slot]);
            ScheduleOnly(_only[slot].Fault, slot + 1);
            return;
        }

        FaultKind kind = (FaultKind)slot;
        if (world.Timeline.Now < _dueAt[slot] && !IsOverdue(kind))
        {
            // The previous fault has had its effect by now, so this one waits until it is due.
            Schedule(kind, _dueAt[slot]);
            return;
        }

        _awaited = _awaited?.Invoke() == false && world.Timeline.Now < _halfAt ? _awaited : null;
        if (_awaited is not null || GivesWay(kind))
        {
            Schedule(kind, world.Timeline.Now + _again.Nanos);
            return;
        }

        Strike(Decision.Strike(kind, _counts[slot], world.Now));
        ScheduleNext(kind);
    }

    // Returns whether a kind must wait because another kind, which was requested by name, has not been injected yet. That kind
    // may need a quiet moment, which the others would never leave it.
    private bool GivesWay(FaultKind kind) => !plan.IsSwarm && world.Timeline.Now >= _halfAt && !IsOverdue(kind)
        && plan.Kinds.Any(other => FaultCatalogue.Strikes(other) && IsOverdue(other));

    private void Strike(Decision decision)
    {
        world.Filter.Begins(decision);
        FaultStrike strike = new(
            world, this, _budget, decision, _draw.At((int)decision.Fault).At(decision.Number));
        if (decision.Kind == DecisionKind.Blow)
        {
            // Injects after all other events of this instant, because one of them may be the trigger event.
            strike.Later(Duration.Zero, () => new Ambush(strike).Strike(decision.To, decision.Part));
        }
        else
        {
            FaultCatalogue.Strike(decision.Fault, strike);
        }

        world.Filter.Follows(null);
    }

    /// <summary>Registers a trigger.</summary>
    public void Add(ILookout lookout) => _lookouts.Add(lookout);

    /// <summary>Unregisters a trigger.</summary>
    public void Remove(ILookout lookout)
    {
        lookout.End();
        _lookouts.Remove(lookout);
    }

    /// <summary>Notifies the triggers that a server has changed, so that they may inject a fault.</summary>
    public void Noticed(in ServerObservation seen)
    {
        foreach (ILookout lookout in _lookouts)
        {
            lookout.Notice(seen);
        }

        Arrivals.Remember(seen);
    }

    /// <summary>Passes a sent message to the components that may replay it.</summary>
    public void Sent(int from, in Envelope envelope)
    {
        Answers?.Keep(from, envelope);
        foreach (ILookout lookout in _lookouts)
        {
            lookout.Sent(from, envelope);
        }
    }

    /// <summary>Notifies the triggers that a server has started, so that they may inject a fault.</summary>
    public void Started(int server)
    {
        foreach (ILookout lookout in _lookouts)
        {
            lookout.Started(server);
        }
    }

    /// <summary>Executes a scheduled action that is due.</summary>
    public void Due(int slot)
    {
        Ending ending = _endings.Take(slot);
        bool isTooLate = _isStopped || (_isCalm && !ending.IsPlanned);
        if (!ending.IsOver && (!isTooLate || ending.IsRestart))
        {
            _open.Remove(slot);
            Carry(ending);
        }
    }

    /// <summary>Schedules an action that is not a fault. It is dropped if the fault phase ends first.</summary>
    public void Later(Duration span, Action action) =>
        Schedule(span, new Ending(action, IsRestart: false, Cause: null) { IsPlanned = true });

    /// <summary>Schedules an action. It is dropped if the quiet period begins or the fault phase ends first.</summary>
    public void Later(Duration span, int? cause, Action action) =>
        Schedule(span, new Ending(action, IsRestart: false, cause));

    /// <summary>Schedules an action that ends a fault. If the fault phase ends first, it runs then.</summary>
    public void EndLater(Duration span, int? cause, Action end)
    {
        Ending ending = new(end, IsRestart: false, cause);
        _open.Add(Schedule(span, ending), ending);
    }

    /// <summary>
    /// Schedules the restart of a server, by default in 1 s. After the fault phase it ends only the outage for which it was
    /// planned, because the last checks of a run stop servers and rely on their staying down.
    /// </summary>
    public void RestartLater(int server, Duration? span = null, int? cause = null)
    {
        SimServer down = world.At(server);
        int? outage = down.IsUp ? null : down.Incarnation;
        Schedule(span ?? Duration.Seconds(1), new Ending(Restart, IsRestart: true, cause));

        void Restart()
        {
            if (!_isStopped || down.Incarnation == outage)
            {
                world.Restart(server);
            }
        }
    }

    private void EndAll()
    {
        foreach (Ending ending in _open.Values.ToArray())
        {
            ending.IsOver = true;
            Carry(ending);
        }

        _open.Clear();
    }

    private void Carry(Ending ending)
    {
        int? before = world.Filter.Follows(ending.Cause);
        ending.Action();
        world.Filter.Follows(before);
    }

    private int Schedule(Duration span, Ending ending)
    {
        int slot = _endings.Put(ending);
        world.Timeline.Schedule(world.Timeline.Now + span.Nanos, SimEventKind.FaultEnd, slot: slot);
        return slot;
    }

    // Schedules the next selected decision of a kind, at its original time. As in a complete run, it is scheduled only
    // now, so that events of the same moment keep their order.
    private void ScheduleOnly(FaultKind kind, int from)
    {
        for (int i = from; i < _only?.Count; i++)
        {
            if (_only[i].Fault == kind)
            {
                world.Timeline.Schedule(_only[i].At.Nanos, SimEventKind.Fault, slot: i);
                return;
            }
        }
    }

    private void ScheduleNext(FaultKind kind)
    {
        if (_only is not null)
        {
            return;
        }

        ulong number = ++_counts[(int)kind];
        Draw draw = _draw.At((int)kind).At(number);
        Duration gap = draw.Around(StrikeKey.Gap, FaultRates.MeanGap(world.Seed, plan, kind));
        if (number == 1 && IsOverdue(kind))
        {
            // The kind was requested by name, so it should be injected in the first half of the run. An old release may be gone
            // after the first tenth.
            Duration soon = draw.Between(StrikeKey.FirstGap, Duration.Zero, duration / (kind == FaultKind.OldRelease ? 10 : 2));
            gap = gap < soon ? gap : soon;
        }

        long now = world.Timeline.Now;
        _dueAt[(int)kind] = now + gap.Nanos;
        Schedule(kind, IsOverdue(kind) && number > 1 ? Math.Min(now + _again.Nanos, now + gap.Nanos) : now + gap.Nanos);
    }

    private void Schedule(FaultKind kind, long at) => world.Timeline.Schedule(at, SimEventKind.Fault, slot: (int)kind);

    private sealed record Ending(Action Action, bool IsRestart, int? Cause)
    {
        /// <summary>Whether the action runs even during the quiet period.</summary>
        public bool IsPlanned { get; init; }

        /// <summary>Whether the action has already run, ahead of its scheduled time.</summary>
        public bool IsOver { get; set; }
    }
}
