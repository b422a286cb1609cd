using System.Globalization;

namespace RaftSim.Client;

/// <summary>Formats and parses Go durations, such as <c>1m30s</c> and <c>39.14ms</c>.</summary>
internal static class GoDuration
{
    private const string Digits = "0123456789.";
    private const long NanosMax = long.MaxValue - (long.MaxValue % TimeSpan.NanosecondsPerTick);

    public static string Format(TimeSpan span) =>
        ((decimal)span.Ticks / TimeSpan.TicksPerSecond).ToString(CultureInfo.InvariantCulture) + "s";

    /// <summary>
    /// Returns <see langword="null"/> for invalid input. Rounds away from zero, because <c>-1ns</c> means "never".
    /// </summary>
    public static TimeSpan? Parse(string text)
    {
        decimal? nanos = text.Length > 0 ? 0 : null;
        ReadOnlySpan<char> rest = text.TrimStart('-');
        while (nanos is not null && !rest.IsEmpty)
        {
            ReadOnlySpan<char> afterNumber = rest.TrimStart(Digits);
            ReadOnlySpan<char> number = rest[..^afterNumber.Length];
            rest = afterNumber.TrimStart("hmsnuµ");
            ReadOnlySpan<char> unit = afterNumber[..^rest.Length];
            bool isNumber = decimal.TryParse(number, CultureInfo.InvariantCulture, out decimal count) && count < 1e15m;
            nanos = isNumber ? nanos + (count * NanosOf(unit)) : null;
            if (nanos > NanosMax)
            {
                nanos = NanosMax;
            }
        }

        if (nanos is not { } total)
        {
            return null;
        }

        long ticks = (long)Math.Ceiling(total / TimeSpan.NanosecondsPerTick);
        return new TimeSpan(text[0] is '-' ? -ticks : ticks);
    }

    private static long? NanosOf(ReadOnlySpan<char> unit) => unit switch
    {
        "ns" => 1,
        "µs" or "us" => 1_000,
        "ms" => 1_000_000,
        "s" => 1_000_000_000,
        "m" => 60_000_000_000,
        "h" => 3_600_000_000_000,
        _ => null,
    };
}
