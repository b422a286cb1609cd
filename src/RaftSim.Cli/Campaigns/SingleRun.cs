using System.Globalization;
using RaftSim.Simulation;

namespace RaftSim.Cli.Campaigns;

/// <summary>Runs one world, reports its progress on stderr, and detects when it hangs.</summary>
internal static class SingleRun
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan _reportInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Returns the result, or <see langword="null"/> if the world hangs, which this method has then reported. After a
    /// Ctrl+C the world stops, and the method throws <see cref="OperationCanceledException"/>.
    /// </summary>
    /// <param name="world">The world.</param>
    /// <param name="run">Runs the world. Calls its argument with every further world that it runs afterwards.</param>
    /// <param name="replay">The command that runs it again.</param>
    /// <param name="terminal">The terminal for progress and errors.</param>
    public static SimulationResult? Run(
        SimWorld world, Func<Action<SimWorld>, SimulationResult> run, string replay, Terminal terminal)
    {
        SeedWorker worker = new(terminal.Time);
        CancellationToken interruption = terminal.CatchInterruption();
        world.IsCancelled = () => interruption.IsCancellationRequested;
        Task<SimulationResult> task = Task.Run(() => worker.Run(world, () => run(Watch)));
        long startedAt = terminal.Time.GetTimestamp();
        long reportedAt = startedAt;
        bool isWaiting = false;
        while (Task.WaitAny([task], _pollInterval) < 0)
        {
            if (worker.PollForHang())
            {
                worker.ReportHang(replay, terminal);
                return null;
            }

            if (interruption.IsCancellationRequested && !isWaiting)
            {
                isWaiting = true;
                terminal.Error.WriteLine("interrupted: stopping after the current step; interrupt again to stop immediately");
            }

            if (terminal.Time.GetElapsedTime(reportedAt) >= _reportInterval)
            {
                reportedAt = terminal.Time.GetTimestamp();
                terminal.Error.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"seed {world.Seed}: {worker.Now.Rounded()} simulated in "
                    + $"{terminal.Time.GetElapsedTime(startedAt).TotalSeconds:F0} s"));
            }
        }

        return task.GetAwaiter().GetResult();

        void Watch(SimWorld other)
        {
            other.IsCancelled = world.IsCancelled;
            worker.Watch(other);
        }
    }
}
