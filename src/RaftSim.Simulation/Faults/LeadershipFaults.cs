using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

// Faults that target leaders: another server takes over, and the old leader does not learn of it.
internal static class LeadershipFaults
{
    private const ulong Tries = 6;

    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.LateNews, 15, LateNews),
        new(FaultKind.Relay, 20, strike => strike.Set(new Relay(strike))),
    ];

    /// <summary>
    /// Repeatedly isolates the leader for a little longer than its lease lasts, while clients that still reach it keep querying.
    /// If the clocks drift apart as far as they may, another leader is elected just when that lease ends.
    /// </summary>
    internal static void TryLease(FaultStrike strike, ulong count)
    {
        Draw draw = strike.Draw.At(count);
        if (strike.World.Leader is int leader)
        {
            switch (draw.Below(LeaseTurnKey.Act, 5))
            {
                case 0 or 1:
                    HurryAnother(strike, draw, leader);
                    break;
                case 2 when SlowestClock(strike.World) is int slowest && slowest != leader:
                    // If any lease lasts too long, it is that of the server with the slowest clock.
                    Transfer(strike, leader, slowest);
                    strike.Fired();
                    strike.Later(TimeoutOf(strike), () => CutOffAndAsk(strike, draw, slowest));
                    break;
                default:
                    CutOffAndAsk(strike, draw, leader, strike.NextBite());
                    break;
            }
        }

        TryAgain(strike, count, TryLease);
    }

    private static void LateNews(FaultStrike strike)
    {
        if (strike.World.HasLeases && strike.World.ServerCount > 1 && strike.Draw.PerMille(NewsKey.TriesLease, 700))
        {
            TryLease(strike, 1);
        }
        else
        {
            TakeOver(strike, 1);
        }
    }

    // Moves leadership to another server, and lets the old leader learn of it late, because messages to it take a good part of an
    // election timeout. Responses that the others sent before they voted arrive when another server already leads.
    private static void TakeOver(FaultStrike strike, ulong count)
    {
        if (strike.World.Leader is int leader && strike.World.ServerCount > 1)
        {
            Draw draw = strike.Draw.At(count);
            Duration timeout = TimeoutOf(strike);
            int next = Other(strike, draw, leader);
            strike.Fired();
            if (draw.PerMille(NewsTurnKey.IsUnheard, 300))
            {
                // The server receives a TimeoutNow, but its vote requests reach no other server. Its term is then ahead of all
                // others.
                strike.Set(new Candidacy(next, () => NetworkFaults.CutOff(strike, next, timeout * 2)));
            }
            else
            {
                Delay(strike, leader, draw.Between(NewsTurnKey.Delay, timeout / 20, timeout / 2));
                strike.Interrogate(leader, timeout, draw);
            }

            Transfer(strike, leader, next);
        }

        TryAgain(strike, count, TakeOver);
    }

    private static void Transfer(FaultStrike strike, int leader, int next) =>
        strike.Ask(leader, new TransferLeadershipRequest(null, strike.World.AddressOf(next).Value));

    private static void TryAgain(FaultStrike strike, ulong count, Action<FaultStrike, ulong> again)
    {
        if (count < Tries)
        {
            strike.Later(strike.Draw.At(count).Around(TurnKey.Gap, TimeoutOf(strike) * 3), () => again(strike, count + 1));
        }
    }

    private static void CutOffAndAsk(FaultStrike strike, Draw draw, int leader, Action? onEffect = null)
    {
        Duration span = TimeoutOf(strike) * 2;
        NetworkFaults.CutOff(strike, leader, span, onEffect);
        strike.Interrogate(leader, span, draw);
    }

    // Makes one server request votes continuously, because it does not hear from the leader. The others keep their lease promise
    // to the leader, even after a restart. The leader is then isolated, and may still hold a lease that depends on them.
    private static void HurryAnother(FaultStrike strike, Draw draw, int leader)
    {
        SimWorld world = strike.World;
        Duration timeout = TimeoutOf(strike);
        Duration wait = timeout + draw.Between(LeaseTurnKey.Wait, Duration.Zero, timeout * 2);
        int hurried = Other(strike, draw, leader);
        NetworkFaults.CutFor(
            strike, [leader, hurried], [(leader, hurried), (hurried, leader)], wait + timeout, strike.NextBite());
        strike.Later(wait, () =>
        {
            if (world.Leader != leader)
            {
                return;
            }

            CutOffAndAsk(strike, draw, leader);
            for (int server = 0; server < world.ServerCount; server++)
            {
                if (server != leader && server != hurried)
                {
                    strike.KillAndRestart(server, draw.At(server).Around(StrikePartKey.ShortDown, Duration.Milliseconds(5)));
                }
            }
        });
    }

    // Delays all messages to a server by about this long for a while.
    private static void Delay(FaultStrike strike, int server, Duration late)
    {
        SimNetwork network = strike.World.Network;
        Duration usual = network.Options.DelayMin + network.Options.DelayMean;
        int times = (int)Math.Clamp(late.Nanos / usual.Nanos, 2, 1 << 13);
        Turn(times);
        strike.World.Say($"links to s{server} take {times} times as long");
        strike.Impairs([server], () =>
        {
            Turn(1);
            strike.World.Say($"links to s{server} are back to normal");
        }, TimeoutOf(strike) + (late * 2));

        void Turn(int times)
        {
            for (int other = 0; other < strike.World.ServerCount; other++)
            {
                if (other != server)
                {
                    network.Slow(other, server, times);
                }
            }
        }
    }

    private static int Other(FaultStrike strike, Draw draw, int server) =>
        (server + 1 + draw.Below(TurnKey.Other, strike.World.ServerCount - 1)) % strike.World.ServerCount;

    private static int SlowestClock(SimWorld world)
    {
        int slowest = 0;
        for (int server = 1; server < world.ServerCount; server++)
        {
            slowest = world.Servers[server].Clock.DriftPpm < world.Servers[slowest].Clock.DriftPpm ? server : slowest;
        }

        return slowest;
    }

    private static Duration TimeoutOf(FaultStrike strike) => strike.World.Servers[0].Options.ElectionTimeout;

    // Fires once, when a server has just begun to campaign and has not sent any vote request yet.
    private sealed class Candidacy(int candidate, Action strike) : ILookout
    {
        private bool _isOver;

        public void Notice(in ServerObservation seen)
        {
            if (!_isOver && seen.Server == candidate && seen.Now.Role == RaftRole.Candidate
                && seen.Before.Role != RaftRole.Candidate)
            {
                _isOver = true;
                strike();
            }
        }

        public void End() => _isOver = true;
    }

    // Draw keys for a stale leader.
    private abstract class NewsKey : LookoutKey
    {
        public const ushort TriesLease = 12;
    }

    // Draw keys for one of several rounds.
    private abstract class TurnKey
    {
        public const ushort Gap = 1;
        public const ushort Other = 4;
    }

    // Draw keys for a round that stresses the lease.
    private abstract class LeaseTurnKey : TurnKey
    {
        public const ushort Act = 2;
        public const ushort Wait = 3;
    }

    // Draw keys for a round in which another server takes over.
    private abstract class NewsTurnKey : TurnKey
    {
        public const ushort Delay = 2;
        public const ushort IsUnheard = 6;
    }
}
