using System.Globalization;
using System.Numerics;

namespace RaftSim.Cli.Commands;

/// <summary>
/// Gives campaigns more memory, so that less of their time goes to garbage collection. The runtime reads the size of its first
/// generation only from an environment variable and only at its start. So the program starts again with that variable.
/// </summary>
internal static class CampaignMemory
{
    private const string FirstGeneration = "DOTNET_GCgen0size";
    private const string Region = "DOTNET_GCRegionSize";
    private const string Concurrent = "DOTNET_gcConcurrent";
    private const string Server = "DOTNET_gcServer";
    private const string Adaptation = "DOTNET_GCDynamicAdaptationMode";
    private const string Heaps = "DOTNET_GCHeapCount";
    private const string Unpinned = "DOTNET_GCNoAffinitize";
    private const string Profile = "DOTNET_TieredPGO";

    // The compiler waits for this long after the last new method before it optimizes those that are called often. New
    // methods are called all the time here, so it would run unoptimized code for minutes.
    private const string Delay = "DOTNET_TC_CallCountingDelayMs";

    // Every processor runs a world at the same time. Each has a heap of its own, and they collect garbage together. With one
    // heap, all others would wait for the one that collects.
    private const long BytesOfHeapMax = 128 << 20;
    private const long BytesOfHeapMin = 16 << 20;
    private const int ShareOfMemory = 16;

    // The runtime returns free regions to the operating system after each collection. With few large regions this costs less.
    private const long RegionBytesMax = 64 << 20;

    // A second start takes a tenth of a second, and a campaign of this length some seconds.
    private static readonly Duration _paysFrom = Duration.Seconds(20 * 60);

    // The just-in-time compiler first measures the program, to optimize it better. Shorter campaigns end sooner without that.
    private static readonly Duration _profilePaysFrom = Duration.Seconds(10 * 3600);

    /// <summary>Starts the program again if a campaign is long enough for that, unless this is the second start.</summary>
    public static void Use(SimulationRequest request, Terminal terminal)
    {
        // The runtime does not start if its regions do not fit into its address space, which `ulimit -v` makes smaller.
        long memory = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        if (GC.GetConfigurationVariables().GetValueOrDefault("GCRegionRange") is long addresses and > 0)
        {
            memory = Math.Min(memory, addresses);
        }

        if (Choose(request, terminal.Environment, Environment.ProcessorCount, memory) is { } chosen)
        {
            terminal.Restart?.Invoke(chosen);
        }
    }

    /// <summary>
    /// Returns the environment variables for a campaign; <see langword="null"/> if those that are set are right: the campaign is
    /// short, or there are settings of garbage collection already, from the user or from the first start.
    /// </summary>
    /// <param name="request">The request of the simulation.</param>
    /// <param name="environment">The environment variables that are set.</param>
    /// <param name="processors">The number of processors that the program may use.</param>
    /// <param name="memory">The number of bytes that the program may use.</param>
    public static IReadOnlyDictionary<string, string>? Choose(
        SimulationRequest request, IReadOnlyDictionary<string, string> environment, int processors, long memory)
    {
        UInt128 simulated = ((UInt128)(request.Last - request.First) + 1) * (ulong)request.Duration.Nanos;
        if (!request.IsRange || simulated < (ulong)_paysFrom.Nanos || environment.Keys.Any(IsSetting))
        {
            return null;
        }

        long heaps = Math.Clamp(memory / ShareOfMemory / BytesOfHeapMin, 1, processors);
        long bytes = Math.Min(BytesOfHeapMax, memory / ShareOfMemory / heaps);
        long region = Math.Min(RegionBytesMax, 1L << BitOperations.Log2((ulong)bytes / 2));
        Dictionary<string, string> chosen = new(environment, StringComparer.Ordinal)
        {
            [FirstGeneration] = bytes.ToString("x", CultureInfo.InvariantCulture),
            [Region] = region.ToString("x", CultureInfo.InvariantCulture),
            [Concurrent] = "0",
            [Server] = "1",
            [Adaptation] = "0",
            [Heaps] = heaps.ToString("x", CultureInfo.InvariantCulture),
            [Unpinned] = "1",
        };
        chosen.TryAdd(Delay, "0");
        if (simulated < (ulong)_profilePaysFrom.Nanos)
        {
            chosen.TryAdd(Profile, "0");
        }

        return chosen;
    }

    private static bool IsSetting(string name) =>
        name.StartsWith("DOTNET_GC", StringComparison.OrdinalIgnoreCase)
        || name.StartsWith("COMPlus_GC", StringComparison.OrdinalIgnoreCase);
}
