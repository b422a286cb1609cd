using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Waits for a trigger event on servers, and injects a fault into about half of them a moment later. A multi-step operation is
/// most vulnerable at these points, and random faults seldom hit the few milliseconds that matter.
/// </summary>
internal sealed class Ambush(FaultStrike strike) : ILookout
{
    private const int PlainOccasions = 11;
    private const int CoupledOccasions = 4;
    private const int Blows = 6;

    // The part of a trigger event's draw that belongs to the second injection.
    private const int SecondPart = 1;

    // An injection's part number determines its action, so that it behaves the same when the others are left out. Below the first
    // of these families, the action is one of the six common ones.
    private const int Family = 1_000_000;
    private const int Transfer = 1;
    private const int CrashBeforeSync = 2;
    private const int LateAnswers = 3;
    private const int Restart = 4;
    private const int Depart = 5;

    // A fault that was requested by name must be injected, so it waits for appends, which happen in every world.
    private readonly Occasion _occasion = strike.IsOverdue ? Occasion.Appends : Drawn(strike.Draw);
    private readonly int _blow = strike.Draw.Below(AmbushKey.Blow, Blows);
    private readonly int? _second =
        strike.Draw.PerMille(AmbushKey.HasSecond, 300) ? strike.Draw.Below(AmbushKey.Second, Blows) : null;

    private readonly Duration _delay = strike.Draw.Below(AmbushKey.Delay, 5) switch
    {
        0 => Duration.Zero,
        1 => Duration.Microseconds(300),
        2 => Duration.Milliseconds(2),
        3 => Duration.Milliseconds(15),
        _ => Duration.Milliseconds(100),
    };

    private readonly Duration _span = Duration.Milliseconds(20L << strike.Draw.Below(AmbushKey.BlowSpan, 9));
    private int _count;
    private int _provocations;
    private bool _isOver;

    public void Provoke()
    {
        int family = _occasion switch
        {
            Occasion.Transfers or Occasion.LateAnswers => Transfer,
            Occasion.RestartedUnsynced => Restart,
            Occasion.Promoted or Occasion.AddedAgain => Depart,
            _ => 0,
        };
        if (family == 0 || _isOver)
        {
            return;
        }

        int part = PartOf(family, ++_provocations);
        Draw draw = DrawOf(part);
        Strike(draw.Below(ProvokedKey.Victim, strike.World.ServerCount), part);
        strike.Later(draw.Around(ProvokedKey.Gap, Duration.Milliseconds(family == Depart ? 5_000 : 700)), Provoke);
    }

    public void End() => _isOver = true;

    public void Started(int server)
    {
        int part = PartOf(CrashBeforeSync, ++_count);
        if (_occasion == Occasion.RestartedUnsynced && DrawOf(part).PerMille(RestartedKey.IsStruck, 500))
        {
            Strike(server, part);
        }
    }

    public void Notice(in ServerObservation seen)
    {
        if (SubjectOf(seen) is not int subject)
        {
            return;
        }

        if (_occasion == Occasion.LateAnswers)
        {
            // Targets the new leader and all servers that may have led before.
            for (int server = 0; server < strike.World.ServerCount; server++)
            {
                int late = server;
                int number = PartOf(LateAnswers, ++_count);
                strike.Later(DrawOf(number).Around(BlowKey.Delay, _delay), () => Strike(late, number));
            }

            return;
        }

        int part = 2 * ++_count;
        Draw draw = DrawOf(part);
        if (draw.PerMille(BlowKey.IsStruck, 500))
        {
            // In one of four cases, the target is a random server instead of the subject of the event.
            int victim = draw.PerMille(BlowKey.IsAnywhere, 250)
                ? draw.Below(BlowKey.Anywhere, strike.World.ServerCount)
                : subject;
            strike.Later(draw.Around(BlowKey.Delay, _delay), () => Strike(victim, part));
            if (_second is not null && strike.World.ServerCount > 1)
            {
                int other = (victim + 1 + draw.Below(BlowKey.Other, strike.World.ServerCount - 1)) % strike.World.ServerCount;
                strike.Later(draw.Around(BlowKey.OtherDelay, _delay), () => Strike(other, part + 1));
            }
        }
    }

    /// <summary>Injects one fault into a server. The part number selects the action, whichever server is the target.</summary>
    public void Strike(int victim, int part)
    {
        SimWorld world = strike.World;
        if (!world.IsUp(victim))
        {
            return;
        }

        if (strike.Decision.Kind == DecisionKind.Strike)
        {
            world.Decisions?.Parts.Add(Decision.Blow(strike.Decision.Number, part, victim, world.Now));
        }

        Draw draw = DrawOf(part);
        if (part / 2 > Family)
        {
            StrikeOnce(victim, part / 2 / Family, draw);
            return;
        }

        Action onEffect = Counted();
        int blow = part % 2 == 0 ? _blow : _second ?? _blow;
        Duration span = draw.Around(BlowKey.Span, _span);
        switch (blow)
        {
            case 0:
                strike.CrashAndRestart(victim, span);
                onEffect();
                break;
            case 1:
                strike.KillAndRestart(victim, span);
                onEffect();
                break;
            case 2:
                world.Disks.CrashAtIo(victim, 1 + draw.Below(BlowKey.Operation, 4), onEffect);
                break;
            case 3:
                world.Processes.Pause(victim, span, onEffect);
                break;
            case 4 when strike.Budget.MayLose(victim):
                world.Wipe(victim);
                onEffect();
                strike.RestartLater(victim, span);
                break;
            default:
                NetworkFaults.CutOff(strike, victim, span, onEffect);
                strike.Interrogate(victim, span, draw);
                break;
        }
    }

