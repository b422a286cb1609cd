using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Causes leader churn. Each leader is isolated soon after its election, often with entries that only it has, and is reconnected
/// when the next one is isolated. So logs end with entries of many terms, and entries of an earlier term are on a majority before
/// one of the current term is (dissertation, figures 3.7 and 3.8).
/// </summary>
internal sealed class Relay(FaultStrike strike) : ILookout
{
    // About how long it takes until other servers have stored an entry.
    private readonly Duration _trip = TripOf(strike.World);
    private readonly Duration _longest = strike.World.Servers[0].Options.ElectionTimeout * 8;
    private Action? _mend;
    private ulong _count;
    private bool _isOver;

    /// <summary>Begins with the current leader.</summary>
    public void Provoke()
    {
        if (strike.World.Leader is int leader && strike.World.ServerCount > 1)
        {
            CutOff(leader);
        }
    }

    public void End() => _isOver = true;

    public void Notice(in ServerObservation seen)
    {
        if (!seen.BecameLeader || _isOver || strike.World.ServerCount == 1)
        {
            return;
        }

        int leader = seen.Server;
        Draw draw = strike.Draw.At(++_count);
        Duration delay = draw.Between(RelayKey.Delay, Duration.Zero, _trip * draw.Below(RelayKey.Trips, 5));
        strike.Later(delay, () => CutOff(leader));
    }

    private void CutOff(int leader)
    {
        Action? before = _mend;
        _mend = NetworkFaults.CutOff(strike, leader, _longest, strike.NextBite());
        before?.Invoke();
    }

    private static Duration TripOf(SimWorld world) =>
        ((world.Options.Network.DelayMin + world.Options.Network.DelayMean) * 2) + world.Options.Disk.SyncMax;

    // Draw keys for one isolation.
    private static class RelayKey
    {
        public const ushort Delay = 1;
        public const ushort Trips = 2;
    }
}
