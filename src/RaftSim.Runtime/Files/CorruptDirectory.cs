using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Describes a corrupt data directory to its operator.</summary>
internal static class CorruptDirectory
{
    /// <summary>Returns the error with the directory, the corrupt file and the remedy.</summary>
    public static ServerFailedException Failure(string directory, string corruption) => new(
        $"data directory {Path.GetFullPath(directory)} is corrupt: {corruption}. Keep it, and {DataRemedies.ForUnusableData}");
}
