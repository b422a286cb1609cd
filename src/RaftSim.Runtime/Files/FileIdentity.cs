using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RaftSim.Runtime;

/// <summary>Detects files that were deleted or replaced while they are open. Writes to such a file still succeed.</summary>
internal static partial class FileIdentity
{
    // AT_EMPTY_PATH and STATX_INO. Source: statx(2).
    private const int EmptyPath = 0x1000;
    private const uint Inode = 0x100;

    /// <summary>Whether a path certainly leads to no file, or to another one. False if an I/O error leaves that open.</summary>
    /// <param name="path">The full path.</param>
    /// <param name="open">The file, which nobody writes meanwhile; <see langword="null"/> if any file will do.</param>
    public static bool IsLost(string path, SafeFileHandle? open)
    {
        try
        {
            using SafeFileHandle found =
                File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            return open is not null && !AreSameFile(open, found);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e is FileNotFoundException or DirectoryNotFoundException;
        }
    }

    private static bool AreSameFile(SafeFileHandle one, SafeFileHandle other) =>
        InodeOf(one) is { } inode && InodeOf(other) is { } otherInode
            ? inode == otherInode
            : File.GetCreationTimeUtc(one) == File.GetCreationTimeUtc(other);

    // On Linux, .NET derives the creation time from the modification time, which a copy can preserve.
    private static (ulong Device, ulong Number)? InodeOf(SafeFileHandle file)
    {
        // struct statx is the same on all architectures: stx_ino is at byte 32, and the device at byte 136.
        ulong[] status = new ulong[32];
        try
        {
            bool hasStatus = OperatingSystem.IsLinux() && Statx(file, "", EmptyPath, Inode, status) == 0;
            return hasStatus ? (status[136 / sizeof(ulong)], status[32 / sizeof(ulong)]) : null;
        }
        catch (EntryPointNotFoundException)
        {
            // Before glibc 2.28 and musl 1.2.5.
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Statx(SafeFileHandle file, string path, int flags, uint mask, [Out] ulong[] status);
}
