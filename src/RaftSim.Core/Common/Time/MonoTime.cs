namespace RaftSim;

/// <summary>
/// An instant on a server's monotonic clock, in nanoseconds. The origin is private to one incarnation of one server, so a
/// value must never be stored, and is sent only to be echoed.
/// </summary>
/// <param name="Nanos">Nanoseconds since the origin.</param>
public readonly record struct MonoTime(long Nanos) : IComparable<MonoTime>, IComparable
{
    /// <summary>An instant that is never reached: "no deadline".</summary>
    public static MonoTime Never => new(long.MaxValue);

    /// <summary>The earlier of two instants.</summary>
    public static MonoTime Min(MonoTime a, MonoTime b) => a.Nanos <= b.Nanos ? a : b;

    /// <summary>The later of two instants.</summary>
    public static MonoTime Max(MonoTime a, MonoTime b) => a.Nanos >= b.Nanos ? a : b;

    /// <inheritdoc/>
    public int CompareTo(MonoTime other) => Nanos.CompareTo(other.Nanos);

    int IComparable.CompareTo(object? obj) => BoxedComparison.Compare(this, obj);

    /// <summary>Returns the instant <paramref name="span"/> later; saturates at <see cref="Never"/>.</summary>
    public static MonoTime operator +(MonoTime time, Duration span) =>
        span.Nanos > 0 && time.Nanos > long.MaxValue - span.Nanos ? Never : new(checked(time.Nanos + span.Nanos));

    /// <summary>Returns the time from <paramref name="right"/> to <paramref name="left"/>.</summary>
    public static Duration operator -(MonoTime left, MonoTime right) => new(checked(left.Nanos - right.Nanos));

    /// <summary>Whether the left instant is earlier.</summary>
    public static bool operator <(MonoTime left, MonoTime right) => left.Nanos < right.Nanos;

    /// <summary>Whether the left instant is later.</summary>
    public static bool operator >(MonoTime left, MonoTime right) => left.Nanos > right.Nanos;

    /// <summary>Whether the left instant is earlier or the same.</summary>
    public static bool operator <=(MonoTime left, MonoTime right) => left.Nanos <= right.Nanos;

    /// <summary>Whether the left instant is later or the same.</summary>
    public static bool operator >=(MonoTime left, MonoTime right) => left.Nanos >= right.Nanos;

    /// <summary>Returns the time since the origin as a Go duration string.</summary>
    public override string ToString() => this == Never ? "never" : new Duration(Nanos).ToString();
}
