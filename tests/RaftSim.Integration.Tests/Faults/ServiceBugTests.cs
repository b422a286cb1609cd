using FsCheck.Fluent;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Server;
using RaftSim.ServiceBugs;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests the example service with its model and client code on real nodes.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class ServiceBugTests
{
    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    [Slow]
    public Task The_correct_service_passes(string engine) =>
        StoreTest.Of(Bug.None, TargetOf(engine)).ToProperty().CheckAsync(Repeats.Of(quick: 2, full: 100));

    // A command fails while there is no leader, so each has several chances. They are steps of the schedule, because a
    // concurrent client could lose them all while healing restarts the servers for their upgrade.
    [Theory]
    [InlineData(Engines.Builtin, nameof(Bug.CultureParsing), "in the current culture")]
    [InlineData(Engines.DotNext, nameof(Bug.SnapshotOmitsField), "the snapshot lacks a part of the state")]
    [InlineData(Engines.DotNext, nameof(Bug.GuidInApply), "random numbers")]
    public async Task A_reference_replica_finds_a_bug(string engine, string bug, string cause)
    {
        FaultTest<Store> test = StoreTest.Of(Enum.Parse<Bug>(bug), TargetOf(engine));
        StoreCommand command = bug is nameof(Bug.CultureParsing) ? new Deposit("1.5") : new Lease("a", 0);
        FaultSchedule schedule = new(3, 1, Enumerable.Repeat(test.Command(command), 20));

        FaultTestException failure = await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(schedule));

        Assert.True(failure.Message.Contains(cause, StringComparison.Ordinal), failure.Message);
    }

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    [Slow]
    public async Task The_model_finds_a_wrong_result_and_the_simulator_shrinks_it(string engine)
    {
        // Sequential commands have the same results on the simulator. After a race, real nodes would shrink for minutes.
        FaultTest<Store> test = StoreTest.Of(Bug.WrongResult, TargetOf(engine));
        test.Schedules.Only(FaultStepKind.Command);
        test.Schedules.Commands = Gen.Elements<StoreCommand>(new Push("1"), new Push("2"), new Push("3"), new Pop(), new Pop())
            .Select(RaftSerializer.Json(StoreJson.Default).ToBytes);

        Search search = await TestBed.OnThreadAsync(() => Search.Run(test, schedules: 30, seed: 1));

        Assert.Matches(
            "^On .* nodes, after healing: the history of the key \"queue\" is not linearizable", search.Failure?.Message);
    }

    private static FaultTarget TargetOf(string engine) =>
        engine is Engines.Builtin ? FaultTarget.Builtin(TestTransports.Tcp) : FaultTarget.DotNext(TestTransports.Tcp);
}
