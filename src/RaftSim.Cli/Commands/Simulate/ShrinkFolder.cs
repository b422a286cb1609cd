using System.Globalization;
using RaftSim.Cli.Processes;
using RaftSim.Simulation;
using RaftSim.Simulation.Shrinking;

namespace RaftSim.Cli.Commands;

/// <summary>
/// Shrinks a failing run to a minimal reproduction, and writes it to a directory as a scenario, a test, a trace and a timeline
/// page.
/// </summary>
internal static class ShrinkFolder
{
    private static readonly TimeSpan _tellEvery = TimeSpan.FromSeconds(2);

    /// <summary>Returns the command that runs a scenario.</summary>
    public static string Replay(string file, SimulationRequest request) =>
        ThisProgram.With($"simulate --scenario {ThisProgram.Quote(file)}{request.AdjustOption}");

    /// <summary>Creates the output directory, if one was requested, before anything runs.</summary>
    public static void Make(string? folder, Terminal terminal)
    {
        try
        {
            if (folder is not null)
            {
                Directory.CreateDirectory(OptionFile.PathOf(folder, terminal.Folder));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"--shrink {folder}: {e.Message}", e);
        }
    }

    /// <summary>Shrinks a failed run, if requested, then writes and prints the result.</summary>
    public static void Fill(SimulationRequest request, SimScenario scenario, SimulationResult result, Terminal terminal)
    {
        if (request.ShrinkFolder is not { } folder)
        {
            return;
        }

        CancellationToken interruption = terminal.CatchInterruption();
        if (interruption.IsCancellationRequested)
        {
            terminal.Error.WriteLine("interrupted: shrinking was skipped");
            return;
        }

        using CancellationTokenRegistration told = interruption.Register(
            () => terminal.Error.WriteLine("interrupted: writing the smallest run so far; interrupt again to stop immediately"));
        long startedAt = terminal.Time.GetTimestamp();
        ShrunkRun? left = result.Violation is null
            ? null
            : new Shrinker(scenario, request.Adjust)
            {
                Progress = Tell(terminal, startedAt),
                IsCancelled = () => interruption.IsCancellationRequested,
            }.Shrink();
        if (left is null)
        {
            terminal.Out.WriteLine("nothing to shrink: the run has no violation");
            return;
        }

        string path = OptionFile.PathOf(folder, terminal.Folder);
        string name = string.Create(CultureInfo.InvariantCulture, $"seed-{result.Seed}");
        string hint = request.Adjust is null ? "" : $"# Run this with{request.AdjustOption}.\n";
        File.WriteAllText(Path.Combine(path, $"{name}.scenario"), hint + left.ToScenario());

        // A generated test could not express the adjusted options of such a world.
        if (request.Adjust is null)
        {
            File.WriteAllText(
                Path.Combine(path, string.Create(CultureInfo.InvariantCulture, $"Seed{result.Seed}Tests.cs")), left.ToTest());
        }

        using (StreamWriter trace = new(Path.Combine(path, $"{name}.trace")))
        using (StreamWriter page = new(Path.Combine(path, $"{name}.html")))
        {
            left.WriteTrace(trace, page);
        }

        terminal.Out.WriteLine(left);
        terminal.Out.WriteLine($"replay: {Replay(Path.Combine(folder, $"{name}.scenario"), request)}");
        terminal.Error.WriteLine(Seconds(terminal, startedAt));
    }

    private static Action<ShrinkProgress> Tell(Terminal terminal, long startedAt)
    {
        long toldAt = startedAt;
        return progress =>
        {
            if (terminal.Time.GetElapsedTime(toldAt) >= _tellEvery)
            {
                toldAt = terminal.Time.GetTimestamp();
                terminal.Error.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"shrinking: {progress.Runs} runs, {progress.Decisions} decisions left, {progress.Duration.Rounded()} of "
                    + $"virtual time; {Seconds(terminal, startedAt)}"));
            }
        };
    }

    private static string Seconds(Terminal terminal, long startedAt) => string.Create(
        CultureInfo.InvariantCulture, $"{terminal.Time.GetElapsedTime(startedAt).TotalSeconds:F0} s");
}
