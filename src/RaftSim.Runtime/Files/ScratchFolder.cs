namespace RaftSim.Runtime;

/// <summary>A temporary folder, created when it is first needed.</summary>
internal sealed class ScratchFolder
{
    private string? _path;

    /// <summary>The path of the folder. Throws <see cref="IOException"/> if it cannot be created.</summary>
    public string Path => _path ??= Create();

    /// <summary>Deletes the folder with its content.</summary>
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
            throw new IOException(
                $"no folder can be created in {System.IO.Path.GetTempPath()}: specify a data folder, or set TMPDIR. {e.Message}",
                e);
        }
    }
}
