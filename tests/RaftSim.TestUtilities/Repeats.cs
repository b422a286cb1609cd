namespace RaftSim.TestUtilities;

/// <summary>Iteration counts for tests. The environment variable LONG_TESTS=1 selects the full counts.</summary>
internal static class Repeats
{
    /// <summary>Whether tests run with their full counts.</summary>
    public static bool AreFull { get; } = Environment.GetEnvironmentVariable("LONG_TESTS") is "1";

    /// <summary>Returns the count for this run.</summary>
    public static int Of(int quick, int full) => AreFull ? full : quick;
}
