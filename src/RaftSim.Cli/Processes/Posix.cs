using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;

namespace RaftSim.Cli.Processes;

/// <summary>POSIX calls that commands need and .NET lacks. No-ops on Windows.</summary>
internal static partial class Posix
{
    private const int PrSetChildSubreaper = 36;
    private const int PPid = 1;
    private const int WNoHang = 1;
    private const short SpawnSetPgroup = 2;
    private const short PollIn = 1;
    private const short PollErrOrHup = 8 | 16;

    /// <summary>Makes this process a child subreaper, which adopts orphaned descendants. Returns whether it succeeded.</summary>
    public static bool BecomeSubreaper() =>
        OperatingSystem.IsLinux() && File.Exists("/proc/self/stat") && Prctl(PrSetChildSubreaper, 1, 0, 0, 0) == 0;

    /// <summary>Whether a process is in this process group, and so receives the same signals from a terminal or shell.</summary>
    public static bool IsInOwnGroup(int process) => GetPgid(process) == GetPgid(0);

    /// <summary>Whether a signal has stopped a child of this process.</summary>
    public static bool IsStopped(int child)
    {
        // WNOHANG | WSTOPPED | WNOWAIT
        int options = OperatingSystem.IsMacOS() ? 0x29 : 0x100_0003;

        // A siginfo_t begins with the signal number, which is 0 if nothing matched.
        int[] signalInfo = new int[32];
        bool hasSucceeded = WaitId(PPid, child, signalInfo, options) == 0;
        return hasSucceeded && signalInfo[0] != 0;
    }

    /// <summary>Starts a child in a new process group, and returns its ID. Only for Linux and macOS.</summary>
    /// <param name="arguments">The path of the program, and its arguments.</param>
    /// <param name="environment">Its variables, as NAME=VALUE.</param>
    /// <param name="descriptor">Replaces all three standard streams, so that the child keeps none of this process open.</param>
    public static int SpawnInNewGroup(string[] arguments, string[] environment, int descriptor)
    {
        // Both types are opaque, and smaller than this on every system.
        long[] actions = new long[128];
        long[] attributes = new long[128];
        ThrowIfFailed(SpawnActionsInit(actions));
        ThrowIfFailed(SpawnAttributesInit(attributes));
        try
        {
            Array.ForEach([0, 1, 2], stream => ThrowIfFailed(SpawnActionsAddDup2(actions, descriptor, stream)));
            ThrowIfFailed(SpawnAttributesSetFlags(attributes, SpawnSetPgroup));
            ThrowIfFailed(Spawn(out int child, arguments[0], actions, attributes, [.. arguments, null], [.. environment, null]));
            return child;
        }
        finally
        {
            _ = SpawnActionsDestroy(actions);
            _ = SpawnAttributesDestroy(attributes);
        }

        static void ThrowIfFailed(int error)
        {
            if (error != 0)
            {
                throw new Win32Exception(error);
            }
        }
    }

    /// <summary>Waits until a child of <see cref="SpawnInNewGroup"/> has ended, and frees its ID.</summary>
    public static void Reap(int child) => _ = WaitPid(child, 0, 0);

    /// <summary>Whether the standard output is a pipe without a reader. .NET drops what is written to one.</summary>
    public static bool IsOutputClosed()
    {
        PollFd output = new() { Fd = 1 };
        return !OperatingSystem.IsWindows() && Poll(ref output, 1, 0) > 0 && (output.ReturnedEvents & PollErrOrHup) != 0;
    }

    /// <summary>Waits until a read of the standard input would not block. Returns false if it still would.</summary>
    public static bool WaitForInput(int timeoutMs)
    {
        PollFd input = new() { Fd = 0, Events = PollIn };
        return !OperatingSystem.IsWindows() && Poll(ref input, 1, timeoutMs) > 0;
    }

    /// <summary>Returns the live descendants of this process on Linux, and reaps adopted zombies.</summary>
    /// <param name="started">The children that this process has started itself, which are reaped elsewhere.</param>
    public static List<int> Descendants(params int[] started)
    {
        // A process that forks and exits during a scan hides its child from that scan. But one of our own children then stays
        // visible, as a zombie, until it is reaped here. So an empty result is certain only if its scan has reaped nothing.
        List<int> found;
        bool hasReaped;
        do
        {
            found = Scan(started, out hasReaped);
        }
        while (hasReaped && found.TrueForAll(started.Contains));
        return found;
    }

    private static List<int> Scan(int[] started, out bool hasReaped)
    {
        hasReaped = false;
        ILookup<int, (int Id, int Parent, bool HasEnded)> children =
            Directory.GetDirectories("/proc").SelectMany(ReadStat).ToLookup(static process => process.Parent);
        List<int> found = [Environment.ProcessId];
        for (int i = 0; i < found.Count; i++)
        {
            foreach ((int id, _, bool isZombie) in children[found[i]])
            {
                // A process whose first thread has ended looks like a zombie, but cannot be reaped while others run.
                int? reaped = isZombie && i == 0 && !started.Contains(id) ? WaitPid(id, 0, WNoHang) : null;
                hasReaped |= reaped > 0;
                if (!isZombie || reaped == 0)
                {
                    found.Add(id);
                }
            }
        }

        return found[1..];
    }

    // The file is "ID (NAME) STATE PARENT ...", and the name may have spaces and parentheses.
    private static (int Id, int Parent, bool HasEnded)[] ReadStat(string directory)
    {
        if (!int.TryParse(Path.GetFileName(directory), CultureInfo.InvariantCulture, out int id))
        {
            return [];
        }

        try
        {
            string afterName = File.ReadAllText(directory + "/stat").Split(") ")[^1];
            return afterName.Split(' ') is [string state, string parent, ..]
                ? [(id, int.Parse(parent, CultureInfo.InvariantCulture), state is "Z")]
                : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    [LibraryImport("libc", EntryPoint = "getpgid")]
    private static partial int GetPgid(int process);

    [LibraryImport("libc", EntryPoint = "waitid")]
    private static partial int WaitId(int idType, int process, [Out] int[] result, int options);

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int Prctl(int option, nuint first, nuint second, nuint third, nuint fourth);

    [LibraryImport("libc", EntryPoint = "waitpid")]
    private static partial int WaitPid(int process, nint status, int options);

    [LibraryImport("libc", EntryPoint = "posix_spawn", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Spawn(
        out int child, string path, [In] long[] actions, [In] long[] attributes, [In] string?[] arguments,
        [In] string?[] environment);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_init")]
    private static partial int SpawnActionsInit([Out] long[] actions);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_adddup2")]
    private static partial int SpawnActionsAddDup2([In, Out] long[] actions, int descriptor, int target);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_destroy")]
    private static partial int SpawnActionsDestroy([In, Out] long[] actions);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_init")]
    private static partial int SpawnAttributesInit([Out] long[] attributes);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setflags")]
    private static partial int SpawnAttributesSetFlags([In, Out] long[] attributes, short flags);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_destroy")]
    private static partial int SpawnAttributesDestroy([In, Out] long[] attributes);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollFd request, nuint count, int timeoutMs);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollFd
    {
        public int Fd;
        public short Events;
        public short ReturnedEvents;
    }
}
