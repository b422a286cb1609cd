using System.Text.Json;
using RaftSim.Simulation;

namespace RaftSim.Mutations;

/// <summary>A default world, or else a test, with some bugs switched on.</summary>
internal sealed record Trial(ulong Seed, int[] Bugs, string? Test = null);

/// <summary>The result of a trial.</summary>
/// <param name="Checker">
/// The checker that failed, or a marker for a failed test, crash or hang; <see langword="null"/> if the world or test passed.
/// </param>
/// <param name="Seconds">The CPU time used.</param>
internal sealed record Outcome(string? Checker, double Seconds)
{
    public double VirtualSeconds { get; init; }

    public UInt128 Trace { get; init; }

    /// <summary>The bugs whose code was executed, whether enabled or not.</summary>
    public int[] Reached { get; init; } = [];
}

/// <summary>The process that runs worlds and tests: a line of input is a trial, and a line of output its outcome.</summary>
internal static class Worker
{
    public static void Serve()
    {
        Type switches = typeof(Duration).Assembly.GetType(CoreSource.Switches, throwOnError: true)!;
        bool[] on = (bool[])switches.GetField("On")!.GetValue(null)!;
        bool[] reached = (bool[])switches.GetField("Reached")!.GetValue(null)!;
        Lazy<TestCases> tests = new(static () => new());
        TextWriter output = Console.Out;
        Console.SetOut(TextWriter.Null);
        while (Console.ReadLine() is { } line)
        {
            Trial trial = JsonSerializer.Deserialize<Trial>(line)!;
            Array.Clear(on);
            TestCases? cases = trial.Test is null ? null : tests.Value;
            Array.Clear(reached);
            Array.ForEach(trial.Bugs, bug => on[bug] = true);
            TimeSpan before = Environment.CpuUsage.TotalTime;
            SimulationResult? result = cases is null ? SimWorld.Swarm(trial.Seed).Run(Duration.Seconds(60)) : null;
            string? failed = cases?.Passes(trial.Test!) == false ? "a failure" : result?.Violation?.Checker;
            output.WriteLine(JsonSerializer.Serialize(
                new Outcome(failed, (Environment.CpuUsage.TotalTime - before).TotalSeconds)
                {
                    VirtualSeconds = (result?.Elapsed.Nanos ?? 0) / 1e9,
                    Trace = result?.TraceHash ?? 0,
                    Reached = [.. Enumerable.Range(0, reached.AsSpan().LastIndexOf(true) + 1).Where(bug => reached[bug])],
                }));
        }
    }
}
