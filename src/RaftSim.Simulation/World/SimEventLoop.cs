using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>The event loop: executes events sequentially, and stops at the first violation.</summary>
internal sealed class SimEventLoop(World world)
{
    /// <summary>The invariant that no code of a server throws.</summary>
    public const string NothingThrows = "no-exceptions";

    // Even hundreds of simultaneous requests cause only a few thousand events.
    private const int EventsPerInstantMax = 100_000;

    private readonly SlotPool<(object Work, SimProcess? Process)> _work = new();
    private long _instant;
    private int _eventsAtInstant;
    private long _events;
    private int _depth;
    private volatile ViolationException? _failure;

    public UserCodeWatch UserCode { get; } = new(world);

    /// <summary>Whether the caller is within an event, or within the condition of <see cref="RunUntil"/>.</summary>
    public bool IsRunning => _depth > 0;

    /// <inheritdoc cref="SimWorld.Events"/>
    public long Events => _events;

    /// <summary>The invariant violation that has ended the run, if any.</summary>
    public Violation? Violation { get; private set; }

    /// <inheritdoc cref="SimWorld.IsCancelled"/>
    public Func<bool>? IsCancelled { get; set; }

    /// <inheritdoc cref="SimWorld.RunFor"/>
    public void RunFor(Duration span)
    {
        Rule.RequireNotNegative(span, nameof(span));
        RunUntil(static () => false, span);
    }

    /// <inheritdoc cref="SimWorld.RunUntil"/>
    public bool RunUntil(Func<bool> condition, Duration limit)
    {
        ArgumentNullException.ThrowIfNull(condition);
        Rule.RequireNotNegative(limit, nameof(limit));
        long until = checked(world.Timeline.Now + limit.Nanos);
        ThrowIfViolated();
        world.Scope?.Enter();
        _depth++;
        try
        {
            bool holds = condition();
            RunChecked(() => UserCode.Run(() =>
            {
                while (!holds && TryAdvance(until, out SimEvent next))
                {
                    Dispatch(next);
                    ThrowIfFailing();
                    holds = condition();
                }
            }));
            return holds;
        }
        finally
        {
            _depth--;
        }
    }

    /// <summary>Fails the world when the running event has ended. Any thread may call this. Returns the first failure.</summary>
    public ViolationException FailSoon(ViolationException failure) => _failure ??= failure;

    public void ThrowIfFailing()
    {
        if (_failure is { } failure)
        {
            throw failure;
        }
    }

    // Mixes an event into the trace hash: its time, kind, server and summary.
    public void Record(in SimEvent simEvent, ulong summary)
    {
        _events++;
        if (world.Options.HashesContents)
        {
            world.Tracer.Mix(simEvent.Time);
            world.Tracer.Mix(((ulong)simEvent.Kind << 32) | (uint)simEvent.Server);
            world.Tracer.Mix(summary);
        }
    }

    /// <summary>Schedules the work of a process, or without one, an <see cref="Action"/> of the simulator.</summary>
    public void Schedule(long time, object work, SimProcess? process = null) =>
        world.Timeline.Schedule(time, SimEventKind.Work, slot: _work.Put((work, process)));

    public void Submit(SimServer server, in ServerInput input) => Submit(server, new ReadOnlySpan<ServerInput>(in input));

    /// <summary>Passes inputs to a server for one step, now or when it is no longer busy.</summary>
    public void Submit(SimServer server, ReadOnlySpan<ServerInput> inputs)
    {
        if (!server.IsUp)
        {
            return;
        }

        if (server.BusyUntil <= world.Timeline.Now && server.InboxCount == 0)
        {
            Step(server, inputs);
            return;
        }

        foreach (ref readonly ServerInput input in inputs)
        {
            server.Enqueue(input);
        }

        ScheduleResume(server);
    }

    public void ScheduleResume(SimServer server)
    {
        server.RecordDelayedInput(world.Timeline.Now);
        if (!server.IsResumeScheduled)
        {
            server.IsResumeScheduled = true;
            world.Timeline.Schedule(server.BusyUntil, SimEventKind.Resume, server.Number, server.Incarnation);
        }
    }

