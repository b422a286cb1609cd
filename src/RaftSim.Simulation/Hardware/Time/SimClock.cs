namespace RaftSim.Simulation;

/// <summary>
/// The monotonic clock of one incarnation of a server. It starts at a random origin, which exposes bugs that persist or send
/// its readings. It may drift.
/// </summary>
/// <param name="StartedAt">When the clock started, in nanoseconds of simulated time.</param>
/// <param name="Origin">The clock's initial reading.</param>
/// <param name="DriftPpm">The drift in parts per million; positive if the clock runs fast.</param>
internal readonly record struct SimClock(long StartedAt, long Origin, int DriftPpm)
{
    private const int Million = 1_000_000;

    /// <summary>Returns the clock's reading at a simulated time.</summary>
    public MonoTime At(long simTime)
    {
        long elapsed = simTime - StartedAt;
        if (DriftPpm == 0)
        {
            return new(Origin + elapsed);
        }

        // Scales the quotient and the remainder separately. The result is the same, without overflowing 64 bits.
        return new(Origin + elapsed + (elapsed / Million * DriftPpm) + (elapsed % Million * DriftPpm / Million));
    }

    /// <summary>Returns the earliest simulated time at which the clock reads <paramref name="time"/> or more.</summary>
    public long SimTimeOf(MonoTime time)
    {
        if (time == MonoTime.Never)
        {
            return long.MaxValue;
        }

        long clockElapsed = time.Nanos - Origin;
        if (DriftPpm == 0)
        {
            return Add(StartedAt, clockElapsed);
        }

        int rate = Million + DriftPpm;
        bool fitsInt64 = clockElapsed is >= 0 and <= long.MaxValue / 16;
        long elapsed = fitsInt64
            ? (clockElapsed / rate * Million) + (clockElapsed % rate * Million / rate)
            : (long)Int128.Min((Int128)clockElapsed * Million / rate, long.MaxValue);
        long simTime = Add(StartedAt, elapsed);
        while (At(simTime) < time)
        {
            simTime++;
        }

        return simTime;
    }

    private static long Add(long time, long span) => span > long.MaxValue - time ? long.MaxValue : time + span;
}
