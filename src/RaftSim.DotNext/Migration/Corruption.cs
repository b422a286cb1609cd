using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.DotNext;

/// <summary>Creates the errors for corrupt files.</summary>
internal static class Corruption
{
    /// <summary>What the operator can do.</summary>
    public const string Advice = $"Keep the data directory, and {DataRemedies.ForUnusableData}";

    /// <summary>Returns the error for a file and the rule that it breaks.</summary>
    public static ServerFailedException Of(string file, string rule) => new($"{file} is corrupt: {rule}. {Advice}");
}
