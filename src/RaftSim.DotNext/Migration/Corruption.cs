using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>Creates the errors for corrupt files.</summary>
internal static class Corruption
{
    /// <summary>What the operator can do.</summary>
    public const string Advice = "Empty the whole data directory, so that this server joins as a new one";

    /// <summary>Returns the error for a file and the rule that it breaks.</summary>
    public static ServerFailedException Of(string file, string rule) => new($"{file} is corrupt: {rule}. {Advice}");
}