    public void Step(SimServer server, ReadOnlySpan<ServerInput> inputs)
    {
        server.Steps++;
        world.Observer.ObserveInputs(server, inputs);
        try
        {
            if (server.Engine is { } engine)
            {
                engine.Step(server.Node!, inputs, server.TimeAt(world.Timeline.Now));
            }
            else
            {
                server.Node!.Handle(inputs, server.TimeAt(world.Timeline.Now));
            }
        }
        catch (Exception exception)
            when (exception is not (ViolationException or SimulationFailedException or OutOfMemoryException))
        {
            throw ToViolation(server, exception);
        }

        Duration busy = server.InjectStepSlowdown(world.Options.StepMean);
        if (busy > Duration.Zero)
        {
            Draw draw = Draw.Of(world.Seed, RandomStream.StepTime).At(server.Number).At(server.Incarnation);
            Duration spent = draw.At(server.Steps).Around(Draw.OnlyValue, busy);
            server.BusyUntil = Math.Max(server.BusyUntil, world.Timeline.Now + spent.Nanos);
        }

        if (server.FatalError is { } failure)
        {
            server.FatalError = null;
            world.Processes.HandleFatalError(server, failure);
            return;
        }

        world.Listeners.Stepped?.Invoke(server);
        if (!world.Observer.TryObserve(server) && server.IsObserved)
        {
            world.Listeners.SteppedWithoutChange?.Invoke(server);
        }

        if (server.IsObserved)
        {
            world.Record?.RecordStep(server);
            world.Jobs?.Stepped(server);
        }

        if (server.Node!.IsReadyToStop)
        {
            world.Processes.EndProcess(server);
            return;
        }

        ScheduleDeadline(server);
    }

    // Runs an action and reports a violation that occurs in it. The world must not be used after that.
    public void RunChecked(Action action)
    {
        try
        {
            action();
        }
        catch (ViolationException violation)
        {
            Violation = new Violation(violation.Checker, world.Now, violation.Message);
            world.Trace?.Write($"{world.Now} FAILED {violation.Checker}: {violation.Message}\n");
            world.Trace?.Flush();
            throw new SimulationFailedException(world.Result);
        }
    }

    public static void Guard(SimServer server, Action action)
    {
        try
        {
            action();
        }
        catch (Exception exception) when (exception is not (ViolationException or OutOfMemoryException))
        {
            throw ToViolation(server, exception);
        }
    }

    private bool TryAdvance(long until, out SimEvent next)
    {
        if (IsCancelled?.Invoke() == true)
        {
            throw new OperationCanceledException($"the run was cancelled after {world.Now.Rounded()}");
        }

        return world.Timeline.TryAdvance(until, out next);
    }

    private void Dispatch(in SimEvent next)
    {
        RequireTimeAdvances(next.Time);
        world.Listeners.TimeAdvanced?.Invoke(next.Time);
        SimServer server = world.At(next.Server);
        bool isCurrent = server.IsUp && server.Incarnation == next.Incarnation;
        switch (next.Kind)
        {
            case SimEventKind.Deliver:
                Deliver(server, next);
                break;
            case SimEventKind.Disk:
                world.Disks.CompleteDisk(server, next);
                break;
            case SimEventKind.Restart when server.RestartAt == next.Time:
                world.Restart(server.Number);
                break;
            case SimEventKind.Applied when isCurrent:
                Record(next, 0);
                IReadOnlyList<ServerInput> completions = ExecuteApply(server, next.Slot);
                for (int i = 0; i < completions.Count; i++)
                {
                    Submit(server, completions[i]);
                }

                break;
            case SimEventKind.Deadline when isCurrent:
                HandleDeadline(server, next);
                break;
            case SimEventKind.Resume when isCurrent:
                Resume(server, next);
                break;
            case SimEventKind.Refused when isCurrent:
                world.Processes.RefuseConnection(server, next);
                break;
            case SimEventKind.ClientTimer:
                world.Clients.Run(next.Slot);
                break;
            case SimEventKind.Work:
                RunWork(next);
                break;
            case SimEventKind.Job:
                world.Jobs!.Next();
                break;
            case SimEventKind.Workload or SimEventKind.Fault or SimEventKind.FaultEnd:
                world.Listeners.EventDue?.Invoke(next);
                break;
        }
    }

