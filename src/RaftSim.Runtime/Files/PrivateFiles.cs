using Microsoft.Win32.SafeHandles;

namespace RaftSim.Runtime;

/// <summary>
/// Creates folders and files that only their owner can use (modes 700 and 600), because the replicated state holds
/// tokens. What exists already keeps its mode. On Windows they inherit the rights of their folder.
/// </summary>
internal static class PrivateFiles
{
    private const UnixFileMode ForFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode ForFolder = ForFile | UnixFileMode.UserExecute;

    /// <summary>Creates a folder and its missing parents. Their names are durable when this returns.</summary>
    public static void CreateFolder(string folder)
    {
        // .NET would give the mode only to the last folder of the path.
        Stack<string> missing = new();
        string? path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder));
        for (; path is not null && !Directory.Exists(path); path = Path.GetDirectoryName(path))
        {
            missing.Push(path);
        }

        foreach (string next in missing)
        {
            _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(next) : Directory.CreateDirectory(next, ForFolder);
            if (Path.GetDirectoryName(next) is { } parent)
            {
                FileSync.SyncFolder(parent);
            }
        }
    }

    /// <summary>Creates an empty file in place of any file of that name, which would keep its mode.</summary>
    public static FileStream Create(string path)
    {
        File.Delete(path);
        return Open(path, new() { Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, Share = FileShare.None });
    }

    /// <summary>Opens a file with options that may create it.</summary>
    public static FileStream Open(string path, FileStreamOptions options)
    {
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = ForFile;
        }

        return new FileStream(path, options);
    }

    /// <summary>Opens a file for reading and writing, with a mode that may create it.</summary>
    public static SafeFileHandle OpenHandle(string path, FileMode mode, FileShare share)
    {
        if (!OperatingSystem.IsWindows())
        {
            // Only a stream can be given a mode.
            Open(path, new() { Mode = mode, Access = FileAccess.ReadWrite, Share = share }).Dispose();
            mode = FileMode.Open;
        }

        return File.OpenHandle(path, mode, FileAccess.ReadWrite, share);
    }

    /// <summary>Sets the mode of a folder or file that a library has created.</summary>
    public static void Restrict(FileSystemInfo created)
    {
        if (!OperatingSystem.IsWindows())
        {
            created.UnixFileMode = created is DirectoryInfo ? ForFolder : ForFile;
        }
    }
}
