using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim simulate --engine dotnext</c>: whatever repeats or merges a run keeps its engine.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class SimulateEngineTests : IDisposable
{
    private const string Short = "--servers 3 --duration 1s --faults none";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Extended]
    public async Task The_replay_command_gives_the_same_run_on_DotNext()
    {
        string first = await RunAsync(0, $"simulate --seed 3 {Short} --engine dotnext --twice");

        Assert.Contains("\nsetup: engine dotnext, ", first, StringComparison.Ordinal);
        Assert.DoesNotContain(" in flight", first, StringComparison.Ordinal);
        Assert.Equal(first, await RunAsync(0, ReplayOf(first)));
    }

    [Fact]
    [Extended]
    public async Task A_shrunk_scenario_keeps_its_engine()
    {
        await WriteAsync("wrong.scenario", "servers 1\nfor 3s\nat 2s expect voters 2\n");
        string first = await RunAsync(1, "simulate --scenario wrong.scenario --engine dotnext --shrink .");
        string again = await RunAsync(1, "simulate --scenario seed-1.scenario");

        Assert.EndsWith(" --engine dotnext", ReplayOf(first), StringComparison.Ordinal);
        Assert.Contains("\nsetup: engine dotnext, ", again, StringComparison.Ordinal);
        string test = await File.ReadAllTextAsync(Path.Combine(_directory.Path, "Seed1Tests.cs"));
        Assert.Contains(".Run(adjust: options => options with { Engine = SimEngine.DotNext })", test, StringComparison.Ordinal);
    }

    [Fact]
    [Extended]
    public async Task Shards_merge_only_with_those_of_their_engine()
    {
        await RunAsync(0, $"simulate --seeds 1..2 {Short} --shard 0/2 --results 0.json --engine dotnext");
        await RunAsync(0, $"simulate --seeds 1..2 {Short} --shard 1/2 --results 1.json --engine dotnext");
        await RunAsync(0, $"simulate --seeds 1..2 {Short} --shard 1/2 --results builtin.json");

        string merged = await RunAsync(0, "simulate merge 0.json 1.json");
        Assert.Contains("; dotnext need not reach all", merged, StringComparison.Ordinal);
        Assert.Equal(
            $"error: builtin.json: it was run with {Short}, but the others with {Short} --engine dotnext",
            await FailAsync("simulate merge 0.json builtin.json"));
    }

    [Theory]
    [InlineData("simulate --scenario s --engine builtin", "--engine \"builtin\": s has the line 'engine dotnext': remove either")]
    [InlineData(
        "what-if s",
        "s: engine dotnext: what-if simulates only the built-in engine: remove that line, or run the file with "
        + "'raftsim simulate --scenario'")]
    public async Task A_scenario_of_DotNext_does_not_run_on_the_other_engine(string command, string error)
    {
        await WriteAsync("s", "engine dotnext\n");

        Assert.Equal($"error: {error}", await FailAsync(command));
    }

    private static string ReplayOf(string output) =>
        output.Split('\n').Last(static line => line.StartsWith("replay: ", StringComparison.Ordinal)).Split(" -- ")[1];

    private Task WriteAsync(string file, string text) => File.WriteAllTextAsync(Path.Combine(_directory.Path, file), text);

    private Task<string> FailAsync(string command) => InProcess.FailAsync(_directory.Path, null, command.Split(' '));

    private async Task<string> RunAsync(int exitCode, string command) =>
        (await InProcess.EndAsync(exitCode, _directory.Path, null, command.Split(' '))).Out;
}
