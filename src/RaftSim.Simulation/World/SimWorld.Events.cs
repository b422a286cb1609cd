using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

// The event loop: carries out one event after the other, and stops at the first violation.
public sealed partial class SimWorld
{
    // Even hundreds of simultaneous requests cause only a few thousand events.
    private const int EventsOfMomentMax = 100_000;

    private readonly OutputDigest _digest = new();
    private long _moment;
    private int _eventsOfMoment;

    /// <summary>
    /// Called before every event; if it returns true, the run ends, as after Ctrl+C: <see cref="RunFor"/>,
    /// <see cref="RunUntil"/> and <see cref="Run"/> throw <see cref="OperationCanceledException"/>. No event is lost,
    /// so the world can continue from there, but a <see cref="Run"/> is over. Default: no callback.
    /// </summary>
    public Func<bool>? IsCancelled { get; set; }

    /// <summary>
    /// Runs the world for a period of time; throws <see cref="SimulationFailedException"/> if a rule is violated.
    /// </summary>
    public void RunFor(Duration span)
    {
        Rule.RequireNotNegative(span, nameof(span));
        long until = checked(Timeline.Now + span.Nanos);
        RequireIntact();
        Watched(() =>
        {
            while (TryAdvance(until, out SimEvent next))
            {
                Dispatch(next);
            }
        });
    }

    /// <summary>
    /// Runs the world until a condition is true, which is checked after every event. Returns false if this takes longer
    /// than <paramref name="limit"/>. Throws <see cref="SimulationFailedException"/> if a rule is violated.
    /// </summary>
    public bool RunUntil(Func<bool> condition, Duration limit)
    {
        ArgumentNullException.ThrowIfNull(condition);
        Rule.RequireNotNegative(limit, nameof(limit));
        long until = checked(Timeline.Now + limit.Nanos);
        RequireIntact();
        bool holds = condition();
        Watched(() =>
        {
            while (!holds && TryAdvance(until, out SimEvent next))
            {
                Dispatch(next);
                holds = condition();
            }
        });
        return holds;
    }

    private bool TryAdvance(long until, out SimEvent next)
    {
        if (IsCancelled?.Invoke() == true)
        {
            throw new OperationCanceledException($"the run was cancelled after {Now.Rounded()}");
        }

        return Timeline.TryAdvance(until, out next);
    }

    private void Dispatch(in SimEvent next)
    {
        RequireThatTimePasses(next.Time);
        _underFaults?.Look(next.Time);
        _reconnections?.Look(next.Time);
        SimServer server = At(next.Server);
        bool isCurrent = server.IsUp && server.Incarnation == next.Incarnation;
        switch (next.Kind)
        {
            case SimEventKind.Deliver:
                Deliver(server, next);
                break;
            case SimEventKind.Disk:
                CompleteDisk(server, next);
                break;
            case SimEventKind.Restart when server.RestartAt == next.Time:
                Restart(server.Number);
                break;
            case SimEventKind.Applied when isCurrent:
                Note(next, 0);
                IReadOnlyList<ServerInput> reports = CarryOut(server, next.Slot);
                for (int i = 0; i < reports.Count; i++)
                {
                    Take(server, reports[i]);
                }

                break;
            case SimEventKind.Deadline when isCurrent:
                MeetDeadline(server, next);
                break;
            case SimEventKind.Resume when isCurrent:
                Resume(server, next);
                break;
            case SimEventKind.Refused when isCurrent:
                Refuse(server, next);
                break;
            case SimEventKind.Workload:
                SimCallers.Guard(_workload!.Next);
                break;
            case SimEventKind.Caller:
                Callers.Run(next.Slot);
                break;
            case SimEventKind.Job:
                Jobs!.Next();
                break;
            case SimEventKind.Fault:
                _injector!.Strike(next.Slot);
                break;
            case SimEventKind.FaultEnd:
                _injector!.Due(next.Slot);
                break;
        }
    }

    private void Deliver(SimServer server, in SimEvent next)
    {
        if (Network.TryReceive(next.Slot, out int from, out Envelope envelope) && server.IsUp
            && ReleaseOf(server)?.TryReduce(ref envelope) != false)
        {
            Note(next, ((ulong)from << 32) | (uint)next.Slot);
            TellMessage(server, from, envelope);
            Take(server, ServerInput.Received(envelope));
        }
    }

    // A server that always has more to do at the same moment would keep the world there forever.
    private void RequireThatTimePasses(long time)
    {
        _eventsOfMoment = time == _moment ? _eventsOfMoment + 1 : 0;
        _moment = time;
        if (_eventsOfMoment > EventsOfMomentMax)
        {
            throw new ViolationException(
                "time-passes", $"more than {EventsOfMomentMax} events at one instant: virtual time does not advance");
        }
    }

    private IReadOnlyList<ServerInput> CarryOut(SimServer server, int slot)
    {
        try
        {
            if (slot != 0)
            {
                return server.Apply!.FinishQuery(slot);
            }

            return server.Apply!.Machine is IDiskStateMachine machine ? CarryOutOnDisk(server, machine) : server.Apply.CarryOut();
        }
        catch (Exception exception) when (exception is not ViolationException)
        {
            throw Thrown(server, exception);
        }
    }

    private static ViolationException Thrown(SimServer server, Exception exception) =>
        new("no-exceptions", $"server {server.Number} threw {exception}");

