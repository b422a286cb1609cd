using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace RaftSim.Simulation.Directories;

/// <summary>
/// Linux system calls that .NET does not expose in this form. <see cref="OpenIgnoringLocks"/> also works on macOS.
/// </summary>
internal static class LinuxInterop
{
    private const int NonBlocking = 0x800;
    private const int CloseOnExec = 0x80000;
    private const int CloseOnExecOfMacOS = 0x100_0000;

    /// <summary>Opens a file for reading, without the advisory lock by which .NET implements <see cref="FileShare"/>.</summary>
    public static SafeFileHandle OpenIgnoringLocks(string path) =>
        new(ThrowIfError(Open(ToCString(path), OperatingSystem.IsMacOS() ? CloseOnExecOfMacOS : CloseOnExec)), ownsHandle: true);

    /// <summary>Creates a non-blocking inotify instance, which <see cref="ReadEvents"/> reads.</summary>
    public static SafeFileHandle CreateInotify() => new(ThrowIfError(InotifyInit(NonBlocking | CloseOnExec)), ownsHandle: true);

    /// <summary>Adds a directory to an inotify instance, and returns its watch descriptor.</summary>
    public static int AddWatch(SafeFileHandle inotify, string directory, uint events) =>
        ThrowIfError(InotifyAddWatch(inotify, ToCString(directory), events));

    /// <summary>Reads the pending events, and returns the number of bytes read.</summary>
    public static int ReadEvents(SafeFileHandle inotify, byte[] buffer) => Math.Max(0, (int)Read(inotify, buffer, buffer.Length));

    private static byte[] ToCString(string path) => Encoding.UTF8.GetBytes(path + '\0');

    private static int ThrowIfError(int result) => result >= 0
        ? result
        : throw new IOException($"cannot watch the files of a state machine: {Marshal.GetLastPInvokeErrorMessage()}");

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "inotify_init1", SetLastError = true)]
    private static extern int InotifyInit(int flags);

    [DllImport("libc", EntryPoint = "inotify_add_watch", SetLastError = true)]
    private static extern int InotifyAddWatch(SafeFileHandle inotify, byte[] path, uint events);

    [DllImport("libc", EntryPoint = "read")]
    private static extern nint Read(SafeFileHandle file, [Out] byte[] buffer, nint length);
}
