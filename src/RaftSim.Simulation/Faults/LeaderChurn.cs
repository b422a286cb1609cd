namespace RaftSim.Simulation.Faults;

/// <summary>
/// Causes leader churn. Each leader is isolated soon after its election, often with entries that only it has, and is reconnected
/// when the next one is isolated. So logs end with entries of many terms, and entries of an earlier term are on a majority before
/// one of the current term is (dissertation, figures 3.7 and 3.8).
/// </summary>
internal sealed class LeaderChurn(FaultContext fault) : IFaultTrigger
{
    // About how long it takes until other servers have stored an entry.
    private readonly Duration _roundTrip = RoundTripOf(fault.World);
    private readonly Duration _isolationMax = fault.World.Servers[0].Options.ElectionTimeout * 8;
    private Action? _heal;
    private ulong _count;
    private bool _isOver;

    /// <summary>Begins with the current leader.</summary>
    public void Provoke()
    {
        if (fault.World.Leader is int leader && fault.World.ServerCount > 1)
        {
            Isolate(leader);
        }
    }

    public void End() => _isOver = true;

    public void ObserveElection(int server, ElectionSteps steps)
    {
        if (!steps.HasFlag(ElectionSteps.Won) || _isOver || fault.World.ServerCount == 1)
        {
            return;
        }

        Draw draw = fault.Draw.At(++_count);
        Duration delay = draw.Between(ChurnKey.Delay, Duration.Zero, _roundTrip * draw.Below(ChurnKey.RoundTrips, 5));
        fault.Later(delay, () => Isolate(server));
    }

    private void Isolate(int leader)
    {
        Action? before = _heal;
        _heal = NetworkFaults.IsolateFor(fault, leader, _isolationMax, fault.NewEffectCounter());
        before?.Invoke();
    }

    private static Duration RoundTripOf(World world) =>
        ((world.Options.Network.DelayMin + world.Options.Network.DelayMean) * 2) + world.Options.Disk.SyncMax;

    // Draw keys for one isolation.
    private static class ChurnKey
    {
        public const ushort Delay = 1;
        public const ushort RoundTrips = 2;
    }
}
