using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Shrinking;

namespace RaftSim.Simulation.Services;

/// <summary>Formats the failure report of a service test.</summary>
internal static class ServiceReport
{
    private const int LinesMax = 40;

    /// <summary>Returns the exception for a failed run.</summary>
    /// <param name="result">The result of the run.</param>
    /// <param name="history">What it applied.</param>
    /// <param name="shrunk">The shrunk run; null if its seed did not fail again.</param>
    public static SimulationFailedException Of(SimulationResult result, ServiceHistory history, ShrunkRun? shrunk)
    {
        List<string> lines =
        [
            $"seed {result.Seed}: {result.Verdict}",
            $"replay: Run(seeds: 1, firstSeed: {result.Seed})"
                + (result.Engine.IsBuiltIn ? "" : $", with Engine = {result.Engine.Code}"),
            .. shrunk is null ? [$"not shrunk: {WhyNotShrunk(result)}"] : DescribeShrunk(shrunk),
            .. Section("commands", [.. Describe(history)]),
            .. result.Violation!.Explanation.ReplaceLineEndings("\n").Split('\n', 2).Skip(1),
        ];
        return new SimulationFailedException(string.Join('\n', lines), result);
    }

    private static string WhyNotShrunk(SimulationResult result) => result.Violation is { Checker: UserCodeWatch.CodeReturns }
        ? "each run would hang"
        : "the seed did not fail again, so the run depends on a clock, random numbers or shared state";

    private static string[] DescribeShrunk(ShrunkRun shrunk) =>
    [
        $"shrunk from {shrunk.Before} faults and requests to {shrunk.Decisions.Count} in {shrunk.Runs} runs",
        "traits of the world that it needs: "
            + string.Join(", ", ScenarioParser.NamesOf(SwarmTraits.All & ~shrunk.Scenario.Calm).DefaultIfEmpty("none")),
        .. Section("faults", [.. DescribeFaults(shrunk)]),
    ];

    private static IEnumerable<string> DescribeFaults(ShrunkRun shrunk) => shrunk.Decisions
        .Where(static entry => entry.Decision.Kind != DecisionKind.Request)
        .Select(static entry => $"at {entry.At.Rounded()} {FaultCounts.NameOf(entry.Decision.Fault)}: {entry.Words}");

    private static IEnumerable<string> Describe(ServiceHistory history)
    {
        Queue<(Duration At, string Text)> notes = new(history.Notes);
        int restores = 0;
        foreach (SimCommand command in history.Commands)
        {
            while (notes.TryPeek(out var note) && note.At.ToTimeSpan() <= command.AppliedAt)
            {
                yield return Describe(notes.Dequeue());
            }

            for (; restores < command.Restores; restores++)
            {
                yield return "an operator restores an archive";
            }

            yield return command.ToString();
        }

        foreach ((Duration At, string Text) note in notes)
        {
            yield return Describe(note);
        }
    }

    private static string Describe((Duration At, string Text) note) => $"{note.Text} (at {note.At.Rounded()})";

    private static string[] Section(string title, string[] lines)
    {
        if (lines.Length == 0)
        {
            return [$"{title}: none"];
        }

        string heading = lines.Length > LinesMax ? $"{title}, the last {LinesMax} of {lines.Length}:" : $"{title}:";
        return [heading, .. lines.TakeLast(LinesMax).Select(static line => $"  {line}")];
    }
}
