namespace RaftSim.Runtime;

/// <summary>Describes a corrupt data directory to its operator.</summary>
internal static class CorruptDirectory
{
    /// <summary>Returns the error with the directory, the corrupt file and the remedy.</summary>
    public static ServerFailedException Failure(string directory, string corruption) => new(
        $"data directory {Path.GetFullPath(directory)} is corrupt: {corruption}. If the other servers have a quorum, move the "
        + "directory away, and start this server with --join. Otherwise restore a backup into a new cluster");
}
