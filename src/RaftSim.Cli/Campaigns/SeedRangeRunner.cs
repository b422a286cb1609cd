using System.Globalization;
using RaftSim.Cli.Commands;
using RaftSim.Cli.Output;
using RaftSim.Cli.Processes;
using RaftSim.Simulation;
using RaftSim.Verification.Campaigns;
using Spectre.Console;

namespace RaftSim.Cli.Campaigns;

/// <summary>
/// Runs the worlds of many seeds, one per core at a time, and stops at the first failure. That failure is reproduced in a fresh
/// process before it is reported. With a file for the results, the run continues after a failure, and the file lists every
/// failure.
/// </summary>
/// <param name="request">The request of the simulation.</param>
/// <param name="hashes">The output for the trace hash of every seed, if requested.</param>
/// <param name="terminal">The terminal for progress and results.</param>
/// <param name="workers">The number of worlds that run at a time. Default: one per core.</param>
internal sealed class SeedRangeRunner(SimulationRequest request, TextWriter? hashes, Terminal terminal, int? workers = null)
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan _reportInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _saveInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly long _startedAt = terminal.Time.GetTimestamp();
    private readonly SeedWorker[] _workers =
        [.. Enumerable.Range(0, workers ?? Environment.ProcessorCount).Select(_ => new SeedWorker(terminal.Time))];

    private readonly SortedSet<ulong> _inProgress = [];
    private readonly CampaignRecord _record = CampaignReport.Begin(request);
    private readonly SortedList<ulong, UInt128> _hashes = [];
    private long _savedAt = terminal.Time.GetTimestamp();
    private ulong _next = request.First;
    private bool _isDone;

    /// <summary>Runs the world of a seed. Default: as requested.</summary>
    public Func<SeedWorker, ulong, SimulationResult>? RunSeed { get; init; }

    /// <summary>Runs all worlds; returns the exit code.</summary>
    public int Run()
    {
        terminal.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"seeds {request.First}..{request.Last}"));
        terminal.Out.Flush();
        CancellationToken interruption = terminal.CatchInterruption();
        using CancellationTokenRegistration stop = interruption.Register(Stop);
        SeedWorker? hanging = Supervise([.. _workers.Select(StartWorker)]);
        string progress = Progress();
        WriteHashes();
        Save();
        if (hanging is not null)
        {
            Report(hanging);
        }

        if (Campaign.Failure is { } failure && request.ResultsFile is null)
        {
            return Report(failure, progress);
        }

        if (hanging is not null)
        {
            CampaignReport.PrintFailures(Campaign, terminal);
            terminal.Out.WriteLine(progress);
            return 1;
        }

        int exit = PrintVerdict(interruption);
        terminal.Out.WriteLine(progress);
        CampaignReport.Print(_record, terminal.Out);
        return exit;
    }

    private int PrintVerdict(CancellationToken interruption)
    {
        if (!interruption.IsCancellationRequested)
        {
            return CampaignReport.PrintVerdict(request, _record, terminal);
        }

        terminal.Error.WriteLine("interrupted: not all seeds have run");
        CampaignReport.PrintFailures(Campaign, terminal);
        return 1;
    }

    private SimCampaign Campaign => _record.Campaign;

    private void Save()
    {
        if (request.ResultsFile is { } file)
        {
            lock (_lock)
            {
                CampaignReport.Save(_record, file, terminal.CurrentDirectory);
            }
        }
    }

    private void SaveIfDue()
    {
        if (terminal.Time.GetElapsedTime(_savedAt) >= _saveInterval)
        {
            _savedAt = terminal.Time.GetTimestamp();
            Save();
        }
    }

    private void WriteHashes()
    {
        lock (_lock)
        {
            foreach ((ulong seed, UInt128 hash) in _hashes)
            {
                hashes?.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{seed} {hash:x32}"));
            }
        }
    }

    // Waits for the workers and reports their progress; returns a worker that hangs, if any.
    private SeedWorker? Supervise(Task[] tasks)
    {
        if (terminal.ErrorDisplay is not { } screen)
        {
            long reportedAt = _startedAt;
            return Supervise(tasks, () =>
            {
                if (terminal.Time.GetElapsedTime(reportedAt) >= _reportInterval)
                {
                    reportedAt = terminal.Time.GetTimestamp();
                    string seeds = string.Join(' ', InProgress);
                    terminal.Error.WriteLine(Progress() + (seeds.Length == 0 ? "" : $", running: {seeds}"));
                }
            });
        }

        return screen.Progress()
            .AutoClear(true)
            .Columns(
                new ProgressBarColumn { Width = 20 },
                new PercentageColumn(),
                new RemainingTimeColumn(),
                new TaskDescriptionColumn())
            .Start(context =>
            {
                ProgressTask bar = context.AddTask("seeds", maxValue: (double)Total);
                return Supervise(tasks, () =>
                {
                    bar.Value = Campaign.Worlds;
                    bar.Description = InProgress is [ulong first, ..]
                        ? string.Create(CultureInfo.InvariantCulture, $"{Throughput()}, starting at seed {first}")
                        : Throughput();
                });
            });
    }

    private SeedWorker? Supervise(Task[] tasks, Action reportProgress)
    {
        while (!Task.WaitAll(tasks, _pollInterval))
        {
            reportProgress();
            SaveIfDue();
            if (Array.Find(_workers, worker => worker.PollForHang()) is { } hanging)
            {
                return hanging;
            }
        }

        return null;
    }

    private void Stop()
    {
        lock (_lock)
        {
            _isDone = true;
        }
    }

    private int Report(SimulationResult failure, string progress)
    {
        TextWriter output = terminal.Out;
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"seed {failure.Seed}"));
        VerdictText.Print(terminal, hasPassed: false, failure.ToString());
        output.WriteLine(progress);
        output.Flush();
        string confirmed = FreshProcess.Confirm(request, failure, SeedWorker.HangTimeout, terminal.Time);

        // A Ctrl+C also kills the fresh process.
        output.WriteLine(terminal.CatchInterruption().IsCancellationRequested
            ? "not rerun in a fresh process: interrupted"
            : confirmed);
        ShrinkOutput.ShrinkAndWrite(request, request.Scenario(failure), failure, terminal);
        using (TimelinePage? page = TimelinePage.Open(request.HtmlFile, terminal))
        {
            page?.Replay(request, failure.Seed);
        }

        output.WriteLine($"trace {failure.TraceHash:x32}");
        return 1;
    }

    private void Report(SeedWorker hanging)
    {
        terminal.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"seed {hanging.Seed}"));
        hanging.ReportHang(ProgramInfo.CommandLineFor(request.CommandFor(hanging.Seed)), terminal);
    }

    private Task StartWorker(SeedWorker worker) =>
        Task.Factory.StartNew(() => Work(worker), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private void Work(SeedWorker worker)
    {
        while (TryTakeSeed(out ulong seed))
        {
            try
            {
                AddResult(RunSeed?.Invoke(worker, seed) ?? worker.Run(request, seed));
            }
            catch (OutOfMemoryException)
            {
                Stop();
                throw;
            }
            catch (Exception e)
            {
                // This is a defect of the simulator or of a checker. It cannot be examined without the seed.
                throw new InvalidOperationException($"seed {seed}: the simulator threw: {e}", e);
            }
        }
    }

    private bool TryTakeSeed(out ulong seed)
    {
        lock (_lock)
        {
            seed = _next;
            if (_isDone)
            {
                return false;
            }

            _inProgress.Add(seed);
            _isDone = seed == request.Last;
            _next = _isDone ? seed : seed + 1;
            return true;
        }
    }

    private void AddResult(SimulationResult result)
    {
        lock (_lock)
        {
            _inProgress.Remove(result.Seed);
            _record.Add(result);
            _isDone |= Campaign.Failure is not null && request.ResultsFile is null;
            if (hashes is not null)
            {
                _hashes.Add(result.Seed, result.TraceHash);
            }
        }
    }

    // The seeds in progress, the smallest first. If the process dies, one of these is the cause.
    private ulong[] InProgress
    {
        get
        {
            lock (_lock)
            {
                return [.. _inProgress];
            }
        }
    }

    private UInt128 Total => (UInt128)(request.Last - request.First) + 1;

    // The elapsed time in seconds, never 0.
    private double Elapsed => Math.Max(terminal.Time.GetElapsedTime(_startedAt).TotalSeconds, 0.001);

    // This text is short because it has to fit beside a progress bar.
    private string Throughput()
    {
        lock (_lock)
        {
            double seconds = Elapsed;
            return string.Create(
                CultureInfo.InvariantCulture,
                $"{Campaign.Worlds / seconds:F1} seeds/s, {Campaign.Simulated.Nanos / 1e9 / seconds:F0} simulated s/s");
        }
    }

    private string Progress()
    {
        lock (_lock)
        {
            double seconds = Elapsed;
            double simulated = Campaign.Simulated.Nanos / 1e9;
            ulong done = Campaign.Worlds;
            return string.Create(
                CultureInfo.InvariantCulture,
                $"{done} of {Total} seeds, {done / seconds:F1} seeds/s, {simulated / 3600:F1} h simulated, "
                + $"{simulated / seconds:F0} simulated s/s, {Campaign.Events / seconds / 1e6:F2} M events/s");
        }
    }
}
