using System.Diagnostics;
using RaftSim.Cli.Commands;
using RaftSim.Cli.Processes;
using RaftSim.Simulation;

namespace RaftSim.Cli.Campaigns;

/// <summary>
/// Runs the world of a failure again in a fresh process. A failure that only occurs after other worlds have run in the
/// same process would be a defect of the simulator, and could not be replayed.
/// </summary>
internal static class FreshProcess
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Returns a line that says whether the same failure occurred again.</summary>
    /// <param name="request">The request of the simulation.</param>
    /// <param name="failure">The result of the failed run.</param>
    /// <param name="idleTimeout">
    /// A process that prints nothing for this long is considered hung, because a live run reports its progress regularly.
    /// </param>
    /// <param name="time">The source of time.</param>
    public static string Confirm(SimulationRequest request, SimulationResult failure, TimeSpan idleTimeout, TimeProvider time)
    {
        try
        {
            if (Run(request.CommandFor(failure.Seed).Split(' '), idleTimeout, time) is not (int exit, string last))
            {
                return $"NOT REPRODUCED in a fresh process, which printed nothing for {idleTimeout.TotalSeconds:0}s: this is "
                    + "also a bug in the simulator";
            }

            return exit == 1 && string.Equals(last, $"trace {failure.TraceHash:x32}", StringComparison.Ordinal)
                ? "reproduced in a fresh process"
                : $"NOT REPRODUCED in a fresh process, which exited with {exit} after \"{last}\": this is "
                    + "also a bug in the simulator";
        }
        catch (Exception e) when (e is System.ComponentModel.Win32Exception or InvalidOperationException or IOException)
        {
            return $"not rerun in a fresh process, which cannot be started: {e.Message}";
        }
    }

    // Returns null if the process hangs.
    private static (int Exit, string Last)? Run(string[] args, TimeSpan idleTimeout, TimeProvider time)
    {
        string[] command = [.. ProgramInfo.Command, .. args];
        ProcessStartInfo start = new(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };

        using Process process = Process.Start(start) ?? throw new InvalidOperationException("no process");
        string last = "";
        long lastOutputAt = time.GetTimestamp();
        long seenAt = lastOutputAt;
        long cpuAtOutput = 0;
        process.OutputDataReceived += (_, received) => last = OnOutput(received.Data) ?? last;
        process.ErrorDataReceived += (_, received) => OnOutput(received.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        while (!process.WaitForExit(_pollInterval))
        {
            long at = Interlocked.Read(ref lastOutputAt);
            long cpuNow = CpuTicks(process);
            if (at != seenAt)
            {
                seenAt = at;
                cpuAtOutput = cpuNow;
            }

            if (HangDetector.IsHung(idleTimeout, time.GetElapsedTime(at), new(cpuNow - cpuAtOutput)))
            {
                process.Kill(entireProcessTree: true);
                return null;
            }
        }

        // Waits until the whole output has been read.
        process.WaitForExit();
        return (process.ExitCode, last);

        string? OnOutput(string? line)
        {
            Interlocked.Exchange(ref lastOutputAt, time.GetTimestamp());
            return line;
        }
    }

    /// <summary>Returns a process's CPU time in ticks; 0 if it has exited.</summary>
    internal static long CpuTicks(Process process)
    {
        try
        {
            return process.TotalProcessorTime.Ticks;
        }
        catch (Exception e) when (e is InvalidOperationException or System.ComponentModel.Win32Exception)
        {
            // The process has just exited.
            return 0;
        }
    }
}
