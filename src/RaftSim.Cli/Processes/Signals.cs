using System.Runtime.InteropServices;

namespace RaftSim.Cli.Processes;

/// <summary>The signals of Linux and macOS, by their numbers in signal.h.</summary>
internal static partial class Signals
{
    /// <summary>SIGHUP, SIGINT, SIGQUIT, SIGKILL and SIGTERM, which are the same on both.</summary>
    public const int SigHup = 1, SigInt = 2, SigQuit = 3, SigKill = 9, SigTerm = 15;

    /// <summary>SIGTTIN, SIGTTOU and SIGWINCH.</summary>
    public const int SigTtin = 21, SigTtou = 22, SigWinch = 28;

    private const int SigPipe = 13;
    private const nint SigDfl = 0;
    private const nint SigIgn = 1;

    /// <summary>SIGSTOP.</summary>
    public static int SigStop => OperatingSystem.IsMacOS() ? 17 : 19;

    /// <summary>SIGCONT.</summary>
    public static int SigCont => OperatingSystem.IsMacOS() ? 19 : 18;

    /// <summary>SIGCHLD.</summary>
    public static int SigChld => OperatingSystem.IsMacOS() ? 20 : 17;

    /// <summary>The job-control signals SIGTSTP, SIGTTIN and SIGTTOU, which stop a process by default.</summary>
    public static int[] JobControl => [OperatingSystem.IsMacOS() ? 18 : 20, SigTtin, SigTtou];

    /// <summary>SIGTRAP, SIGABRT and SIGSYS. .NET treats them as a crash, even if another process has sent them.</summary>
    public static int[] Aborting => [5, 6, OperatingSystem.IsMacOS() ? 12 : 31];

    /// <summary>
    /// SIGUSR1 and the other signals that this program does not use but that would terminate it. Excludes the one that .NET
    /// reserves: the first real-time signal on Linux, and SIGUSR1 on macOS.
    /// </summary>
    public static int[] Unused => (OperatingSystem.IsLinux(), OperatingSystem.IsMacOS()) switch
    {
        (true, _) => [10, 12, 14, 16, 24, 25, 26, 27, 29, 30, .. Enumerable.Range(1, 64).Skip(SigRtMin())],
        (_, true) => [14, 24, 25, 26, 27, 31],
        _ => [],
    };

    /// <summary>
    /// Registers a handler that replaces a signal's default action. Windows supports only SIGHUP, SIGINT, SIGQUIT and SIGTERM.
    /// </summary>
    public static PosixSignalRegistration Catch(int signal, Action handler) => PosixSignalRegistration.Create(
        signal switch
        {
            SigHup => PosixSignal.SIGHUP,
            SigInt => PosixSignal.SIGINT,
            SigQuit => PosixSignal.SIGQUIT,
            SigTerm => PosixSignal.SIGTERM,
            _ => (PosixSignal)signal,
        },
        context =>
        {
            context.Cancel = true;
            handler();
        });

    /// <summary>Sends a signal with kill(2), ignoring errors. No-op on Windows.</summary>
    public static void Send(int pid, int signal)
    {
        if (!OperatingSystem.IsWindows())
        {
            _ = LibcKill(pid, signal);
        }
    }

    /// <summary>Makes the process ignore a signal.</summary>
    public static void Ignore(int signal) => _ = LibcSignal(signal, SigIgn);

    /// <summary>Restores a signal's default action. Returns whether it was ignored.</summary>
    public static bool Reset(int signal) => LibcSignal(signal, SigDfl) == SigIgn;

    /// <summary>
    /// Resets the inherited signal mask and SIGCHLD disposition: blocked signals are never delivered, and .NET never sees a child
    /// exit if SIGCHLD is ignored. Must be called before the console is used.
    /// </summary>
    public static void ResetInherited()
    {
        if (!OperatingSystem.IsWindows())
        {
            Reset(SigChld);
            _ = SigProcMask(OperatingSystem.IsMacOS() ? 3 : 2, new byte[128], 0);
        }
    }

    /// <summary>
    /// .NET ignores SIGPIPE, and children would inherit that, which breaks <c>yes | head</c>. Handlers are not inherited, so this
    /// installs a no-op handler.
    /// </summary>
    public static void ResetSigPipeForChildren()
    {
        if (NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "getpid", out nint noOp))
        {
            _ = LibcSignal(SigPipe, noOp);
        }
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int LibcKill(int pid, int signal);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint LibcSignal(int signal, nint handler);

    [LibraryImport("libc", EntryPoint = "sigprocmask")]
    private static partial int SigProcMask(int how, byte[] mask, nint previous);

    [LibraryImport("libc", EntryPoint = "__libc_current_sigrtmin")]
    private static partial int SigRtMin();
}
