using System.Globalization;

namespace RaftSim.TestUtilities;

/// <summary>
/// The seeds of tests that must pass under any faults. They begin at the environment variable FAULT_SEED, or else at 1. A test
/// that must find a planted bug has seeds of its own.
/// </summary>
internal static class FaultSeeds
{
    private const string Variable = "FAULT_SEED";

    /// <summary>The first seed of this run.</summary>
    public static ulong First => ulong.Parse(Environment.GetEnvironmentVariable(Variable) ?? "1", CultureInfo.InvariantCulture);

    /// <summary>Returns the first seeds of this run.</summary>
    public static IEnumerable<ulong> Take(int count) => Enumerable.Range(0, count).Select(static i => First + (ulong)i);

    /// <summary>Runs a property with the first seed, and adds to a failure how to replay it.</summary>
    public static void Check(Action<ulong> property)
    {
        ulong seed = First;
        try
        {
            property(seed);
        }
        catch (Exception failure)
        {
            string counts = Repeats.AreFull ? " LONG_TESTS=1" : "";
            throw new InvalidOperationException($"the property failed; replay it with {Variable}={seed}{counts}", failure);
        }
    }
}
