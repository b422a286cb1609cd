using RaftSim.ServiceBugs;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that the default fault property finds, shrinks and explains each bug of the example service.</summary>
[Extended]
public sealed class ServiceBugTests
{
    private const string Illegal = "is not linearizable";

    [Theory]
    [InlineData(nameof(Bug.GuidInApply), "random numbers")]
    [InlineData(nameof(Bug.StaticState), "static state")]
    [InlineData(nameof(Bug.SnapshotOmitsField), "the snapshot lacks a part of the state")]
    [InlineData(nameof(Bug.SnapshotSharesState), "applied before it is read")]
    [InlineData(nameof(Bug.LoadKeepsOldState), "keeps a part of the previous state")]
    [InlineData(nameof(Bug.RestoreClearsEarly), "changes the state before Commit")]
    [InlineData(nameof(Bug.ThrowsInRareState), "threw when it applied the command \"push ")]
    [InlineData(nameof(Bug.DictionaryOrder), "order of a Dictionary")]
    [InlineData(nameof(Bug.QueryMutates), "earlier queries")]
    [InlineData(nameof(Bug.CultureParsing), "in the current culture")]
    [InlineData(nameof(Bug.VersionSkew), "which its state machine refuses")]
    [InlineData(nameof(Bug.JobWithoutFencing), "the model expects \"stale\"")]
    [InlineData(nameof(Bug.WrongResult), Illegal)]
    [InlineData(nameof(Bug.CheckThenAct), Illegal)]
    [InlineData(nameof(Bug.StaleRead), Illegal)]
    [InlineData(nameof(Bug.BlindRetry), Illegal)]
    public async Task A_bug_is_found_shrunk_and_replayed(string name, string cause)
    {
        Bug bug = Enum.Parse<Bug>(name);

        Search search = Search.Run(bug, FaultTarget.Simulator, schedules: 100, seed: 1);

        Assert.Contains(cause, search.Failure?.Message, StringComparison.Ordinal);
        Assert.InRange(search.Steps, 1, 10);
        await Assert.ThrowsAsync<FaultTestException>(
            () => StoreTest.Of(bug, FaultTarget.Simulator).RunAsync(search.Failure!.Schedule));
        await StoreTest.Of(Bug.None, FaultTarget.Simulator).RunAsync(search.Failure!.Schedule);
    }

    [Fact]
    public void The_correct_service_passes() => FaultSeeds.Check(static seed =>
    {
        Search search = Search.Run(Bug.None, FaultTarget.Simulator, Repeats.Of(quick: 30, full: 1_000), seed);

        Assert.True(search.Failure is null, search.Failure?.Message);
    });
}
