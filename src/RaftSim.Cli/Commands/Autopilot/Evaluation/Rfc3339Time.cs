using System.Globalization;
using RaftSim.Http.Go;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>
/// Parses timestamps like Go: RFC 3339 with any number of fractional digits. .NET's types have only 100 ns resolution.
/// </summary>
internal static class Rfc3339Time
{
    private const string SecondsFormat = "yyyy-MM-dd'T'HH:mm:ss";
    private const long NanosPerSecond = 1_000_000_000;

    /// <summary>Parses a timestamp with any UTC offset. Digits beyond nanosecond precision are ignored.</summary>
    public static bool TryParse(string text, out WallTime time)
    {
        time = WallTime.None;
        int end = Math.Min(text.Length, GoTime.Zero.Length - 1);
        const DateTimeStyles Utc = DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal;
        if (!DateTimeOffset.TryParseExact(
            text[..end], SecondsFormat, CultureInfo.InvariantCulture, Utc, out DateTimeOffset local))
        {
            return false;
        }

        string fraction = Fraction(text[end..]);
        string zone = text[(end + fraction.Length)..];
        if (fraction is "." || !TryReadZone(zone, out long offsetSeconds))
        {
            return false;
        }

        string digits = fraction.TrimStart('.').PadRight(9, '0')[..9];
        Int128 nanos = ((Int128)(local.ToUnixTimeSeconds() - offsetSeconds) * NanosPerSecond)
            + long.Parse(digits, CultureInfo.InvariantCulture);
        if (nanos == (Int128)DateTimeOffset.MinValue.ToUnixTimeSeconds() * NanosPerSecond)
        {
            return true;
        }

        // long.MinValue is reserved for Go's zero time.
        bool isInRange = nanos > long.MinValue && nanos <= long.MaxValue;
        time = isInRange ? new((long)nanos) : WallTime.None;
        return isInRange;
    }

    // Returns the decimal point and the digits after it, or an empty string if there is no fraction.
    private static string Fraction(string rest)
    {
        if (!rest.StartsWith('.'))
        {
            return "";
        }

        int digits = rest.AsSpan(1).IndexOfAnyExceptInRange('0', '9');
        return digits < 0 ? rest : rest[..(digits + 1)];
    }

    private static bool TryReadZone(string zone, out long offsetSeconds)
    {
        offsetSeconds = 0;
        if (zone is "Z")
        {
            return true;
        }

        if (zone is not ['+' or '-', .. var clock]
            || !TimeOnly.TryParseExact(clock, "HH:mm", CultureInfo.InvariantCulture, DateTimeStyles.None, out TimeOnly offset))
        {
            return false;
        }

        offsetSeconds = offset.Ticks / TimeSpan.TicksPerSecond;
        if (zone[0] == '-')
        {
            offsetSeconds = -offsetSeconds;
        }

        return true;
    }
}
