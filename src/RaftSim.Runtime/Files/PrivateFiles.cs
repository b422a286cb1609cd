using Microsoft.Win32.SafeHandles;

namespace RaftSim.Runtime;

/// <summary>
/// Creates directories and files with owner-only permissions (modes 700 and 600), because the replicated state holds tokens.
/// Existing ones keep their mode. On Windows they inherit the permissions of their parent directory.
/// </summary>
internal static class PrivateFiles
{
    private const UnixFileMode FilePermissions = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode DirectoryPermissions = FilePermissions | UnixFileMode.UserExecute;

    /// <summary>Creates a directory and its missing parents, and syncs their directory entries.</summary>
    public static void CreateDirectory(string directory)
    {
        // .NET would give the mode only to the last directory of the path.
        Stack<string> missing = new();
        string? path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        for (; path is not null && !Directory.Exists(path); path = Path.GetDirectoryName(path))
        {
            missing.Push(path);
        }

        foreach (string next in missing)
        {
            if (OperatingSystem.IsWindows())
            {
                Directory.CreateDirectory(next);
            }
            else
            {
                Directory.CreateDirectory(next, DirectoryPermissions);
            }

            if (Path.GetDirectoryName(next) is { } parent)
            {
                FileSync.SyncDirectory(parent);
            }
        }
    }

    /// <summary>Creates an empty file. Deletes an existing file first, because that would keep its mode.</summary>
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
            options.UnixCreateMode = FilePermissions;
        }

        return new FileStream(path, options);
    }

    /// <summary>Opens a file for reading and writing, with a mode that may create it.</summary>
    public static SafeFileHandle OpenHandle(string path, FileMode mode, FileShare share)
    {
        if (!OperatingSystem.IsWindows())
        {
            // Only FileStream accepts a Unix create mode.
            Open(path, new() { Mode = mode, Access = FileAccess.ReadWrite, Share = share }).Dispose();
            mode = FileMode.Open;
        }

        return File.OpenHandle(path, mode, FileAccess.ReadWrite, share);
    }
}
