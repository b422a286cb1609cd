using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Waits for trigger events on servers, and injects a fault shortly after about half of these events. A multi-step operation is
/// most vulnerable at these points, and random faults seldom hit the few milliseconds that matter.
/// </summary>
internal sealed class EventTriggeredFault(FaultContext fault) : IFaultTrigger
{
    private const int PlainTriggers = 11;
    private const int CoupledTriggers = 4;
    private const int ActionCount = 6;

    // The part of a trigger event's draw that belongs to the second injection.
    private const int SecondPart = 1;

    // An injection's part number encodes its action, so that it behaves the same when shrinking removes the others. Each
    // special action below has its own range of FamilyStride part numbers. Lower numbers select one of the six common actions.
    private const int FamilyStride = 1_000_000;
    private const int Transfer = 1;
    private const int CrashBeforeSync = 2;
    private const int LateResponses = 3;
    private const int Restart = 4;
    private const int RemoveOrWipe = 5;

    // A fault that was requested by name must be injected, so it waits for appends, which happen in every world.
    private readonly TriggerEvent _trigger = fault.MustInject ? TriggerEvent.Appends : DrawTrigger(fault.Draw);
    private readonly int _action = fault.Draw.Below(EventFaultKey.FirstAction, ActionCount);
    private readonly int? _secondAction =
        fault.Draw.PerMille(EventFaultKey.HasSecond, 300) ? fault.Draw.Below(EventFaultKey.Second, ActionCount) : null;

    private readonly Duration _delay = fault.Draw.Below(EventFaultKey.Delay, 5) switch
    {
        0 => Duration.Zero,
        1 => Duration.Microseconds(300),
        2 => Duration.Milliseconds(2),
        3 => Duration.Milliseconds(15),
        _ => Duration.Milliseconds(100),
    };

    private readonly Duration _span = Duration.Milliseconds(20L << fault.Draw.Below(EventFaultKey.ActionSpan, 9));
    private int _count;
    private int _provocations;
    private bool _isStopped;

    public void Provoke()
    {
        int family = _trigger switch
        {
            TriggerEvent.Transfers or TriggerEvent.LateResponses => Transfer,
            TriggerEvent.RestartedUnsynced => Restart,
            TriggerEvent.Promoted or TriggerEvent.AddedAgain => RemoveOrWipe,
            _ => 0,
        };
        if (family == 0 || _isStopped)
        {
            return;
        }

        int part = PartOf(family, ++_provocations);
        Draw draw = DrawOf(part);
        Inject(draw.Below(ProvokedKey.Victim, fault.World.ServerCount), part);
        fault.Later(draw.Around(ProvokedKey.Gap, Duration.Milliseconds(family == RemoveOrWipe ? 5_000 : 700)), Provoke);
    }

    public void End() => _isStopped = true;

    public void Started(int server)
    {
        int part = PartOf(CrashBeforeSync, ++_count);
        if (_trigger == TriggerEvent.RestartedUnsynced && DrawOf(part).PerMille(RestartedKey.IsInjected, 500))
        {
            Inject(server, part);
        }
    }

    public void Observe(in ServerObservation seen)
    {
        if (SubjectOf(seen) is int subject)
        {
            Fire(subject);
        }
    }

    public void ObserveElection(int server, ElectionSteps steps)
    {
        ElectionSteps awaited = _trigger switch
        {
            TriggerEvent.Elected or TriggerEvent.Elected2 or TriggerEvent.Elected3 or TriggerEvent.LateResponses =>
                ElectionSteps.Won,
            TriggerEvent.Voted => ElectionSteps.Voted,
            _ => ElectionSteps.None,
        };
        if ((steps & awaited) != ElectionSteps.None)
        {
            Fire(server);
        }
    }

