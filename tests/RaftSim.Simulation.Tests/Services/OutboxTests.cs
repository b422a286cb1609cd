using FsCheck;
using FsCheck.Fluent;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Runtime;
using RaftSim.Testing;
using Shop;

namespace RaftSim.Simulation.Tests.Services;

/// <summary>The outbox of examples/orders passes each kind of test, and the usual bugs of an outbox do not.</summary>
public sealed class OutboxTests
{
    private static readonly RunFixture<FakeProvider> _provider = new(static (time, random) => new(time, random));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Extended]
    public void The_example_passes_and_replays_exactly(bool isDotNext)
    {
        Assert.Equal(Run(), Run());

        UInt128 Run()
        {
            FaultTest<OrderBook> test = TestOf(AddExample, isDotNext ? SimEngine.DotNext : SimEngine.Builtin);
            test.ToProperty().Check(Property.Config.WithMaxTest(Repeats.Of(quick: 2, full: 100)));
            Assert.Contains("commands of jobs: ", test.Coverage.ToString(), StringComparison.Ordinal);
            Assert.Empty(test.Coverage.NeverApplied);
            return test.Coverage.TraceHash;
        }
    }

    [Theory]
    [InlineData(OutboxBug.ChargesAfterRecording)]
    [InlineData(OutboxBug.KeyChangesWithLeader)]
    [InlineData(OutboxBug.WorkersTakeSameOrder)]
    [InlineData(OutboxBug.TimeoutIsFailure)]
    [Extended]
    [Slow]
    public void A_bug_is_found_and_shrunk(OutboxBug bug)
    {
        FaultTest<OrderBook> test = TestOf(Flawed(bug), SimEngine.Builtin);

        Exception failure = Assert.ThrowsAny<Exception>(() => test.ToProperty().Check(Property.Config.WithMaxTest(100)));

        Assert.Contains("after healing: Assert.DoesNotContain() Failure", failure.Message, StringComparison.Ordinal);
        Assert.InRange(failure.Message.Split("test.Command(").Length - 1, 1, 20);
    }

    [Fact]
    [Extended]
    [Slow]
    public void The_same_code_passes_without_a_bug() =>
        TestOf(Flawed(OutboxBug.None), SimEngine.Builtin).ToProperty().Check(Property.Config.WithMaxTest(30));

    [Fact]
    public async Task A_crashed_leader_does_not_charge_what_it_has_recorded()
    {
        FaultTest<OrderBook> test = TestOf(Flawed(OutboxBug.ChargesAfterRecording), SimEngine.Builtin);
        FaultStep order = FaultStep.Clients([test.Command(new Place(137, 7622))]);
        await test.RunAsync(new(3, 145439, [order]));

        Exception failure =
            await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(new(3, 145439, [order, FaultStep.Crash(0)])));

        Golden.Check("tests/RaftSim.Simulation.Tests/Services/lost-payment.txt", $"{failure.Message.ReplaceLineEndings("\n")}\n");
    }

    [Fact]
    public async Task A_condition_that_never_holds_shows_the_items_that_break_it()
    {
        FaultTest<OrderBook> test = new FaultTest<OrderBook>(static () => new())
            .WithEventually(static orders => orders.ById.Values.All(static order => order.Cents != 13), Duration.Seconds(2), "c");
        FaultStep[] orders = [.. Enumerable.Range(1, 20).Select(id => test.Command(new Place(id, id)))];

        Exception failure = await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(new(3, 1, orders)));

        Assert.Contains(
            """
            2s after the faults have ended, the condition c is still false for this part of the state: State.ById has
            """ + """ {"13":{"Id":13,"Cents":13,"Status":"Confirmed"}} (1 of 20 items)""",
            failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_run_has_its_own_fixture()
    {
        RunFixture<List<int>> numbers = new(static (_, random) => [random.Next()]);
        List<List<int>> seen = [];
        FaultTest<OrderBook> test = new FaultTest<OrderBook>(static () => new()) { AfterHealing = _ => seen.Add(numbers.Value) }
            .WithServices(_ => numbers.Value.Add(0));

        foreach (ulong seed in (ulong[])[1, 1, 2])
        {
            await test.RunAsync(new(3, seed, []));
        }

        AssertEach(seen, static one => Assert.Equal(4, one.Count));
        Assert.Equal(seen[0], seen[1]);
        Assert.NotEqual(seen[0], seen[2]);
        Assert.Throws<InvalidOperationException>(() => numbers.Value);
    }

    [Fact]
    public void A_story_has_typed_requests_and_runs_the_services() => SimWorld.RunSeeds(
        static world =>
        {
            ISimClient<OrderBook> book = world.For<OrderBook>();
            Assert.True(book.Apply(new Place(1, 5)));
            int leader = world.Leader!.Value;
            world.Crash(leader);
            int other = (leader + 1) % 3;

            Assert.True(world.RunUntil(
                () => book.GetState(other).ById.GetValueOrDefault(1)?.Status == OrderStatus.Paid, Duration.Seconds(30)));

            Order? order = book.Query(new GetOrder(1));
            Assert.Equal(1, _provider.Value.ChargesOf(order!));
            Assert.Empty(book.Query(new GetOutbox(5), via: other));
        },
        options: new() { StateMachine = static () => new OrderBook(), Services = AddExample }, seeds: 2);

    [Fact]
    [Extended]
    public void A_service_test_runs_the_services_under_all_faults()
    {
        ServiceTestOf(AddExample).Run(seeds: Repeats.Of(quick: 4, full: 200));

        Exception failure = Assert.Throws<SimulationFailedException>(() => ServiceTestOf(static _ => { }).Run(seeds: 1));
        Assert.Matches("all-charged: .* is still false for the state .*Confirmed", failure.Message);
    }

    private static void AddExample(IServiceCollection services) =>
        services.AddOrders().AddSingleton<IPaymentProvider>(_provider.Value);

    private static Action<IServiceCollection> Flawed(OutboxBug bug) => services =>
        services.AddSingleton(() => bug).AddSingleton<IPaymentProvider>(_provider.Value).AddLeaderJob<FlawedOutbox>();

    private static ServiceTest<OrderBook> ServiceTestOf(Action<IServiceCollection> services) => new ServiceTest<OrderBook>(
        static () => new(),
        Workload.For(new OrderBook(), static random => new Place((int)random.Below(100), 5), static _ => new GetOutbox(3)))
    {
        Services = services, Duration = Duration.Seconds(10),
    }
    .Always("none-declined", static orders => orders.ById.Values.All(static one => one.Status != OrderStatus.Declined))
    .Eventually("all-charged", static orders => orders.ById.Values.All(static order => order.Status == OrderStatus.Paid));

    private static FaultTest<OrderBook> TestOf(Action<IServiceCollection> services, SimEngine engine) =>
        new FaultTest<OrderBook>(static () => new()) { Target = FaultTarget.Simulated(engine), Print = static _ => { } }
            .WithServices(services)
            .WithCommands(Gen.Choose(1, 200).Zip(Gen.Choose(1, 10_000), static (id, cents) => new Place(id, cents)))
            .WithQueries(Gen.Choose(1, 200).Select(static id => new GetOrder(id)))
            .WithEventually(static orders => orders.ById.Values.All(static order => order.Status != OrderStatus.Confirmed))
            .WithFinalCheck(static (orders, _) => Assert.DoesNotContain(
                orders.ById.Values,
                static order => _provider.Value.ChargesOf(order) != (order.Status == OrderStatus.Paid ? 1 : 0)));
}
