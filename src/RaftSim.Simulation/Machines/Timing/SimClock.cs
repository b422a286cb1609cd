namespace RaftSim.Simulation;

/// <summary>
/// The clock of one incarnation of a server. It starts at a random origin, so that the mistake shows if its time is
/// stored or sent. It may run fast or slow.
/// </summary>
/// <param name="StartedAt">When the clock started, in nanoseconds of the world.</param>
/// <param name="Origin">What the clock showed at its start.</param>
/// <param name="DriftPpm">How many millionths the clock runs too fast; negative if it runs too slow.</param>
internal readonly record struct SimClock(long StartedAt, long Origin, int DriftPpm)
{
    private const int Million = 1_000_000;

    /// <summary>Returns what the clock shows at a moment of the world.</summary>
    public MonoTime At(long world)
    {
        long elapsed = world - StartedAt;
        if (DriftPpm == 0)
        {
            return new(Origin + elapsed);
        }

        // Calculates the millions and the rest separately. The result is the same, and 64 bits are enough.
        return new(Origin + elapsed + (elapsed / Million * DriftPpm) + (elapsed % Million * DriftPpm / Million));
    }

    /// <summary>Returns the first moment of the world at which the clock shows <paramref name="time"/> or more.</summary>
    public long WhenShows(MonoTime time)
    {
        if (time == MonoTime.Never)
        {
            return long.MaxValue;
        }

        long shown = time.Nanos - Origin;
        if (DriftPpm == 0)
        {
            return Add(StartedAt, shown);
        }

        long elapsed = shown is >= 0 and <= long.MaxValue / 16
            ? (shown / (Million + DriftPpm) * Million) + (shown % (Million + DriftPpm) * Million / (Million + DriftPpm))
            : (long)Int128.Min((Int128)shown * Million / (Million + DriftPpm), long.MaxValue);
        long world = Add(StartedAt, elapsed);
        while (At(world) < time)
        {
            world++;
        }

        return world;
    }

    private static long Add(long time, long span) => span > long.MaxValue - time ? long.MaxValue : time + span;
}