    // Adds everything that matters to the hash: the time, the kind, the server, and a summary of the event.
    private void Note(in SimEvent happened, ulong gist)
    {
        _events++;
        if (Options.IsChecked)
        {
            _hash.Add(happened.Time);
            _hash.Add(((ulong)happened.Kind << 32) | (uint)happened.Server);
            _hash.Add(gist);
        }
    }

    // A message counts when it is sent, even if the network refuses or loses it.
    private void NoteSent(int from, in Envelope envelope)
    {
        _hash.Add(from);
        _hash.Add(_digest.Of(envelope));
        _announcements!.Offered(from, envelope);
        if (envelope.Message.Kind is ServerMessageKind.StatsRequest or ServerMessageKind.StatsReply)
        {
            Replies?.OffersStats(At(from), envelope);
        }
    }

    private void Take(SimServer server, in ServerInput input) => Take(server, new ReadOnlySpan<ServerInput>(in input));

    /// <summary>Passes inputs to a server for one step, now or when it is no longer busy.</summary>
    internal void Take(SimServer server, ReadOnlySpan<ServerInput> inputs)
    {
        if (!server.IsUp)
        {
            return;
        }

        if (server.BusyUntil <= Timeline.Now && server.InboxCount == 0)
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

    private void ScheduleResume(SimServer server)
    {
        server.Hold(Timeline.Now);
        if (!server.IsResumeScheduled)
        {
            server.IsResumeScheduled = true;
            Timeline.Schedule(server.BusyUntil, SimEventKind.Resume, server.Number, server.Incarnation);
        }
    }

    private void Resume(SimServer server, in SimEvent next)
    {
        server.IsResumeScheduled = false;
        if (server.BusyUntil > Timeline.Now)
        {
            ScheduleResume(server);
            return;
        }

        Note(next, (ulong)server.InboxCount);
        Step(server, server.Inbox);
        server.ClearInbox();
    }

    private void MeetDeadline(SimServer server, in SimEvent next)
    {
        if (server.DeadlineAt != next.Time)
        {
            // An earlier deadline has replaced this one, or it was met already.
            return;
        }

        server.DeadlineAt = long.MaxValue;
        if (server.Node!.NextDeadline > server.TimeAt(Timeline.Now))
        {
            ScheduleDeadline(server);
        }
        else if (server.BusyUntil > Timeline.Now || server.InboxCount > 0)
        {
            ScheduleResume(server);
        }
        else
        {
            Note(next, 0);
            Step(server, []);
        }
    }

    // Usually a deadline moves on before it is met, so only one that comes sooner needs an event of its own.
    private void ScheduleDeadline(SimServer server)
    {
        long due = server.Clock.WhenShows(server.Node!.NextDeadline);
        due = Math.Max(due, Timeline.Now);
        if (due < server.DeadlineAt && due != long.MaxValue)
        {
            server.DeadlineAt = due;
            Timeline.Schedule(due, SimEventKind.Deadline, server.Number, server.Incarnation);
        }
    }

    private void Step(SimServer server, ReadOnlySpan<ServerInput> inputs)
    {
        server.Steps++;
        NoteContacts(server, inputs);
        try
        {
            server.Node!.Handle(inputs, server.TimeAt(Timeline.Now));
        }
        catch (Exception exception) when (exception is not (ViolationException or SimulationFailedException))
        {
            throw Thrown(server, exception);
        }

        Duration busy = server.StepTime(Options.StepMean);
        if (busy > Duration.Zero)
        {
            Draw draw = Draw.Of(Seed, Concern.Pace).At(server.Number).At(server.Incarnation);
            Duration spent = draw.At(server.Steps).Around(Draw.OnlyValue, busy);
            server.BusyUntil = Math.Max(server.BusyUntil, Timeline.Now + spent.Nanos);
        }

        if (server.Failure is { } failure)
        {
            server.Failure = null;
            Fall(server, failure);
            return;
        }

        Replies?.Stepped(server);

        // The state of autopilot may have changed although that of Raft has not.
        KeptStatus? before = server.IsObserved ? server.Kept : null;
        if (!TryObserve(server) && server.IsObserved && Options.IsChecked)
        {
            _health.Look(server.Number, server.Status, server.Log);
        }

        if (server.IsObserved)
        {
            _announcements?.Stepped(server, before, inputs);
            Record?.Stepped(server);
            Jobs?.Stepped(server);
        }

        if (server.Node!.IsReadyToStop)
        {
            EndProcess(server);
            return;
        }

        ScheduleDeadline(server);
    }

    // Runs an action and reports a violation that occurs in it. The world must not be used after that.
    private void Watched(Action action)
    {
        try
        {
            action();
        }
        catch (ViolationException violation)
        {
            _violation = new Violation(violation.Checker, Now, violation.Message);
            Trace?.Write($"{Now} FAILED {violation.Checker}: {violation.Message}\n");
            Trace?.Flush();
            throw new SimulationFailedException(Result);
        }
    }

    private void RequireIntact()
    {
        if (_violation is not null)
        {
            throw new SimulationFailedException(Result);
        }
    }

    private static void Guard(SimServer server, Action action)
    {
        try
        {
            action();
        }
        catch (Exception exception) when (exception is not ViolationException)
        {
            throw Thrown(server, exception);
        }
    }
}
