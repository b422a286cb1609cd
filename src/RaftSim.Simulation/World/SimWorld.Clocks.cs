namespace RaftSim.Simulation;

// The clocks of servers: how fast or slow they run, and how wrong their wall clocks are.
public sealed partial class SimWorld
{
    // Half of the clocks are as fast or as slow as permitted, because bounds are most likely broken at their limits.
    private int DriftOf(SimServer server, Draw clock)
    {
        int max = Options.DriftPpmMax;
        Draw all = Draw.Of(Seed, Concern.Clock);
        if (server.Options.ReadLease && all.PerMille(ClockKey.HasOneSlow, 500))
        {
            // Leases depend on the clocks. The worst case for them is a slow clock among fast ones.
            return all.Below(ClockKey.Slow, ServerCount) == server.Number ? -max : max;
        }

        int edge = clock.PerMille(ClockKey.IsFast, 500) ? max : -max;
        return clock.PerMille(ClockKey.IsExtreme, 500) ? edge : clock.Below(ClockKey.Drift, (2 * max) + 1) - max;
    }

    private Duration SkewOf(int server)
    {
        if (Options.WallSkewMax == Duration.Zero)
        {
            return Duration.Zero;
        }

        _faults.Fired(FaultKind.Skew);
        return Draw.Of(Seed, Concern.Clock).At(server).Between(ClockKey.Skew, Options.WallSkewMax * -1, Options.WallSkewMax);
    }

    /// <summary>Lets the wall clock of a server jump. A running server follows it at once, as in the runtime.</summary>
    internal void JumpWallClock(int server, Duration by)
    {
        SimServer corrected = _servers[server];
        corrected.WallSkew += by;
        Say(corrected, $"has a wall clock that jumps by {by.Rounded()}");
        if (corrected.Node is { } node)
        {
            corrected.WallClockOrigin += by;
            Guard(corrected, () => node.SetWallClock(corrected.WallClockOrigin));
            Watched(() => _health.Corrected(server, by));
        }
    }

    // The keys of the clocks: of all together, of a server, and of one incarnation of it.
    private static class ClockKey
    {
        public const ushort Origin = 1;
        public const ushort Drift = 2;
        public const ushort Skew = 3;
        public const ushort IsExtreme = 4;
        public const ushort IsFast = 5;
        public const ushort HasOneSlow = 6;
        public const ushort Slow = 7;
    }
}
