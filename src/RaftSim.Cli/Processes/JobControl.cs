using System.Runtime.InteropServices;

namespace RaftSim.Cli.Processes;

/// <summary>
/// Keeps a job in the background of a shell running. The terminal stops a whole job, including a parent <c>dotnet run</c>, if one
/// of its processes reads from the terminal or changes its mode.
/// </summary>
internal static partial class JobControl
{
    private static int _resumptions;

    /// <summary>Whether the standard input is the controlling terminal, and this process is in its foreground job.</summary>
    public static bool IsInForeground() => OperatingSystem.IsWindows() || TcGetPgrp(0) == GetPgrp();

    /// <inheritdoc cref="Terminal.ForegroundPeriod"/>
    public static int? ForegroundPeriod() => IsInForeground() ? Volatile.Read(ref _resumptions) : null;

    /// <summary>Installs the signal handling for a command, until the result is disposed. Call it before any output.</summary>
    public static IDisposable? Install(string[] args)
    {
        if (OperatingSystem.IsWindows())
        {
            return null;
        }

        // A server's log must not stop it, even with "stty tostop".
        if (args is ["server" or "cluster", ..])
        {
            Signals.Ignore(Signals.SigTtin);
            Signals.Ignore(Signals.SigTtou);
        }

        // After SIGCONT, .NET sets the terminal's mode, even in the background. Only commands that read lines need that.
        bool readsLines = args is ["acl" or "autopilot" or "storage", ..] or ["var", "put" or "lock", ..];
        return Console.IsInputRedirected || readsLines
            ? null
            : Signals.Catch(Signals.SigCont, static () => Interlocked.Increment(ref _resumptions));
    }

    [LibraryImport("libc", EntryPoint = "tcgetpgrp")]
    private static partial int TcGetPgrp(int descriptor);

    [LibraryImport("libc", EntryPoint = "getpgrp")]
    private static partial int GetPgrp();
}
