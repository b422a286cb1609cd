using System.Globalization;
using RaftSim.Runtime;

namespace RaftSim.Testing;

/// <summary>A cluster size and the steps to run on the cluster. It prints as the C# code that creates it.</summary>
public sealed class FaultSchedule
{
    /// <summary>Creates a schedule.</summary>
    /// <param name="servers">The number of servers at the start, 1 to 9.</param>
    /// <param name="seed">Determines all randomness in the simulator; on real nodes, only message loss and disk faults.</param>
    /// <param name="steps">The steps, in order.</param>
    public FaultSchedule(int servers, ulong seed, IEnumerable<FaultStep> steps)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(servers, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(servers, LocalCluster.ServersMax);
        Servers = servers;
        Seed = seed;
        Steps = [.. steps];
    }

    /// <summary>The number of servers at the start.</summary>
    public int Servers { get; }

    /// <summary>The seed.</summary>
    public ulong Seed { get; }

    /// <summary>The steps.</summary>
    public IReadOnlyList<FaultStep> Steps { get; }

    /// <summary>Returns the C# expression that creates this schedule.</summary>
    public override string ToString()
    {
        string steps = string.Concat(Steps.Select(static step => $"    {step},\n"));
        return string.Create(CultureInfo.InvariantCulture, $"new FaultSchedule(servers: {Servers}, seed: {Seed},\n[\n{steps}])");
    }
}
