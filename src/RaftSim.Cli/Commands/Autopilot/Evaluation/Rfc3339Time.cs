using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>
/// Parses RFC 3339 times, which must have a zone. The fraction is read separately, because Go writes nanoseconds and
/// <see cref="DateTimeOffset"/> would round them to 100 ns.
/// </summary>
internal static partial class Rfc3339Time
{
    private const long NanosPerSecond = 1_000_000_000;

    /// <summary>Parses a time. Digits beyond nanosecond precision are ignored.</summary>
    public static bool TryParse(string text, out WallTime time)
    {
        time = WallTime.None;
        GroupCollection parts = Parts().Match(text).Groups;
        string seconds = parts["seconds"].Value + parts["zone"].Value;
        if (!DateTimeOffset.TryParseExact(
            seconds, "yyyy-MM-dd'T'HH:mm:ssK", CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset whole))
        {
            return false;
        }

        long fraction = long.Parse(parts["nanos"].Value.PadRight(9, '0'), CultureInfo.InvariantCulture);
        Int128 nanos = ((Int128)whole.ToUnixTimeSeconds() * NanosPerSecond) + fraction;

        // Go's zero time is the year 1, and long.MinValue is reserved for it.
        bool isZero = whole == DateTimeOffset.MinValue && fraction == 0;
        bool isInRange = nanos > long.MinValue && nanos <= long.MaxValue;
        time = isInRange ? new((long)nanos) : WallTime.None;
        return isInRange || isZero;
    }

    // RFC 3339 has no hour 24, which .NET accepts.
    [GeneratedRegex(
        @"^(?<seconds>[0-9-]{10}T(?!24)[0-9:]{8})(?:\.(?<nanos>[0-9]{1,9})(?>[0-9]*))?(?<zone>Z|[+-][0-9]{2}:[0-9]{2})\z",
        RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex Parts();
}
