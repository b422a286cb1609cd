using System.Globalization;
using System.Text;

#if !CLIENT
namespace RaftSim;
#else
namespace RaftSim.Client;
#endif

/// <summary>
/// Formats and parses nanoseconds in the text form of Go's <c>time.Duration</c>. Source: documentation of Go's package time
/// (Duration.String, ParseDuration).
/// </summary>
internal static class DurationText
{
    private const string HexDigits = "0123456789abcdef";
    private const ulong MagnitudeMax = 1UL << 63;
    private const ulong NanosPerMicrosecond = 1_000;
    private const ulong NanosPerMillisecond = 1_000_000;
    private const ulong NanosPerSecond = 1_000_000_000;
    private const ulong NanosPerMinute = 60 * NanosPerSecond;
    private const ulong NanosPerHour = 60 * NanosPerMinute;

    /// <summary>Formats a duration with the largest units that fit.</summary>
    public static string Format(long nanos)
    {
        var text = new StringBuilder(24);
        ulong magnitude = nanos < 0 ? unchecked(0UL - (ulong)nanos) : (ulong)nanos;
        if (nanos < 0)
        {
            text.Append('-');
        }

        if (magnitude == 0)
        {
            text.Append("0s");
        }
        else if (magnitude < NanosPerMicrosecond)
        {
            AppendDecimal(text, magnitude, 1, "ns");
        }
        else if (magnitude < NanosPerMillisecond)
        {
            AppendDecimal(text, magnitude, NanosPerMicrosecond, "\u00B5s");
        }
        else if (magnitude < NanosPerSecond)
        {
            AppendDecimal(text, magnitude, NanosPerMillisecond, "ms");
        }
        else
        {
            AppendHms(text, magnitude);
        }

        return text.ToString();
    }

    /// <summary>Parses a duration. <paramref name="error"/> is Go's error message, or empty on success.</summary>
    public static bool TryParse(string text, out long nanos, out string error)
    {
        nanos = 0;
        ReadOnlySpan<char> rest = text;
        bool negative = rest is ['-', ..];
        if (rest is ['-' or '+', ..])
        {
            rest = rest[1..];
        }

        error = "";
        if (rest is "0")
        {
            return true;
        }

        ulong total = 0;
        error = rest.IsEmpty ? Invalid(text) : "";
        while (error.Length == 0 && !rest.IsEmpty)
        {
            error = ReadComponent(text, ref rest, ref total);
        }

        // Only a negative duration can have the magnitude 2^63.
        if (error.Length == 0 && !negative && total == MagnitudeMax)
        {
            error = Invalid(text);
        }

        nanos = error.Length == 0 ? unchecked((long)(negative ? 0UL - total : total)) : 0;
        return error.Length == 0;
    }

    // Reads one decimal number with its unit and adds it to the total. Returns Go's error message, or an empty string on success.
    private static string ReadComponent(string text, ref ReadOnlySpan<char> rest, ref ulong total)
    {
        int before = rest.Length;
        if (!TryReadInteger(ref rest, out ulong whole))
        {
            return Invalid(text);
        }

        bool hasDigits = rest.Length != before;
        ulong fraction = 0;
        double scale = 1;
        if (rest is ['.', ..])
        {
            rest = rest[1..];
            before = rest.Length;
            ReadFraction(ref rest, out fraction, out scale);
            hasDigits |= rest.Length != before;
        }

        if (!hasDigits)
        {
            return Invalid(text);
        }

        int digit = rest.IndexOfAnyInRange('0', '9');
        int length = digit >= 0 ? digit : rest.Length;
        int dot = rest[..length].IndexOf('.');
        if (dot >= 0)
        {
            length = dot;
        }

        if (length == 0)
        {
            return $"time: missing unit in duration {Quote(text)}";
        }

        ReadOnlySpan<char> name = rest[..length];
        ulong unit = UnitNanos(name);
        if (unit == 0)
        {
            return $"time: unknown unit {Quote(name.ToString())} in duration {Quote(text)}";
        }

        rest = rest[length..];
        return TryAdd(ref total, whole, fraction, scale, unit) ? "" : Invalid(text);
    }

