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
    [InlineData(nameof(Bug.ThrowsInRareState), "the job is already at the head")]
    [InlineData(nameof(Bug.DictionaryOrder), "order of a Dictionary")]
    [InlineData(nameof(Bug.QueryMutates), "earlier queries")]
    [InlineData(nameof(Bug.CultureParsing), "in the current culture")]
    [InlineData(nameof(Bug.VersionSkew), "which its state machine refuses")]
    [InlineData(nameof(Bug.JobWithoutFencing), "the model expects \"stale\"")]
    [InlineData(nameof(Bug.JobActsOnEarlierRead), "the model expects \"kept\" for Purge(")]
    [InlineData(nameof(Bug.JobIgnoresCancellation), "after it was cancelled")]
    [InlineData(nameof(Bug.WrongResult), Illegal)]
    [InlineData(nameof(Bug.CheckThenAct), Illegal)]
    [InlineData(nameof(Bug.StaleRead), Illegal, 3UL)]
    [InlineData(nameof(Bug.BlindRetry), Illegal)]
    [InlineData(nameof(Bug.RetryAfterTimeout), ".DelayResponse(")]
    [InlineData(nameof(Bug.RetryAfterCheck), Illegal)]
    [InlineData(nameof(Bug.UnknownAsFailure), "reported as not applied")]
    [Slow]
    public async Task A_bug_is_found_shrunk_and_replayed(string name, string cause, ulong seed = 1)
    {
        Bug bug = Enum.Parse<Bug>(name);

        Search search = Search.Run(bug, FaultTarget.Simulator, StoreTest.MaxTest, seed);

        Assert.Contains(cause, search.Failure?.Message, StringComparison.Ordinal);
        Assert.InRange(search.Steps, bug == Bug.JobIgnoresCancellation ? 0 : 1, 10);
        await Assert.ThrowsAsync<FaultTestException>(
            () => StoreTest.Of(bug, FaultTarget.Simulator).RunAsync(search.Failure!.Schedule));
        await StoreTest.Of(Bug.None, FaultTarget.Simulator).RunAsync(search.Failure!.Schedule);
    }

    [Theory]
    [InlineData(nameof(Bug.CheckThenAct))]
    [InlineData(nameof(Bug.StaleRead))]
    [InlineData(nameof(Bug.BlindRetry))]
    [LongData(nameof(Bug.RetryAfterTimeout))]
    [LongData(nameof(Bug.RetryAfterCheck))]
    [LongData(nameof(Bug.UnknownAsFailure))]
    [Slow]
    public void A_bug_of_the_client_is_found_without_a_model(string bug)
    {
        FaultTest<Store> test = StoreTest.WithDefaultModel(Enum.Parse<Bug>(bug), FaultTarget.Simulator);

        Search search = Search.Run(test, StoreTest.MaxTest, seed: 1);

        Assert.Contains("with the state machine as its model", search.Failure?.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_correct_service_passes(bool hasModel)
    {
        FaultTarget target = FaultTarget.Simulator;
        FaultTest<Store> test = hasModel ? StoreTest.Of(Bug.None, target) : StoreTest.WithDefaultModel(Bug.None, target);

        test.ToProperty().Explore(Repeats.Of(quick: StoreTest.MaxTest, full: 1_000));

        Assert.Empty(test.Coverage.NeverApplied);
    }

    // s2 forwards the second increment, and gets no response. The client gives up, and its third increment evicts that result.
    // s2 then forwards the command to the next leader, which responds with SessionGone.
    [Fact]
    public Task A_command_whose_result_was_evicted_may_have_been_applied()
    {
        FaultTest<Store> test = StoreTest.Of(Bug.None, FaultTarget.Simulator);
        FaultStep increment = test.Command(new Increment());

        return test.RunAsync(new(servers: 3, seed: 1,
        [
            FaultStep.TransferLeadership(0),
            FaultStep.Wait(500),
            FaultStep.Clients([increment, FaultStep.Wait(200), increment.Via(2), increment]),
            FaultStep.Wait(100),
            FaultStep.Block(0, 2),
            FaultStep.Wait(900),
            FaultStep.TransferLeadership(1),
        ]));
    }
}
