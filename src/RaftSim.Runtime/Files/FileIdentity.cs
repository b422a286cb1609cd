using Microsoft.Win32.SafeHandles;

namespace RaftSim.Runtime;

/// <summary>Detects that a file or directory was deleted or replaced while it is open. Writes to it still succeed.</summary>
/// <param name="Path">The full path.</param>
/// <param name="Open">The open file; <see langword="null"/> if any file at the path will do.</param>
internal sealed record FileIdentity(string Path, SafeFileHandle? Open)
{
    private const int NoEntryErrno = 2;
    private const int NotDirectoryErrno = 20;

    private readonly FileStatus? _status = Open is null ? FileStatus.Of(Path) : FileStatus.Of(Open);

    /// <summary>
    /// Whether the path certainly leads to no file, or to another one. False if an I/O error leaves that open. This runs at every
    /// sync, so on Linux and Windows it is one system call while the file is in place.
    /// </summary>
    public bool IsLost()
    {
        try
        {
            if (OperatingSystem.IsWindows())
            {
                // Windows replaces no file that is open without FileShare.Delete.
                _ = File.GetAttributes(Path);
                return false;
            }

            if (_status is { } known && FileStatus.Of(Path)?.Inode == known.Inode)
            {
                return false;
            }

            using SafeFileHandle found = FileSync.OpenOnUnix(Path);
            return Open is not null && AreDifferent(Open, found);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e is FileNotFoundException or DirectoryNotFoundException or { HResult: NoEntryErrno or NotDirectoryErrno };
        }
    }

    private static bool AreDifferent(SafeFileHandle one, SafeFileHandle other)
    {
        if (FileStatus.Of(one) is { } status && FileStatus.Of(other) is { } otherStatus)
        {
            return status.Inode != otherStatus.Inode;
        }

        // On Linux, .NET derives the creation time from the modification time, which may change between two readings.
        DateTime created = File.GetCreationTimeUtc(one);
        return File.GetCreationTimeUtc(other) != created && File.GetCreationTimeUtc(one) == created;
    }
}