    private static bool TryAdd(ref ulong total, ulong whole, ulong fraction, double scale, ulong unit)
    {
        if (whole > MagnitudeMax / unit)
        {
            return false;
        }

        ulong component = whole * unit;

        // This is the only place that uses floating point, and on purpose: Go reads the digits after the point this way, so
        // that 0.3333333333333333333h is twenty minutes. IEEE 754 doubles give the same result on every platform.
        component += (ulong)(fraction * (unit / scale));
        if (component > MagnitudeMax - total)
        {
            return false;
        }

        total += component;
        return true;
    }

    private static bool TryReadInteger(ref ReadOnlySpan<char> rest, out ulong value)
    {
        value = 0;
        while (rest is [>= '0' and <= '9', ..])
        {
            if (value > MagnitudeMax / 10)
            {
                return false;
            }

            value = (value * 10) + (uint)(rest[0] - '0');
            if (value > MagnitudeMax)
            {
                return false;
            }

            rest = rest[1..];
        }

        return true;
    }

    // Reads and drops the digits that no longer fit: they are worth less than a nanosecond.
    private static void ReadFraction(ref ReadOnlySpan<char> rest, out ulong value, out double scale)
    {
        value = 0;
        scale = 1;
        bool overflowed = false;
        while (rest is [>= '0' and <= '9', ..])
        {
            uint digit = (uint)(rest[0] - '0');
            bool fits = value <= (MagnitudeMax - 1) / 10 && (value * 10) + digit <= MagnitudeMax;
            if (fits && !overflowed)
            {
                value = (value * 10) + digit;
                scale *= 10;
            }
            else
            {
                overflowed = true;
            }

            rest = rest[1..];
        }
    }

    private static ulong UnitNanos(ReadOnlySpan<char> name) => name switch
    {
        "ns" => 1,
        "us" or "\u00B5s" or "\u03BCs" => NanosPerMicrosecond,
        "ms" => NanosPerMillisecond,
        "s" => NanosPerSecond,
        "m" => NanosPerMinute,
        "h" => NanosPerHour,
        _ => 0,
    };

    private static void AppendHms(StringBuilder text, ulong magnitude)
    {
        if (magnitude >= NanosPerHour)
        {
            text.Append(CultureInfo.InvariantCulture, $"{magnitude / NanosPerHour}h");
        }

        if (magnitude >= NanosPerMinute)
        {
            text.Append(CultureInfo.InvariantCulture, $"{magnitude % NanosPerHour / NanosPerMinute}m");
        }

        AppendDecimal(text, magnitude % NanosPerMinute, NanosPerSecond, "s");
    }

    private static void AppendDecimal(StringBuilder text, ulong nanos, ulong unit, string name)
    {
        text.Append(nanos / unit);
        ulong rest = nanos % unit;
        if (rest != 0)
        {
            text.Append('.');
            for (ulong divisor = unit / 10; rest != 0; divisor /= 10)
            {
                text.Append((char)('0' + (rest / divisor)));
                rest %= divisor;
            }
        }

        text.Append(name);
    }

    private static string Invalid(string text) => $"time: invalid duration {Quote(text)}";

    // Quotes invalid input as Go's package time does: byte by byte, with \xNN for control characters and non-ASCII bytes.
    private static string Quote(string text)
    {
        var quoted = new StringBuilder(text.Length + 2).Append('"');
        foreach (byte value in Encoding.UTF8.GetBytes(text))
        {
            if (value is < 0x20 or >= 0x80)
            {
                // Interpolation would box every byte until the JIT has optimized it.
                quoted.Append("\\x").Append(HexDigits[value >> 4]).Append(HexDigits[value & 0xF]);
                continue;
            }

            if (value is (byte)'"' or (byte)'\\')
            {
                quoted.Append('\\');
            }

            quoted.Append((char)value);
        }

        return quoted.Append('"').ToString();
    }
}
