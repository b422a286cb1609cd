using System.Collections.Immutable;

namespace RaftSim.Http.Access;

/// <summary>Reads a part of a sorted set, without visiting the rest.</summary>
internal static class SortedRange
{
    /// <summary>Returns the items from <paramref name="low"/> through <paramref name="high"/>, which need not be items.</summary>
    /// <typeparam name="T">The type of the items.</typeparam>
    public static IEnumerable<T> Between<T>(this ImmutableSortedSet<T> set, T low, T high, bool isReversed = false)
    {
        int lowPosition = set.IndexOf(low);
        int highPosition = set.IndexOf(high);
        int first = lowPosition < 0 ? ~lowPosition : lowPosition;
        int last = highPosition < 0 ? ~highPosition - 1 : highPosition;
        return Enumerable.Range(0, Math.Max(last - first + 1, 0)).Select(step => set[isReversed ? last - step : first + step]);
    }
}