    // Schedules the injections for one occurrence of the trigger event.
    private void Fire(int subject)
    {
        if (_trigger == TriggerEvent.LateResponses)
        {
            // Targets the new leader and all servers that may have led before.
            for (int server = 0; server < fault.World.ServerCount; server++)
            {
                int recipient = server;
                int number = PartOf(LateResponses, ++_count);
                fault.Later(DrawOf(number).Around(ActionKey.Delay, _delay), () => Inject(recipient, number));
            }

            return;
        }

        int part = PartOf(family: 0, ++_count);
        Draw draw = DrawOf(part);
        if (draw.PerMille(ActionKey.IsInjected, 500))
        {
            // In one of four cases, the target is a random server instead of the subject of the event.
            int victim = draw.PerMille(ActionKey.HasRandomTarget, 250)
                ? draw.Below(ActionKey.RandomTarget, fault.World.ServerCount)
                : subject;
            fault.Later(draw.Around(ActionKey.Delay, _delay), () => Inject(victim, part));
            if (_secondAction is not null && fault.World.ServerCount > 1)
            {
                int other = (victim + 1 + draw.Below(ActionKey.Other, fault.World.ServerCount - 1)) % fault.World.ServerCount;
                fault.Later(draw.Around(ActionKey.OtherDelay, _delay), () => Inject(other, part + 1));
            }
        }
    }

    /// <summary>Injects one fault into a server. The part number selects the action, whichever server is the target.</summary>
    public void Inject(int victim, int part)
    {
        World world = fault.World;
        if (!world.IsUp(victim))
        {
            return;
        }

        if (fault.Decision.Kind == DecisionKind.Strike)
        {
            world.Filter.Decisions?.TriggeredInjections.Add(Decision.Blow(fault.Decision.Number, part, victim, world.Now));
        }

        Draw draw = DrawOf(part);
        if (part / 2 > FamilyStride)
        {
            InjectSpecial(victim, part / 2 / FamilyStride, draw);
            return;
        }

        Action onEffect = EffectCounter();
        bool isSecond = part % 2 != 0;
        int action = isSecond && _secondAction is int second ? second : _action;
        Duration span = draw.Around(ActionKey.Span, _span);
        switch (action)
        {
            case 0:
                fault.CrashAndRestart(victim, span);
                onEffect();
                break;
            case 1:
                fault.KillAndRestart(victim, span);
                onEffect();
                break;
            case 2:
                world.Disks.CrashAtIo(victim, 1 + draw.Below(ActionKey.Operation, 4), onEffect);
                break;
            case 3:
                world.Processes.Pause(victim, span, onEffect);
                break;
            case 4 when fault.Budget.CanLoseDisk(victim):
                world.Processes.Wipe(victim);
                onEffect();
                fault.RestartLater(victim, span);
                break;
            default:
                NetworkFaults.IsolateFor(fault, victim, span, onEffect);
                fault.KeepQuerying(victim, span, draw);
                break;
        }
    }

    // Executes an action that is specific to one trigger event.
    private void InjectSpecial(int victim, int family, Draw draw)
    {
        World world = fault.World;
        switch (family)
        {
            case Transfer:
                string target = world.AddressOf(draw.Below(ProvokedKey.Target, world.ServerCount)).Value;
                fault.Send(victim, new TransferLeadershipRequest(null, target));
                break;
            case CrashBeforeSync:
                SimDiskCrash loss = (SimDiskCrash)(1 + draw.Below(RestartedKey.Loss, (int)SimDiskCrash.Each));
                world.Disks.CrashBeforeSync(victim, loss, EffectCounter(TriggerEvent.RestartedUnsynced));
                break;
            case LateResponses when fault.ReplayResponses(victim):
                EffectCounter(TriggerEvent.LateResponses)();
                break;
            case Restart:
                fault.CrashAndRestart(victim, draw.Around(ProvokedKey.Down, Duration.Milliseconds(50)));
                break;
            case RemoveOrWipe when draw.PerMille(ProvokedKey.IsWiped, 500) && fault.Budget.CanLoseDisk(victim):
                world.Processes.Wipe(victim);
                fault.RestartLater(victim, draw.Around(ProvokedKey.Down, Duration.Milliseconds(50)));
                break;
            case RemoveOrWipe:
                OperatorFaults.TryRemove(fault, world.Leader ?? victim, victim);
                break;
        }
    }

