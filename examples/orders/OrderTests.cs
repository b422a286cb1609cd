using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Simulation;
using RaftSim.Testing;
using Xunit;

namespace Shop;

public sealed class OrderTests
{
    private static readonly RunFixture<FakeProvider> _provider = new((time, random) => new(time, random));

    [Property(MaxTest = 100)]
    public Property Every_order_is_charged_once() => NewTest(FaultTarget.Simulator).ToProperty();

    [Property(MaxTest = 20)]
    public Property The_same_holds_on_simulated_DotNext_nodes() => NewTest(FaultTarget.Simulated(SimEngine.DotNext)).ToProperty();

    [Property(MaxTest = 1)]
    public Property The_same_holds_on_real_DotNext_nodes() => NewTest(FaultTarget.DotNext(TestTransports.Tcp)).ToProperty();

    private static FaultTest<OrderBook> NewTest(FaultTarget target) =>
        new FaultTest<OrderBook>(() => new OrderBook()) { Target = target }
            .WithServices(services => services.AddOrders().AddSingleton<IPaymentProvider>(_provider.Value))
            .WithCommands(Gen.Choose(1, 200).Zip(Gen.Choose(1, 10_000), (id, cents) => new Place(id, cents)))
            .WithQueries(Gen.Choose(1, 200).Select(id => new GetOrder(id)))
            .WithEventually(orders => orders.ById.Values.All(order => order.Status != OrderStatus.Confirmed))
            .WithFinalCheck((orders, _) => Assert.DoesNotContain(orders.ById.Values, IsChargedWrongly));

    private static bool IsChargedWrongly(Order order) =>
        _provider.Value.ChargesOf(order) != (order.Status == OrderStatus.Paid ? 1 : 0);
}
