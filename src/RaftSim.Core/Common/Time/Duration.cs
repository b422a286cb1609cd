using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;

namespace RaftSim;

/// <summary>
/// A length of time in whole nanoseconds, with the range (about ±292 years) and the text form of Go's <c>time.Duration</c>.
/// Source: Nomad's HTTP API, which writes durations as Go duration strings such as <c>200ms</c>.
/// </summary>
/// <param name="Nanos">Nanoseconds; may be negative.</param>
[TypeConverter(typeof(DurationConverter))]
public readonly record struct Duration(long Nanos) : IComparable<Duration>, IComparable
{
    /// <summary>A duration of zero.</summary>
    public static Duration Zero => default;

    /// <summary>Returns a duration of whole microseconds.</summary>
    public static Duration Microseconds(long count) => new(checked(count * 1_000));

    /// <summary>Returns a duration of whole milliseconds.</summary>
    public static Duration Milliseconds(long count) => new(checked(count * 1_000_000));

    /// <summary>Returns a duration of whole seconds.</summary>
    public static Duration Seconds(long count) => new(checked(count * 1_000_000_000));

    /// <summary>Returns the same length of time; throws <see cref="OverflowException"/> beyond about 292 years.</summary>
    public static Duration FromTimeSpan(TimeSpan span) => new(checked(span.Ticks * TimeSpan.NanosecondsPerTick));

    /// <inheritdoc cref="FromTimeSpan"/>
    public static implicit operator Duration(TimeSpan span) => FromTimeSpan(span);

    /// <summary>Returns the same length of time, without the part below 100 ns.</summary>
    public TimeSpan ToTimeSpan() => new(Nanos / TimeSpan.NanosecondsPerTick);

    /// <summary>
    /// Formats in Go's duration syntax: <c>0s</c>, <c>1.5µs</c>, <c>200ms</c>, <c>10s</c>, <c>1h0m0s</c>. The micro sign is
    /// U+00B5. Parsing the text returns the same duration.
    /// </summary>
    public override string ToString() => DurationText.Format(Nanos);

    /// <summary>
    /// Parses Go's duration syntax: an optional sign, then either <c>0</c> or decimal numbers with units (ns, us, µs, ms, s, m,
    /// h) in any order, which are added up. Throws <see cref="FormatException"/> with Go's error message if the text is invalid.
    /// </summary>
    public static Duration Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return TryParse(text, out Duration duration, out string error) ? duration : throw new FormatException(error);
    }

    /// <summary>Parses Go's duration syntax. <paramref name="error"/> is Go's error message, or empty on success.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, out Duration duration, out string error)
    {
        bool isValid = DurationText.TryParse(text ?? "", out long nanos, out error);
        duration = new(nanos);
        return isValid;
    }

    /// <inheritdoc/>
    public int CompareTo(Duration other) => Nanos.CompareTo(other.Nanos);

    int IComparable.CompareTo(object? obj) => BoxedComparison.Compare(this, obj);

    /// <summary>Adds two durations; throws <see cref="OverflowException"/> if the sum is out of range.</summary>
    public static Duration operator +(Duration left, Duration right) => new(checked(left.Nanos + right.Nanos));

    /// <summary>Subtracts a duration; throws <see cref="OverflowException"/> if the difference is out of range.</summary>
    public static Duration operator -(Duration left, Duration right) => new(checked(left.Nanos - right.Nanos));

    /// <summary>Multiplies a duration; throws <see cref="OverflowException"/> if the product is out of range.</summary>
    public static Duration operator *(Duration span, long factor) => new(checked(span.Nanos * factor));

    /// <summary>Divides a duration, rounding towards zero; throws <see cref="DivideByZeroException"/> for 0.</summary>
    public static Duration operator /(Duration span, long divisor) => new(span.Nanos / divisor);

    /// <summary>Whether the left duration is shorter.</summary>
    public static bool operator <(Duration left, Duration right) => left.Nanos < right.Nanos;

    /// <summary>Whether the left duration is longer.</summary>
    public static bool operator >(Duration left, Duration right) => left.Nanos > right.Nanos;

    /// <summary>Whether the left duration is shorter or equal.</summary>
    public static bool operator <=(Duration left, Duration right) => left.Nanos <= right.Nanos;

    /// <summary>Whether the left duration is longer or equal.</summary>
    public static bool operator >=(Duration left, Duration right) => left.Nanos >= right.Nanos;
}
