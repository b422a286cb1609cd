using RaftSim.Cli;
using RaftSim.Cli.Campaigns;
using RaftSim.Cli.Commands;
using RaftSim.Simulation;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>A campaign whose seeds fail. Correct servers fail none, so each runs alone, with a fault that cannot occur.</summary>
internal static class FailingRange
{
    public static SimulationRequest Request { get; } =
        new(7, 9, 1, Duration.Seconds(1), FaultPlan.Of(FaultKind.Bridge), null, null) { IsRange = true };

    /// <summary>Returns the output.</summary>
    public static string Run(SimulationRequest request, string directory)
    {
        Directory.CreateDirectory(Path.Combine(directory, request.ShrinkDirectory ?? ""));
        using StringWriter output = new() { NewLine = "\n" };
        Terminal terminal = new() { Out = output, Error = TextWriter.Null, CurrentDirectory = directory };
        SeedRangeRunner runner = new(request, null, terminal)
        {
            RunSeed = (worker, seed) => worker.Run(request with { IsRange = false }, seed),
        };
        Assert.Equal(1, runner.Run());
        return output.ToString();
    }
}
