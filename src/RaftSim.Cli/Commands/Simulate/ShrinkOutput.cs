using System.Globalization;
using RaftSim.Cli.Output;
using RaftSim.Cli.Processes;
using RaftSim.Simulation;
using RaftSim.Simulation.Shrinking;
using RaftSim.Verification.Variables;

namespace RaftSim.Cli.Commands;

/// <summary>
/// Shrinks a failing run to a minimal reproduction, and writes it to a directory as a scenario, a test, a trace and a timeline
/// page.
/// </summary>
internal static class ShrinkOutput
{
    private static readonly TimeSpan _progressInterval = TimeSpan.FromSeconds(2);

    /// <summary>Returns the command that runs a scenario.</summary>
    public static string ReplayCommand(string file, SimulationRequest request) =>
        ProgramInfo.CommandLineFor($"simulate --scenario {ProgramInfo.Quote(file)}{request.AdjustOptions}");

    /// <summary>Creates the output directory, if one was requested, before anything runs.</summary>
    public static void CreateDirectory(string? directory, Terminal terminal)
    {
        try
        {
            if (directory is not null)
            {
                Directory.CreateDirectory(OptionFile.PathOf(directory, terminal.CurrentDirectory));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"--shrink {directory}: {e.Message}", e);
        }
    }

    /// <summary>Shrinks a failed run, if requested, then writes and prints the result.</summary>
    public static void ShrinkAndWrite(SimulationRequest request, SimScenario scenario, SimulationResult result, Terminal terminal)
    {
        if (request.ShrinkDirectory is not { } directory)
        {
            return;
        }

        CancellationToken interruption = terminal.CatchInterruption();
        if (interruption.IsCancellationRequested)
        {
            terminal.Error.WriteLine("interrupted: shrinking was skipped");
            return;
        }

        using CancellationTokenRegistration registration = interruption.Register(
            () => terminal.Error.WriteLine("interrupted: writing the smallest run so far; interrupt again to stop immediately"));
        long startedAt = terminal.Time.GetTimestamp();
        ShrunkRun? shrunk = result.Violation is null
            ? null
            : new Shrinker(scenario, request.Adjust)
            {
                Progress = ProgressReporter(terminal, startedAt),
                IsCancelled = () => interruption.IsCancellationRequested,
            }.Shrink();
        if (shrunk is null)
        {
            terminal.Out.WriteLine("nothing to shrink: the run has no violation");
            return;
        }

        string path = OptionFile.PathOf(directory, terminal.CurrentDirectory);
        string name = string.Create(CultureInfo.InvariantCulture, $"seed-{result.Seed}");
        string hint = request.HasVariables ? $"# Run this with{VariableWorld.Option}.\n" : "";
        File.WriteAllText(Path.Combine(path, $"{name}.scenario"), hint + shrunk.ToScenario());

        // A generated test could not express the adjusted options of such a world.
        if (!request.HasVariables)
        {
            File.WriteAllText(
                Path.Combine(path, string.Create(CultureInfo.InvariantCulture, $"Seed{result.Seed}Tests.cs")),
                request.Engine.IsBuiltIn
                    ? shrunk.ToTest()
                    : shrunk.ToTest($".Run(adjust: options => options with {{ Engine = {request.Engine.Code} }})"));
        }

        using (StreamWriter trace = new(Path.Combine(path, $"{name}.trace")))
        using (StreamWriter page = new(Path.Combine(path, $"{name}.html")))
        {
            shrunk.WriteTrace(trace, page);
        }

        terminal.Out.WriteLine(shrunk);
        terminal.Out.WriteOneLine($"replay: {ReplayCommand(Path.Combine(directory, $"{name}.scenario"), request)}");
        terminal.Error.WriteLine(FormatElapsed(terminal, startedAt));
    }

    private static Action<ShrinkProgress> ProgressReporter(Terminal terminal, long startedAt)
    {
        long reportedAt = startedAt;
        return progress =>
        {
            if (terminal.Time.GetElapsedTime(reportedAt) >= _progressInterval)
            {
                reportedAt = terminal.Time.GetTimestamp();
                terminal.Error.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"shrinking: {progress.Runs} runs, {progress.Decisions} decisions left, {progress.Duration.Rounded()} of "
                    + $"virtual time; {FormatElapsed(terminal, startedAt)}"));
            }
        };
    }

    private static string FormatElapsed(Terminal terminal, long startedAt) => string.Create(
        CultureInfo.InvariantCulture, $"{terminal.Time.GetElapsedTime(startedAt).TotalSeconds:F0} s");
}