    private void RunWork(in SimEvent next)
    {
        Record(next, 0);
        (object work, SimProcess? process) = _work.Take(next.Slot);
        if (process is null)
        {
            ((Action)work)();
        }
        else
        {
            process.Run(work);
        }
    }

    private void Deliver(SimServer server, in SimEvent next)
    {
        if (!world.Network.TryReceive(next.Slot, out int from, out Envelope envelope) || !server.IsUp)
        {
            return;
        }

        Record(next, ((ulong)from << 32) | (uint)next.Slot);
        world.Tracer.LogMessage(server, from, envelope);
        Submit(server, ServerInput.Received(envelope));
    }

    // Detects livelock: a server that keeps scheduling work at the same instant would stop virtual time forever.
    private void RequireTimeAdvances(long time)
    {
        _eventsAtInstant = time == _instant ? _eventsAtInstant + 1 : 0;
        _instant = time;
        if (_eventsAtInstant > EventsPerInstantMax)
        {
            throw new ViolationException(
                "time-passes", $"more than {EventsPerInstantMax} events at one instant: virtual time does not advance");
        }
    }

    private IReadOnlyList<ServerInput> ExecuteApply(SimServer server, int slot)
    {
        using UserCodeWatch.Call call = UserCode.Enter(server);
        try
        {
            if (slot != 0)
            {
                return server.Apply!.FinishQuery(slot);
            }

            return (server.Apply!.Machine, server.Services) switch
            {
                (IDiskStateMachine machine, _) => world.StateDirectories.ExecuteOnDisk(server, machine),
                (_, { } services) => services.Execute(server.Apply),
                _ => server.Apply.Execute(),
            };
        }
        catch (Exception exception) when (exception is not (ViolationException or OutOfMemoryException))
        {
            throw ToViolation(server, exception);
        }
    }

    private static ViolationException ToViolation(SimServer server, Exception exception) =>
        new(NothingThrows, $"server {server.Number} threw {exception}");

    private void Resume(SimServer server, in SimEvent next)
    {
        server.IsResumeScheduled = false;
        if (server.BusyUntil > world.Timeline.Now)
        {
            ScheduleResume(server);
            return;
        }

        Record(next, (ulong)server.InboxCount);
        server.Engine?.Process.Resume();
        server.Services?.Process.Resume();
        if (server.IsUp && server.Incarnation == next.Incarnation)
        {
            Step(server, server.Inbox);
            server.ClearInbox();
        }
    }

    private void HandleDeadline(SimServer server, in SimEvent next)
    {
        if (server.DeadlineAt != next.Time)
        {
            // An earlier deadline has replaced this one, or it has already fired.
            return;
        }

        server.DeadlineAt = long.MaxValue;
        if (server.Node!.NextDeadline > server.TimeAt(world.Timeline.Now))
        {
            ScheduleDeadline(server);
        }
        else if (server.BusyUntil > world.Timeline.Now || server.InboxCount > 0)
        {
            ScheduleResume(server);
        }
        else
        {
            Record(next, 0);
            Step(server, []);
        }
    }

    // A deadline is usually postponed before it fires, so only one that moves earlier needs a new event.
    private void ScheduleDeadline(SimServer server)
    {
        long due = server.Clock.SimTimeOf(server.Node!.NextDeadline);
        due = Math.Max(due, world.Timeline.Now);
        if (due < server.DeadlineAt && due != long.MaxValue)
        {
            server.DeadlineAt = due;
            world.Timeline.Schedule(due, SimEventKind.Deadline, server.Number, server.Incarnation);
        }
    }

    private void ThrowIfViolated()
    {
        if (Violation is not null)
        {
            throw new SimulationFailedException(world.Result);
        }
    }
}
