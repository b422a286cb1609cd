using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RaftSim.Runtime;

/// <summary>
/// The lock of a data directory: exclusive for a server, shared for readers. It is released when the process exits, even in a
/// crash. On Unix this calls <c>flock</c> directly, because .NET's file locking can be disabled by a setting and ignores most
/// errors, such as those on network file systems.
/// </summary>
internal static partial class DirectoryLock
{
    private const string Name = ".lock";
    private const int Shared = 1;
    private const int Exclusive = 2;
    private const int NonBlocking = 4;

    /// <summary>Whether a file of the directory is the lock file.</summary>
    public static bool IsLockFile(string file) => string.Equals(file, Name, StringComparison.Ordinal);

    /// <summary>Locks a directory for one server. Throws <see cref="IOException"/> when the lock cannot be taken.</summary>
    public static SafeFileHandle LockExclusive(string directory) =>
        Lock(Exclusive, PrivateFiles.OpenHandle(Path.Combine(directory, Name), FileMode.OpenOrCreate, FileShare.None));

    /// <summary>
    /// Takes a shared lock, which excludes servers; <see langword="null"/> if there is no lock file, as can happen in a copied
    /// directory.
    /// </summary>
    public static SafeFileHandle? LockShared(string directory)
    {
        string path = Path.Combine(directory, Name);
        return File.Exists(path)
            ? Lock(Shared, File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.Read))
            : null;
    }

    /// <summary>Throws <see cref="IOException"/> unless the system call succeeds.</summary>
    /// <param name="flock">The system call, which returns 0 or an errno.</param>
    internal static void LockOrThrow(Func<int> flock)
    {
        int errno = FileSync.RetryOnInterrupt(flock);
        if (errno != 0)
        {
            throw new IOException($"it cannot be locked: {FileSync.DescribeErrno(errno)}", errno);
        }
    }

    private static SafeFileHandle Lock(int mode, SafeFileHandle file)
    {
        try
        {
            if (!OperatingSystem.IsWindows())
            {
                LockOrThrow(() => FileSync.ErrnoOf(Flock(file, mode | NonBlocking)));
            }

            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int Flock(SafeFileHandle file, int operation);
}
