using System.Globalization;
using RaftSim.Simulation;
using RaftSim.Simulation.Stories;
using Spectre.Console;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Runs a question under many seeds, on every core, and says how far it is.</summary>
internal static class WhatIfRuns
{
    private static readonly TimeSpan _lookEvery = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _tellEvery = TimeSpan.FromSeconds(5);

    /// <summary>The stories, in the order of the seeds. After a Ctrl+C <see cref="UsageException"/> is thrown.</summary>
    public static RunStory[] Run(SimScenario question, ulong first, int count, Terminal terminal)
    {
        RunStory[] stories = new RunStory[count];
        int done = 0;
        CancellationToken interruption = terminal.CatchInterruption();
        Task task = Task.Run(() => Parallel.For(
            0,
            count,
            new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount },
            run =>
            {
                stories[run] = question.TellUnless(
                    () => interruption.IsCancellationRequested, first + (ulong)run, isChecked: count == 1);
                Interlocked.Increment(ref done);
            }));
        Watch(task, () => Volatile.Read(ref done), count, terminal);
        try
        {
            task.GetAwaiter().GetResult();
            return stories;
        }
        catch (AggregateException e) when (e.InnerExceptions.All(static inner => inner is OperationCanceledException))
        {
            throw new UsageException($"interrupted after {done} of {count} runs", e);
        }
    }

    private static void Watch(Task task, Func<int> done, int count, Terminal terminal)
    {
        if (terminal.Screen is { } screen)
        {
            screen.Progress().AutoClear(true).Start(context =>
            {
                ProgressTask bar = context.AddTask("runs", maxValue: count);
                while (Task.WaitAny([task], _lookEvery) < 0)
                {
                    bar.Value = done();
                }
            });
            return;
        }

        while (Task.WaitAny([task], _tellEvery) < 0)
        {
            terminal.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{done()} of {count} runs"));
        }
    }
}
