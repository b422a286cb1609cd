namespace RaftSim.Runtime;

/// <summary>
/// Creates files for data that is too large for memory. They are deleted when their stream closes or the process dies.
/// </summary>
internal static class TemporaryFile
{
    /// <summary>
    /// Creates an empty file in the system's directory for temporary files or in the data directory of a server, as
    /// <see cref="ByPreference"/> orders them. Without either, the content is kept in memory, and the stream throws
    /// <see cref="IOException"/> when it gets too large.
    /// </summary>
    /// <param name="server">The server that needs the file; <see langword="null"/> for a CLI command.</param>
    public static Stream Open(IOperator? server)
    {
        List<string> failures = [];
        foreach (string directory in ByPreference([Path.GetTempPath(), DataDirectoryOf(server)]))
        {
            try
            {
                return OpenIn(directory);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                failures.Add(e.Message);
            }
        }

        return new BoundedMemoryStream(string.Join(' ', failures));
    }

    /// <summary>Orders directories: those on a disk before those in memory, and then by their free space.</summary>
    public static IEnumerable<string> ByPreference(string?[] directories) =>
        directories.OfType<string>().OrderBy(DiskSpace.IsMemory)
            .ThenByDescending(static directory => DiskSpace.FreeBytes(directory));

    /// <summary>Returns the data directory of a server in this process, or <see langword="null"/>.</summary>
    public static string? DataDirectoryOf(IOperator? server) =>
        (server as ServerHost)?.DataDirectory ?? (server as LocalServer)?.Options.DataFolder;

    private static FileStream OpenIn(string directory)
    {
        string path = Path.Combine(directory, "raftsim-" + Path.GetRandomFileName());
        FileStream file = PrivateFiles.Open(path, new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Share = FileShare.Delete,
            Options = FileOptions.Asynchronous | FileOptions.DeleteOnClose,

            // With a buffer, a full disk would fail again when the file is closed.
            BufferSize = 0,
        });
        try
        {
            if (!OperatingSystem.IsWindows())
            {
                // Unlink now, because a killed process could not delete the file later.
                File.Delete(path);
            }

            // This fails where an unlinked file is unusable, as on a Windows drive under WSL 2.
            _ = file.Length;
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    private sealed class BoundedMemoryStream(string fileErrors) : MemoryStream
    {
        private const int BytesMax = 64 << 20;

        // The stream doubles its capacity whenever a write does not fit.
        public override int Capacity
        {
            get => base.Capacity;
            set => base.Capacity = value < 2 * BytesMax
                ? value
                : throw new IOException(
                    $"more than {BytesMax} bytes need a temporary file; set {ScratchDirectory.EnvironmentVariable} to a "
                        + $"directory. {fileErrors}");
        }
    }
}
