using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Faults that target leaders: another server takes over, and the old leader does not learn of it.
internal static class LeadershipFaults
{
    private const ulong Rounds = 6;

    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.LateNews, 15, StaleLeader),
        new(FaultKind.Relay, 20, fault => fault.AddTrigger(new LeaderChurn(fault))),
    ];

    /// <summary>
    /// Repeatedly isolates the leader for a little longer than its lease lasts, while clients that still reach it keep querying.
    /// If the clocks drift apart as far as they may, another leader is elected just when that lease ends.
    /// </summary>
    internal static void StressLease(FaultContext fault, ulong count)
    {
        Draw draw = fault.Draw.At(count);
        if (fault.World.Leader is int leader)
        {
            switch (draw.Below(LeaseRoundKey.Act, 5))
            {
                case 0 or 1:
                    ProvokeElection(fault, draw, leader);
                    break;
                case 2 when SlowestClock(fault.World) is int slowest && slowest != leader:
                    // If any lease lasts too long, it is that of the server with the slowest clock.
                    Transfer(fault, leader, slowest);
                    fault.CountEffect();
                    fault.Later(TimeoutOf(fault), () => IsolateAndQuery(fault, draw, slowest));
                    break;
                default:
                    IsolateAndQuery(fault, draw, leader, fault.NewEffectCounter());
                    break;
            }
        }

        NextRound(fault, count, StressLease);
    }

    private static void StaleLeader(FaultContext fault)
    {
        if (fault.World.HasLeases && fault.World.ServerCount > 1 && fault.Draw.PerMille(StaleLeaderKey.StressesLease, 700))
        {
            StressLease(fault, 1);
        }
        else
        {
            TakeOver(fault, 1);
        }
    }

    // Moves leadership to another server, and lets the old leader learn of it late, because messages to it take a good part of an
    // election timeout. Responses that the others sent before they voted arrive when another server already leads.
    private static void TakeOver(FaultContext fault, ulong count)
    {
        if (fault.World.Leader is int leader && fault.World.ServerCount > 1)
        {
            Draw draw = fault.Draw.At(count);
            Duration timeout = TimeoutOf(fault);
            int next = Other(fault, draw, leader);
            fault.CountEffect();
            if (draw.PerMille(TakeoverRoundKey.IsolatesCandidate, 300))
            {
                // The server receives a TimeoutNow, but its vote requests reach no other server. Its term is then ahead of all
                // others.
                fault.AddTrigger(new CandidacyTrigger(next, () => NetworkFaults.IsolateFor(fault, next, timeout * 2)));
            }
            else
            {
                Delay(fault, leader, draw.Between(TakeoverRoundKey.Delay, timeout / 20, timeout / 2));
                fault.KeepQuerying(leader, timeout, draw);
            }

            Transfer(fault, leader, next);
        }

        NextRound(fault, count, TakeOver);
    }

    private static void Transfer(FaultContext fault, int leader, int next) =>
        fault.Send(leader, new TransferLeadershipRequest(null, fault.World.AddressOf(next).Value));

    private static void NextRound(FaultContext fault, ulong count, Action<FaultContext, ulong> again)
    {
        if (count < Rounds)
        {
            fault.Later(fault.Draw.At(count).Around(RoundKey.Gap, TimeoutOf(fault) * 3), () => again(fault, count + 1));
        }
    }

    private static void IsolateAndQuery(FaultContext fault, Draw draw, int leader, Action? onEffect = null)
    {
        Duration span = TimeoutOf(fault) * 2;
        NetworkFaults.IsolateFor(fault, leader, span, onEffect);
        fault.KeepQuerying(leader, span, draw);
    }

    // Makes one server request votes continuously, because it does not hear from the leader. The others keep their lease promise
    // to the leader, even after a restart. The leader is then isolated, and may still hold a lease that depends on them.
    private static void ProvokeElection(FaultContext fault, Draw draw, int leader)
    {
        World world = fault.World;
        Duration timeout = TimeoutOf(fault);
        Duration wait = timeout + draw.Between(LeaseRoundKey.Wait, Duration.Zero, timeout * 2);
        int challenger = Other(fault, draw, leader);
        NetworkFaults.CutFor(
            fault, [leader, challenger], [(leader, challenger), (challenger, leader)], wait + timeout, fault.NewEffectCounter());
        fault.Later(wait, () =>
        {
            if (world.Leader != leader)
            {
                return;
            }

            IsolateAndQuery(fault, draw, leader);
            for (int server = 0; server < world.ServerCount; server++)
            {
                if (server != leader && server != challenger)
                {
                    fault.KillAndRestart(server, draw.At(server).Around(FaultPartKey.ShortDown, Duration.Milliseconds(5)));
                }
            }
        });
    }

    // Temporarily raises the latency of all messages to a server to about the given value.
    private static void Delay(FaultContext fault, int server, Duration latency)
    {
        SimNetwork network = fault.World.Network;
        Duration usual = network.Options.DelayMin + network.Options.DelayMean;
        int factor = (int)Math.Clamp(latency.Nanos / usual.Nanos, 2, 1 << 13);
        SetSlowdown(factor);
        fault.World.Log(WorldEvent.OfNetwork($"links to s{server} take {factor} times as long"));
        fault.Impair([server], () =>
        {
            SetSlowdown(1);
            fault.World.Log(WorldEvent.OfNetwork($"links to s{server} are back to normal"));
        }, TimeoutOf(fault) + (latency * 2));

        void SetSlowdown(int factor)
        {
            for (int other = 0; other < fault.World.ServerCount; other++)
            {
                if (other != server)
                {
                    network.SetSlowdown(other, server, factor);
                }
            }
        }
    }

    private static int Other(FaultContext fault, Draw draw, int server) =>
        (server + 1 + draw.Below(RoundKey.Other, fault.World.ServerCount - 1)) % fault.World.ServerCount;

    private static int SlowestClock(World world)
    {
        int slowest = 0;
        for (int server = 1; server < world.ServerCount; server++)
        {
            if (world.Servers[server].Clock.DriftPpm < world.Servers[slowest].Clock.DriftPpm)
            {
                slowest = server;
            }
        }

        return slowest;
    }

    private static Duration TimeoutOf(FaultContext fault) => fault.World.Servers[0].Options.ElectionTimeout;

    // Fires once, when a server has just begun to campaign and none of its vote requests has arrived.
    private sealed class CandidacyTrigger(int candidate, Action fault) : IFaultTrigger
    {
        private bool _isOver;

        public void ObserveElection(int server, ElectionSteps steps)
        {
            if (!_isOver && server == candidate && steps.HasFlag(ElectionSteps.Campaigned))
            {
                _isOver = true;
                fault();
            }
        }

        public void End() => _isOver = true;
    }

    // Draw keys for a stale leader.
    private abstract class StaleLeaderKey : TriggerKey
    {
        public const ushort StressesLease = 12;
    }

    // Draw keys for one of several rounds.
    private abstract class RoundKey
    {
        public const ushort Gap = 1;
        public const ushort Other = 4;
    }

    // Draw keys for a round that stresses the lease.
    private abstract class LeaseRoundKey : RoundKey
    {
        public const ushort Act = 2;
        public const ushort Wait = 3;
    }

    // Draw keys for a round in which another server takes over.
    private abstract class TakeoverRoundKey : RoundKey
    {
        public const ushort Delay = 2;
        public const ushort IsolatesCandidate = 6;
    }
}