    // Returns a callback that counts the injection at its first effect, and records coverage of the trigger event.
    private Action EffectCounter(TriggerEvent? trigger = null) =>
        fault.NewEffectCounter() + (() => fault.World.Listeners.FaultTriggered?.Invoke(trigger ?? _trigger));

    // Returns the server that the trigger event concerns; null if the observation is not the awaited event.
    private int? SubjectOf(in ServerObservation seen) => _trigger switch
    {
        TriggerEvent.Promoted => fault.MemberChanges.Promoted,
        TriggerEvent.AddedAgain => fault.MemberChanges.AddedAgain,
        _ => IsTriggeredBy(seen) ? seen.Server : null,
    };

    private bool IsTriggeredBy(in ServerObservation seen) => _trigger switch
    {
        TriggerEvent.NewConfiguration => fault.MemberChanges.Change is not null,
        TriggerEvent.ChangesMembers => fault.MemberChanges.Change is { IsOnLeader: true },

        // DotNext sends all new entries at once, so a log that loses entries seldom gets shorter.
        TriggerEvent.TruncatesLog when !fault.World.Options.Engine.IsBuiltIn => seen.ChangedFrom <= seen.Before.LastIndex,
        TriggerEvent.TruncatesLog => (seen.Changes & RaftChanges.Truncated) != RaftChanges.None,
        TriggerEvent.NewSnapshot => seen.Now.Snapshot != seen.Before.Snapshot,
        TriggerEvent.Transfers => !seen.Now.TransferTarget.IsNone && seen.Before.TransferTarget.IsNone,
        TriggerEvent.FirstCommit => seen.Now.HasCommittedThisTerm && !seen.Before.HasCommittedThisTerm,
        TriggerEvent.Appends => seen.Now.Role == RaftRole.Leader && seen.Now.LastIndex > seen.Before.LastIndex,
        _ => false,
    };

    // Three of ten event-triggered faults couple two faults. The others are drawn as if coupled faults did not exist.
    private static TriggerEvent DrawTrigger(Draw draw) => draw.PerMille(EventFaultKey.IsCoupled, 300)
        ? TriggerEvent.Promoted + draw.Below(EventFaultKey.Coupled, CoupledTriggers)
        : (TriggerEvent)draw.Below(EventFaultKey.Trigger, PlainTriggers);

    private static int PartOf(int family, int number) => 2 * ((family * FamilyStride) + number);

    // Each occurrence of the event has its own draw, and so has its second injection.
    private Draw DrawOf(int part) => part % 2 == 0 ? fault.Draw.At(part / 2) : fault.Draw.At(part / 2).At(SecondPart);

    // Draw keys for the event-triggered fault as a whole.
    private abstract class EventFaultKey : TriggerKey
    {
        public const ushort Trigger = 5;
        public const ushort FirstAction = 6;
        public const ushort Delay = 7;
        public const ushort ActionSpan = 8;
        public const ushort HasSecond = 10;
        public const ushort Second = 11;
        public const ushort IsCoupled = 12;
        public const ushort Coupled = 13;
    }

    // Draw keys for a common action. Key 9 is reserved: a second injection shares its draw with the first query to a server that
    // the first injection has isolated.
    private static class ActionKey
    {
        public const ushort IsInjected = 1;
        public const ushort HasRandomTarget = 2;
        public const ushort RandomTarget = 3;
        public const ushort Delay = 4;
        public const ushort Span = 5;
        public const ushort Operation = 6;
        public const ushort Other = 7;
        public const ushort OtherDelay = 8;
    }

    // Draw keys for an action that provokes the trigger event.
    private static class ProvokedKey
    {
        public const ushort Victim = 1;
        public const ushort Target = 2;
        public const ushort Gap = 3;
        public const ushort Down = 5;
        public const ushort IsWiped = 6;
    }

    // Draw keys for an injection into a server that has just started.
    private static class RestartedKey
    {
        public const ushort IsInjected = 1;
        public const ushort Loss = 2;
    }
}
