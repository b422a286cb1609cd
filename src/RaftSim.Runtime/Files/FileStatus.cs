using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RaftSim.Runtime;

/// <summary>The inode and the owner of a file, which .NET does not expose. They are known only on Linux.</summary>
/// <param name="Inode">The device and the number of the inode.</param>
/// <param name="Owner">The user ID.</param>
internal readonly partial record struct FileStatus((ulong Device, ulong Number) Inode, uint Owner)
{
    // AT_FDCWD, AT_EMPTY_PATH, and STATX_INO | STATX_UID. Source: statx(2). The mask has no timestamp: since Linux 6.13, a file
    // whose time was read gets a new one at its next write, which costs an update of the inode.
    private const int CurrentDirectory = -100;
    private const int EmptyPath = 0x1000;
    private const uint Mask = 0x108;

    /// <summary>Returns the status of the file to which a path leads; <see langword="null"/> after any error.</summary>
    public static FileStatus? Of(string path) => Read(CurrentDirectory, path, flags: 0);

    /// <summary>Returns the status of a file that stays open meanwhile; <see langword="null"/> after any error.</summary>
    public static FileStatus? Of(SafeFileHandle file) => Read((int)file.DangerousGetHandle(), "", EmptyPath);

    private static FileStatus? Read(int descriptor, string path, int flags)
    {
        try
        {
            return OperatingSystem.IsLinux() && Statx(descriptor, path, flags, Mask, out StatxBuffer status) == 0
                ? new((status.Device, status.Inode), status.Owner)
                : null;
        }
        catch (EntryPointNotFoundException)
        {
            // Before glibc 2.28 and musl 1.2.5.
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Statx(int descriptor, string path, int flags, uint mask, out StatxBuffer status);

    // struct statx, which is the same on all architectures.
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private readonly struct StatxBuffer
    {
        [FieldOffset(20)]
        public readonly uint Owner;

        [FieldOffset(32)]
        public readonly ulong Inode;

        [FieldOffset(136)]
        public readonly ulong Device;
    }
}
