using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RaftSim.Runtime;

/// <summary>
/// Makes files and directories durable with direct system calls. On Linux neither <c>FileStream.Flush(true)</c> nor
/// <c>RandomAccess.FlushToDisk</c> reports an error of <c>fsync</c> (seen with .NET 10.0.12), and an unreported error
/// here means a lost log.
/// </summary>
internal static partial class FileSync
{
    /// <summary>EACCES.</summary>
    internal const int AccessDeniedErrno = 13;

    private const int InterruptedErrno = 4;
    private const int FullFsyncCommand = 51; // macOS: F_FULLFSYNC; its fsync leaves the data in the drive's cache.
    private const int LinuxCloseOnExec = 0x80000;
    private const int MacCloseOnExec = 0x1000000;

    /// <summary>
    /// Makes a file's contents and length durable. Throws <see cref="IOException"/> when that is not certain.
    /// </summary>
    internal static void Sync(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsWindows())
        {
            RandomAccess.FlushToDisk(file);
        }
        else if (OperatingSystem.IsLinux())
        {
            SyncWithFallback(path, isDirectory: false, () => ErrnoOf(Fdatasync(file)));
        }
        else
        {
            FsyncOrThrow(file, path, isDirectory: false);
        }
    }

    /// <summary>
    /// Makes a directory's entries durable. Does nothing on Windows, where <see cref="FileMove"/> writes through.
    /// </summary>
    internal static void SyncDirectory(string directory)
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        using SafeFileHandle handle = OpenOnUnix(directory);
        FsyncOrThrow(handle, directory, isDirectory: true);
    }

    /// <summary>Opens a file, or a directory, which .NET refuses. Throws <see cref="IOException"/> with the errno.</summary>
    internal static SafeFileHandle OpenOnUnix(string path)
    {
        int descriptor = Open(path, CloseOnExec);
        int errno = ErrnoOf(descriptor);
        return errno == 0 ? new(descriptor, ownsHandle: true) : throw new IOException($"{DescribeErrno(errno)}: {path}", errno);
    }

    /// <summary>
    /// Like <see cref="SyncDirectory"/>, but accepts a directory that can never be synced: on many network file systems, or
    /// without the permission to read it. Not for a data directory.
    /// </summary>
    internal static void SyncDirectoryIfSupported(string directory)
    {
        try
        {
            SyncDirectory(directory);
        }
        catch (IOException e) when (IsUnsupported(e.HResult) || e.HResult is AccessDeniedErrno)
        {
            // The file system alone decides when the entries become durable.
        }
    }

    /// <summary>
    /// Syncs with the first system call that the file system supports. Throws <see cref="IOException"/> if that call fails or
    /// none is supported.
    /// </summary>
    /// <param name="path">The file or directory, for the error message.</param>
    /// <param name="isDirectory">Whether it is a directory.</param>
    /// <param name="syncCalls">System calls that return 0 or an errno, in order of preference.</param>
    internal static void SyncWithFallback(string path, bool isDirectory, params ReadOnlySpan<Func<int>> syncCalls)
    {
        int errno = 0;
        foreach (Func<int> sync in syncCalls)
        {
            errno = RetryOnInterrupt(sync);
            if (!IsUnsupported(errno))
            {
                break;
            }
        }

        if (errno != 0)
        {
            string prefix = isDirectory && IsUnsupported(errno) ? "this file system cannot sync directories: " : "";
            throw new IOException($"{prefix}{DescribeErrno(errno)}: {path}", errno);
        }
    }

    /// <summary>Retries a system call while it fails with EINTR.</summary>
    internal static int RetryOnInterrupt(Func<int> call)
    {
        int errno;
        do
        {
            errno = call();
        }
        while (errno == InterruptedErrno);
        return errno;
    }

    /// <summary>Returns the errno of the system call that just returned this result; 0 on success.</summary>
    internal static int ErrnoOf(int result) => result < 0 ? Marshal.GetLastPInvokeError() : 0;

    /// <summary>Formats an errno with its message.</summary>
    internal static string DescribeErrno(int errno) => $"{Marshal.GetPInvokeErrorMessage(errno)} (errno {errno})";

    private static void FsyncOrThrow(SafeFileHandle file, string path, bool isDirectory)
    {
        if (OperatingSystem.IsMacOS())
        {
            // Network file systems and some drives do not support F_FULLFSYNC.
            SyncWithFallback(path, isDirectory, () => ErrnoOf(Fcntl(file, FullFsyncCommand)), () => ErrnoOf(Fsync(file)));
        }
        else
        {
            SyncWithFallback(path, isDirectory, () => ErrnoOf(Fsync(file)));
        }
    }

    // EINVAL and ENOTTY everywhere; also ENOSYS and ENOTSUP on Linux, and ENOTSUP, ENOSYS and EOPNOTSUPP on macOS and
    // the BSDs. Any other error may have lost data, and a weaker sync that succeeds after it proves nothing.
    private static bool IsUnsupported(int errno) =>
        errno is 22 or 25 || (OperatingSystem.IsLinux() ? errno is 38 or 95 : errno is 45 or 78 or 102);

    private static int CloseOnExec
    {
        get
        {
            if (OperatingSystem.IsLinux())
            {
                return LinuxCloseOnExec;
            }

            return OperatingSystem.IsMacOS() ? MacCloseOnExec : 0;
        }
    }

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int Fdatasync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Fsync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Fcntl(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);
}
