namespace RaftSim;

/// <summary>Rounds measured durations for human-readable text. Settings and machine-readable values stay exact.</summary>
internal static class DurationRounding
{
    private const long NanosPerSecond = 1_000_000_000;

    /// <summary>Rounds to three significant digits, and to whole seconds from one minute on: 34.5ms, 18s, 1m1s.</summary>
    public static Duration Rounded(this Duration span) => Round(span, awayFrom: null);

    /// <summary>
    /// Rounds a duration that a message compares with <paramref name="limit"/>. The result stays on the same side of the limit:
    /// against 1s, 1.0001s becomes 1.01s and 999.99ms becomes 999ms.
    /// </summary>
    public static Duration RoundedAgainst(this Duration span, Duration limit) => span == limit ? span : Round(span, limit);

    private static Duration Round(Duration span, Duration? awayFrom)
    {
        Int128 nanos = span.Nanos;
        Int128 size = Int128.Abs(nanos);
        long step = size < 60 * NanosPerSecond ? 1 : NanosPerSecond;
        while (step < NanosPerSecond && size / step >= 1_000)
        {
            step *= 10;
        }

        Int128 nearestSteps = (size + (step / 2)) / step;
        Int128 rounded = Int128.Sign(nanos) * nearestSteps * step;
        if (awayFrom is { } limit && rounded.CompareTo(limit.Nanos) != span.CompareTo(limit))
        {
            rounded += span > limit ? step : -step;
        }

        return rounded < long.MinValue || rounded > long.MaxValue ? span : new((long)rounded);
    }
}