    // Executes an action that is specific to one trigger event.
    private void StrikeOnce(int victim, int family, Draw draw)
    {
        SimWorld world = strike.World;
        switch (family)
        {
            case Transfer:
                string target = world.AddressOf(draw.Below(ProvokedKey.Target, world.ServerCount)).Value;
                strike.Ask(victim, new TransferLeadershipRequest(null, target));
                break;
            case CrashBeforeSync:
                SimDiskCrash loss = (SimDiskCrash)(1 + draw.Below(RestartedKey.Loss, (int)SimDiskCrash.Each));
                world.Disks.CrashBeforeSync(victim, loss, Counted(Occasion.RestartedUnsynced));
                break;
            case LateAnswers when strike.AnswerLate(victim):
                Counted(Occasion.LateAnswers)();
                break;
            case Restart:
                strike.CrashAndRestart(victim, draw.Around(ProvokedKey.Down, Duration.Milliseconds(50)));
                break;
            case Depart when draw.PerMille(ProvokedKey.IsWiped, 500) && strike.Budget.MayLose(victim):
                world.Wipe(victim);
                strike.RestartLater(victim, draw.Around(ProvokedKey.Down, Duration.Milliseconds(50)));
                break;
            case Depart:
                OperatorFaults.TryRemove(strike, world.Leader ?? victim, victim);
                break;
        }
    }

    // Returns a callback that counts the injection at its first effect, and records coverage of the trigger event.
    private Action Counted(Occasion? occasion = null) =>
        strike.NextBite() + (() => strike.World.Checkers.States.Struck(occasion ?? _occasion));

    // Returns the server that the trigger event concerns; null if the observation is not the awaited event.
    private int? SubjectOf(in ServerObservation seen) => _occasion switch
    {
        Occasion.Promoted => strike.Arrivals.PromotedIn(seen),
        Occasion.AddedAgain => strike.Arrivals.AddedAgainIn(seen),
        Occasion.RestartedUnsynced => null,
        _ => Awaits(seen) ? seen.Server : null,
    };

    private bool Awaits(in ServerObservation seen) => _occasion switch
    {
        Occasion.Elected or Occasion.ElectedToo or Occasion.ElectedAsWell or Occasion.LateAnswers => seen.BecameLeader,
        Occasion.Voted => seen.Now.Vote != seen.Before.Vote && !seen.Now.Vote.IsNone,
        Occasion.NewConfiguration => seen.Now.ConfigurationIndex != seen.Before.ConfigurationIndex,
        Occasion.ChangesMembers =>
            seen.Now.Role == RaftRole.Leader && seen.Now.ConfigurationIndex != seen.Before.ConfigurationIndex,
        Occasion.CutsLog => (seen.Changes & RaftChanges.Truncated) != RaftChanges.None,
        Occasion.NewSnapshot => seen.Now.Snapshot != seen.Before.Snapshot,
        Occasion.Transfers => !seen.Now.TransferTarget.IsNone && seen.Before.TransferTarget.IsNone,
        Occasion.FirstCommit => seen.Now.HasCommittedThisTerm && !seen.Before.HasCommittedThisTerm,
        _ => seen.Now.Role == RaftRole.Leader && seen.Now.LastIndex > seen.Before.LastIndex,
    };

    // Three of ten event-triggered faults couple two faults. The others are drawn as if coupled faults did not exist.
    private static Occasion Drawn(Draw draw) => draw.PerMille(AmbushKey.IsCoupled, 300)
        ? Occasion.Promoted + draw.Below(AmbushKey.Coupled, CoupledOccasions)
        : (Occasion)draw.Below(AmbushKey.Occasion, PlainOccasions);

    private static int PartOf(int family, int number) => 2 * ((family * Family) + number);

    // Each occurrence of the event has its own draw, and so has its second injection.
    private Draw DrawOf(int part) => part % 2 == 0 ? strike.Draw.At(part / 2) : strike.Draw.At(part / 2).At(SecondPart);

    // Draw keys for the event-triggered fault as a whole.
    private abstract class AmbushKey : LookoutKey
    {
        public const ushort Occasion = 5;
        public const ushort Blow = 6;
        public const ushort Delay = 7;
        public const ushort BlowSpan = 8;
        public const ushort HasSecond = 10;
        public const ushort Second = 11;
        public const ushort IsCoupled = 12;
        public const ushort Coupled = 13;
    }

    // Draw keys for a common action. Key 9 is reserved: a second injection shares its draw with the first query to a server that
    // the first injection has isolated.
    private static class BlowKey
    {
        public const ushort IsStruck = 1;
        public const ushort IsAnywhere = 2;
        public const ushort Anywhere = 3;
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
        public const ushort IsStruck = 1;
        public const ushort Loss = 2;
    }
}
