using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Runtime;

/// <summary>Reads the latest Raft configuration in a data directory, and writes nothing.</summary>
internal static class StoredConfiguration
{
    /// <summary>Whether it has a server other than the directory's own. False if it cannot be read.</summary>
    /// <param name="directory">The data directory, which need not exist.</param>
    /// <param name="engine">The engine that is to use it; <see langword="null"/> for the built-in one.</param>
    public static bool HasOtherServer(string directory, IRaftEngine? engine)
    {
        if (!string.Equals(EngineMarker.Read(directory), engine?.Name, StringComparison.Ordinal))
        {
            return false;
        }

        try
        {
            using DataFolder shared =
                DataFolder.OpenToRead(engine is null ? directory : Path.Combine(directory, EngineMarker.ServerDirectory));
            LogReading log = shared.ReadPaged(static _ => { });
            return log.Damage is null
                && (engine is null ? LogContents.Of(log) : engine.ReadContents(directory, log)) is { } contents
                && contents.Configuration.Members.Any(server => server.Id != log.Id);
        }
        catch (Exception e) when (e is DataFolderException or ServerFailedException or InvariantException)
        {
            // The server reports this when it opens the directory.
            return false;
        }
    }
}
