using System.Globalization;

namespace RaftSim.Client;

/// <summary>Converts between <see cref="TimeSpan"/> and the API's durations, such as <c>1m30s</c> and <c>39.14ms</c>.</summary>
internal static class TimeSpanText
{
    private const long TicksMax = long.MaxValue / TimeSpan.NanosecondsPerTick;

    /// <summary>Writes seconds, because the nanoseconds of a long span would overflow.</summary>
    public static string Format(TimeSpan span) =>
        ((decimal)span.Ticks / TimeSpan.TicksPerSecond).ToString(CultureInfo.InvariantCulture) + "s";

    /// <summary>
    /// Returns <see langword="null"/> for invalid input. Rounds away from zero, because <c>-1ns</c> means "never", but not beyond
    /// the longest duration that a server accepts.
    /// </summary>
    public static TimeSpan? Parse(string text)
    {
        if (!DurationText.TryParse(text, out long nanos, out _))
        {
            return null;
        }

        (long ticks, long rest) = Math.DivRem(nanos, TimeSpan.NanosecondsPerTick);
        return new TimeSpan(Math.Clamp(ticks + Math.Sign(rest), -TicksMax, TicksMax));
    }
}
