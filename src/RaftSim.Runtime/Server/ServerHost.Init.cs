namespace RaftSim.Runtime;

// The request for a new cluster.
public sealed partial class ServerHost
{
    /// <summary>
    /// Asks for a new, empty cluster, like <c>raftsim storage init</c>. Call it once, for one initial peer, before or after that
    /// server starts. The request lasts for an hour, and the server withdraws it when it meets a server that has data. Do not
    /// call it at every start: servers that have lost their disks would then form an empty cluster. Throws
    /// <see cref="DataFolderException"/> if the directory cannot be read or written.
    /// </summary>
    /// <param name="dataFolder">The server's <see cref="RaftServerOptions.DataFolder"/>. If it is missing, it is created,
    /// and only this process's user can use it.</param>
    /// <returns><see langword="false"/> if the directory already belongs to a cluster. Nothing has changed then.</returns>
    public static bool InitCluster(string dataFolder)
    {
        ArgumentException.ThrowIfNullOrEmpty(dataFolder);
        if (File.Exists(dataFolder))
        {
            throw new DataFolderException(Path.GetFullPath(dataFolder), "is a file, not a directory");
        }

        try
        {
            if (UnusedDirectory.HasCluster(dataFolder))
            {
                return false;
            }

            InitFile request = new(dataFolder);
            request.Create();

            // A running server deletes its request only at the moment when it becomes a member.
            if (UnusedDirectory.HasCluster(dataFolder))
            {
                request.Withdraw();
            }

            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw DataFolderException.Unusable(Path.GetFullPath(dataFolder), e);
        }
    }
}
