using RaftSim.Simulation;
using RaftSim.WhatIf.Advisor;
using RaftSim.WhatIf.Reports;
using Spectre.Console;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Runs scenarios under many seeds, on every core, and reports the progress. It catches Ctrl+C.</summary>
internal sealed class WhatIfRunner(Terminal terminal) : IWhatIfRunner
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _reportInterval = TimeSpan.FromSeconds(5);

    private readonly CancellationToken _interruption = terminal.CatchInterruption();
    private long _reportedAt = terminal.Time.GetTimestamp();
    private int _step;

    /// <inheritdoc/>
    public int StepCount { get; set; }

    /// <inheritdoc/>
    public bool IsInterrupted { get; private set; }

    private string Position => _step == 0 ? "" : $" (step {_step} of {StepCount})";

    /// <inheritdoc/>
    public void BeginStep() => _step++;

    /// <inheritdoc/>
    public RunReport[] Run(
        Func<ulong, SimScenario> scenarioOf, IReadOnlyList<ulong> seeds, string label, bool failFast = false)
    {
        using CancellationTokenSource cancellation = CancellationTokenSource.CreateLinkedTokenSource(_interruption);
        RunReport?[] reports = new RunReport?[seeds.Count];
        int started = 0;
        int done = 0;
        int workers = Math.Min(Environment.ProcessorCount, seeds.Count);
        Task task = Task.WhenAll(Enumerable.Range(0, workers).Select(_ => Task.Factory.StartNew(
            Work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        ShowProgress(task, () => Volatile.Read(ref done), seeds.Count, label);
        task.GetAwaiter().GetResult();
        IsInterrupted |= _interruption.IsCancellationRequested && done < seeds.Count;
        return [.. reports.OfType<RunReport>()];

        void Work()
        {
            try
            {
                while (!cancellation.IsCancellationRequested)
                {
                    int run = Interlocked.Increment(ref started) - 1;
                    if (run >= seeds.Count)
                    {
                        return;
                    }

                    RunReport report = scenarioOf(seeds[run]).Report(
                        () => cancellation.IsCancellationRequested, seeds[run], isChecked: seeds.Count == 1);
                    reports[run] = report;
                    Interlocked.Increment(ref done);
                    if (failFast && WhatIfOutcome.Fails(report))
                    {
                        cancellation.Cancel();
                    }
                }
            }
            catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
            {
                // A cancelled run has no report.
            }
            catch (OutOfMemoryException)
            {
                cancellation.Cancel();
                throw;
            }
        }
    }

    private void ShowProgress(Task task, Func<int> done, int count, string label)
    {
        if (terminal.ErrorDisplay is { } screen && Task.WaitAny([task], _pollInterval) < 0)
        {
            screen.Progress().AutoClear(true).Start(context =>
            {
                ProgressTask bar =
                    context.AddTask(Markup.Escape((label.Length == 0 ? "runs" : label) + Position), maxValue: count);
                while (Task.WaitAny([task], _pollInterval) < 0)
                {
                    bar.Value = done();
                }
            });
        }

        while (Task.WaitAny([task], _pollInterval) < 0)
        {
            if (terminal.Time.GetElapsedTime(_reportedAt) >= _reportInterval)
            {
                terminal.Error.WriteLine($"{label}{(label.Length == 0 ? "" : ": ")}{done()} of {count} runs{Position}");
                _reportedAt = terminal.Time.GetTimestamp();
            }
        }
    }
}
