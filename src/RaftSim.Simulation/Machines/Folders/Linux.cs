using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace RaftSim.Simulation.Folders;

/// <summary>The calls of Linux that .NET does not offer in this form. macOS has the first one, too.</summary>
internal static class Linux
{
    private const int NonBlocking = 0x800;
    private const int CloseOnExec = 0x80000;
    private const int CloseOnExecOfMacOS = 0x100_0000;

    /// <summary>Opens a file for reading, without the advisory lock by which .NET implements <see cref="FileShare"/>.</summary>
    public static SafeFileHandle OpenDespiteLocks(string path) =>
        new(Checked(Open(Text(path), OperatingSystem.IsMacOS() ? CloseOnExecOfMacOS : CloseOnExec)), ownsHandle: true);

    /// <summary>Creates a queue of inotify, which <see cref="ReadWaiting"/> reads.</summary>
    public static SafeFileHandle NewQueue() => new(Checked(InotifyInit(NonBlocking | CloseOnExec)), ownsHandle: true);

    /// <summary>Adds a folder to a queue, and returns the number under which it appears there.</summary>
    public static int Watch(SafeFileHandle queue, string folder, uint events) =>
        Checked(InotifyAddWatch(queue, Text(folder), events));

    /// <summary>Reads what is waiting in a queue, and returns its length.</summary>
    public static int ReadWaiting(SafeFileHandle queue, byte[] buffer) => Math.Max(0, (int)Read(queue, buffer, buffer.Length));

    private static byte[] Text(string path) => Encoding.UTF8.GetBytes(path + '\0');

    private static int Checked(int result) => result >= 0
        ? result
        : throw new IOException($"cannot follow the files of a state machine: {Marshal.GetLastPInvokeErrorMessage()}");

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "inotify_init1", SetLastError = true)]
    private static extern int InotifyInit(int flags);

    [DllImport("libc", EntryPoint = "inotify_add_watch", SetLastError = true)]
    private static extern int InotifyAddWatch(SafeFileHandle queue, byte[] path, uint events);

    [DllImport("libc", EntryPoint = "read")]
    private static extern nint Read(SafeFileHandle file, [Out] byte[] buffer, nint length);
}
