using RaftSim.Runtime;
using static System.FormattableString;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>The directory in which a rolling restart saves each server's own state, which a restart may erase.</summary>
/// <param name="directory">The full path. It is created if it is missing.</param>
/// <param name="terminal">Shows the progress.</param>
internal sealed class StateArchives(string directory, Terminal terminal)
{
    /// <summary>Saves a server's state to a new archive, verifies the archive, and returns its path.</summary>
    public async Task<string> SaveAsync(RestartServer server, CancellationToken cancellation)
    {
        string file = Enumerable.Range(1, int.MaxValue)
            .Select(number => Path.Combine(directory, Invariant($"{Uri.EscapeDataString(server.Name)}.{number}.snap")))
            .First(static path => !Path.Exists(path));
        try
        {
            Directory.CreateDirectory(directory);
            await SnapshotCommands.SaveToAsync(file, server.Api.Client, isStale: true, terminal, cancellation);
            await using FileStream archive = File.OpenRead(file);
            await ArchiveFormat.ReadAsync(archive, Stream.Null, cancellation);
            return file;
        }
        catch (Exception e) when (e is UsageException or IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw new UsageException($"the state of {server.Name} was not saved to {file}: {e.Message.TrimEnd('.')}", e);
        }
    }
}
