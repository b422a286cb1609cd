using System.Globalization;
using System.Text.Json.Serialization;

namespace RaftSim;

/// <summary>
/// A position in the log. The first entry has index 1; 0 is the position before it. Source: Raft dissertation §3.5.
/// </summary>
/// <param name="Value">The number.</param>
public readonly record struct LogIndex(ulong Value) : IComparable<LogIndex>, IComparable
{
    /// <summary>The index before the first entry.</summary>
    public static LogIndex Zero => default;

    /// <summary>The index after this one.</summary>
    [JsonIgnore]
    public LogIndex Next => new(Value + 1);

    /// <summary>The index before this one; throws <see cref="OverflowException"/> at 0.</summary>
    [JsonIgnore]
    public LogIndex Previous => new(checked(Value - 1));

    /// <summary>The smaller of two indexes.</summary>
    public static LogIndex Min(LogIndex a, LogIndex b) => a.Value <= b.Value ? a : b;

    /// <summary>The larger of two indexes.</summary>
    public static LogIndex Max(LogIndex a, LogIndex b) => a.Value >= b.Value ? a : b;

    /// <inheritdoc/>
    public int CompareTo(LogIndex other) => Value.CompareTo(other.Value);

    int IComparable.CompareTo(object? obj) => BoxedComparison.Compare(this, obj);

    /// <summary>Returns the index <paramref name="count"/> entries further on.</summary>
    public static LogIndex operator +(LogIndex index, ulong count) => new(checked(index.Value + count));

    /// <summary>
    /// Returns the number of indexes from <paramref name="right"/> (exclusive) to <paramref name="left"/> (inclusive).
    /// </summary>
    public static ulong operator -(LogIndex left, LogIndex right) => checked(left.Value - right.Value);

    /// <summary>Whether the left index comes before the right one.</summary>
    public static bool operator <(LogIndex left, LogIndex right) => left.Value < right.Value;

    /// <summary>Whether the left index comes after the right one.</summary>
    public static bool operator >(LogIndex left, LogIndex right) => left.Value > right.Value;

    /// <summary>Whether the left index comes before the right one or is equal to it.</summary>
    public static bool operator <=(LogIndex left, LogIndex right) => left.Value <= right.Value;

    /// <summary>Whether the left index comes after the right one or is equal to it.</summary>
    public static bool operator >=(LogIndex left, LogIndex right) => left.Value >= right.Value;

    /// <summary>The number in decimal.</summary>
    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}
