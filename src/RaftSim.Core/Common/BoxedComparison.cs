namespace RaftSim;

/// <summary>Implements the non-generic <see cref="IComparable"/>, which APIs such as xunit's <c>InRange</c> require.</summary>
internal static class BoxedComparison
{
    public static int Compare<T>(T value, object? obj)
        where T : struct, IComparable<T> => obj switch
        {
            null => 1,
            T other => value.CompareTo(other),
            _ => throw new ArgumentException($"must be a {typeof(T).Name}, but is a {obj.GetType().Name}", nameof(obj)),
        };
}
