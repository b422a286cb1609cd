namespace RaftSim.Runtime;

/// <summary>A temporary directory, created when it is first needed.</summary>
internal sealed class ScratchDirectory
{
    private string? _path;

    /// <summary>The environment variable that names the system's directory for temporary files.</summary>
    public static string EnvironmentVariable => OperatingSystem.IsWindows() ? "TMP" : "TMPDIR";

    /// <summary>The path of the directory. Throws <see cref="IOException"/> if it cannot be created.</summary>
    public string Path => _path ??= Create();

    /// <summary>Deletes the directory with its content.</summary>
    public void Delete()
    {
        if (_path is { } path)
        {
            _path = null;
            Directory.Delete(path, recursive: true);
        }
    }

    private static string Create()
    {
        try
        {
            return Directory.CreateTempSubdirectory("raftsim-").FullName;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            string parent = System.IO.Path.GetTempPath();
            throw new IOException(
                $"no directory can be created in {parent}: specify a data directory, or set {EnvironmentVariable}. {e.Message}",
                e);
        }
    }
}
