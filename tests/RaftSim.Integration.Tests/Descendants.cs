using System.Diagnostics;

namespace RaftSim.Integration.Tests;

/// <summary>
/// Kills all that a process has started. On Linux that includes orphans and processes in other sessions, which a walk of the
/// process tree misses: they are found by a marker in the environment that they have inherited.
/// </summary>
internal sealed class Descendants
{
    private const string Variable = "TEST_PROCESS_MARKER";

    // Repeats, because a process may fork between the search and the signal.
    private const string KillMarked = """
        while found=$(grep -lsaF -e "$1" /proc/[0-9]*/environ); [ -n "$found" ]; do
          for file in $found; do id=${file#/proc/}; kill -s KILL "${id%/environ}" 2> /dev/null; done
        done
        """;

    private static readonly string _host = $"{Guid.NewGuid():N}-";
    private static int _count;

    // Keeps the pipe to the watchdog open.
    private static Process? _watchdog;

    private readonly string _marker = $"{_host}{Interlocked.Increment(ref _count)}-";

    /// <summary>Marks a process before its start.</summary>
    public Descendants(ProcessStartInfo start) => start.Environment[Variable] = _marker;

    /// <summary>Starts a watchdog that kills what is left when the test host ends, even if it crashes or is killed.</summary>
    public static void KillWhenThisProcessEnds()
    {
        if (OperatingSystem.IsLinux())
        {
            _watchdog ??= Start($"trap '' HUP INT QUIT TERM; exec > /dev/null 2>&1; read -r _; {KillMarked}", _host);
            Environment.SetEnvironmentVariable(Variable, _host);
        }
    }

    /// <summary>Kills the marked process, if it still runs, and its descendants.</summary>
    public async Task KillAsync(Process process)
    {
        if (OperatingSystem.IsLinux())
        {
            process.Kill();
            using Process search = Start(KillMarked, _marker);
            await search.WaitForExitAsync();
        }
        else
        {
            process.Kill(entireProcessTree: true);
        }

        await process.WaitForExitAsync();
    }

    private static Process Start(string script, string marker) => Process.Start(
        new ProcessStartInfo("sh", ["-c", script, "sh", marker]) { UseShellExecute = false, RedirectStandardInput = true })!;
}
