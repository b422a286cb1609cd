namespace RaftSim.Simulation;

/// <summary>Simulates the clocks of servers: drift and wall-clock skew.</summary>
internal sealed class Clocks(World world)
{
    // The upper limit for the origins of clocks: about 116 days, which is longer than any run takes.
    private const ulong ClockOriginMax = 10_000_000_000_000_000;

    /// <summary>Gives a new incarnation of a server its clock.</summary>
    public void StartClock(SimServer server)
    {
        Draw clock = Draw.Of(world.Seed, RandomStream.Clock).At(server.Number).At(server.Incarnation);
        int drift = DriftOf(server, clock);
        if (drift != 0)
        {
            world.Faults.Increment(FaultKind.Drift);
        }

        server.Clock = new SimClock(world.Timeline.Now, (long)clock.Below(ClockKey.Origin, ClockOriginMax), drift);
    }

    public Duration InjectSkew(int server)
    {
        if (world.Options.WallSkewMax == Duration.Zero)
        {
            return Duration.Zero;
        }

        world.Faults.Increment(FaultKind.Skew);
        return Draw.Of(world.Seed, RandomStream.Clock).At(server).Between(
            ClockKey.Skew, world.Options.WallSkewMax * -1, world.Options.WallSkewMax);
    }

    /// <summary>Makes a server's wall clock jump. A running server sees the jump immediately, as in the runtime.</summary>
    public void JumpWallClock(int server, Duration by)
    {
        SimServer target = world.Servers[server];
        target.WallSkew += by;
        world.Log(target, $"has a wall clock that jumps by {by.Rounded()}");
        if (target.Node is { } node)
        {
            target.WallClockOrigin += by;
            SimEventLoop.Guard(target, () => node.SetWallClock(target.WallClockOrigin));
            world.RunChecked(() => world.Listeners.ClockJumped?.Invoke(server, by));
        }
    }

    /// <summary>
    /// Freezes servers, clients and the network for a time, with their clocks stopped. Only the script continues.
    /// </summary>
    public void Freeze(Duration span)
    {
        world.Timeline.Postpone(span.Nanos, except: SimEventKind.FaultEnd);
        world.Clients.SuspendedTime += span;
        foreach (SimServer server in world.Servers)
        {
            server.Clock = server.Clock with { StartedAt = server.Clock.StartedAt + span.Nanos };
            if (server.DeadlineAt != long.MaxValue)
            {
                server.DeadlineAt += span.Nanos;
            }
        }
    }

    // Half of the clocks have the maximum drift, because bounds are most likely to be violated at the extremes.
    private int DriftOf(SimServer server, Draw clock)
    {
        int max = world.Options.DriftPpmMax;
        Draw all = Draw.Of(world.Seed, RandomStream.Clock);
        if (server.Options.ReadLease && all.PerMille(ClockKey.HasOneSlow, 500))
        {
            // Leases depend on the clocks. The worst case for them is a slow clock among fast ones.
            return all.Below(ClockKey.Slow, world.ServerCount) == server.Number ? -max : max;
        }

        int edge = clock.PerMille(ClockKey.IsFast, 500) ? max : -max;
        return clock.PerMille(ClockKey.IsExtreme, 500) ? edge : clock.Below(ClockKey.Drift, (2 * max) + 1) - max;
    }

    // The draw keys for clocks: per world, per server, and per incarnation.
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
