namespace RaftSim;

/// <summary>
/// An instant on the wall clock: nanoseconds since 1970-01-01T00:00:00Z. Used only at the edges (StableSince, entry timestamps),
/// never for timeouts or scheduling.
/// </summary>
/// <param name="UnixNanos">Nanoseconds since 1970; <see cref="None"/> has the smallest value.</param>
public readonly record struct WallTime(long UnixNanos) : IComparable<WallTime>, IComparable
{
    /// <summary>No instant: Go's zero time, <c>0001-01-01T00:00:00Z</c>. Earlier than every other value.</summary>
    public static WallTime None => new(long.MinValue);

    /// <summary>Whether this is <see cref="None"/>.</summary>
    public bool IsNone => UnixNanos == long.MinValue;

    /// <summary>
    /// Returns the same instant, or <see cref="None"/> for <see cref="DateTimeOffset.MinValue"/>. Throws
    /// <see cref="OverflowException"/> for any other that is more than about 292 years from 1970.
    /// </summary>
    public static WallTime FromDateTimeOffset(DateTimeOffset time) =>
        time == DateTimeOffset.MinValue ? None : new(Duration.FromTimeSpan(time - DateTimeOffset.UnixEpoch).Nanos);

    /// <summary>
    /// Returns the same instant in UTC, rounded down to 100 ns; <see cref="DateTimeOffset.MinValue"/> for <see cref="None"/>.
    /// </summary>
    public DateTimeOffset ToDateTimeOffset()
    {
        (long ticks, long rest) = Math.DivRem(UnixNanos, TimeSpan.NanosecondsPerTick);
        return IsNone ? DateTimeOffset.MinValue : DateTimeOffset.UnixEpoch.AddTicks(rest < 0 ? ticks - 1 : ticks);
    }

    /// <inheritdoc/>
    public int CompareTo(WallTime other) => UnixNanos.CompareTo(other.UnixNanos);

    int IComparable.CompareTo(object? obj) => BoxedComparison.Compare(this, obj);

    /// <summary>Returns the instant <paramref name="span"/> later; <see cref="None"/> stays <see cref="None"/>.</summary>
    public static WallTime operator +(WallTime time, Duration span) =>
        time.IsNone ? time : new(checked(time.UnixNanos + span.Nanos));

    /// <summary>
    /// Returns the time from <paramref name="right"/> to <paramref name="left"/>, saturated to the range of a duration.
    /// </summary>
    public static Duration operator -(WallTime left, WallTime right)
    {
        Int128 difference = (Int128)left.UnixNanos - right.UnixNanos;
        return new((long)Int128.Clamp(difference, long.MinValue, long.MaxValue));
    }

    /// <summary>Whether the left instant is earlier.</summary>
    public static bool operator <(WallTime left, WallTime right) => left.UnixNanos < right.UnixNanos;

    /// <summary>Whether the left instant is later.</summary>
    public static bool operator >(WallTime left, WallTime right) => left.UnixNanos > right.UnixNanos;

    /// <summary>Whether the left instant is earlier or the same.</summary>
    public static bool operator <=(WallTime left, WallTime right) => left.UnixNanos <= right.UnixNanos;

    /// <summary>Whether the left instant is later or the same.</summary>
    public static bool operator >=(WallTime left, WallTime right) => left.UnixNanos >= right.UnixNanos;
}
