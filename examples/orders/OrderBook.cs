using System.Text.Json.Serialization;
using RaftSim.Server;

namespace Shop;

public enum OrderStatus { Confirmed, Paid, Declined }

public sealed record Order(int Id, int Cents, OrderStatus Status);

public sealed class Orders
{
    public SortedDictionary<int, Order> ById { get; init; } = [];
}

[JsonDerivedType(typeof(Place), "place"), JsonDerivedType(typeof(RecordPayment), "payment")]
public abstract record OrderCommand;

public sealed record Place(int Id, int Cents) : OrderCommand;

public sealed record RecordPayment(int Id, bool IsPaid) : OrderCommand;

[JsonDerivedType(typeof(GetOrder), "order"), JsonDerivedType(typeof(GetOutbox), "outbox")]
public abstract record OrderQuery;

public sealed record GetOrder(int Id) : OrderQuery, IQuery<Orders, Order?>
{
    public Order? Execute(Orders state) => state.ById.GetValueOrDefault(Id);
}

/// <summary>Returns some of the orders that have not been charged yet.</summary>
public sealed record GetOutbox(int Count) : OrderQuery, IQuery<Orders, Order[]>
{
    public Order[] Execute(Orders state) =>
        [.. state.ById.Values.Where(order => order.Status == OrderStatus.Confirmed).Take(Count)];
}

[JsonSourceGenerationOptions(UseStringEnumConverter = true)]
[JsonSerializable(typeof(Orders)), JsonSerializable(typeof(OrderCommand)), JsonSerializable(typeof(bool))]
[JsonSerializable(typeof(OrderQuery)), JsonSerializable(typeof(Order[]))]
public sealed partial class OrderJson : JsonSerializerContext;

/// <summary>The replicated orders. A command returns whether it has changed anything.</summary>
public sealed class OrderBook() : TypedStateMachine<Orders, OrderCommand, bool, OrderQuery>(OrderJson.Default, new())
{
    protected override bool Apply(OrderCommand command, in AppliedEntry entry)
    {
        switch (command)
        {
            case Place place:
                return State.ById.TryAdd(place.Id, new(place.Id, place.Cents, OrderStatus.Confirmed));
            case RecordPayment payment when State.ById.GetValueOrDefault(payment.Id) is { Status: OrderStatus.Confirmed } order:
                State.ById[order.Id] = order with { Status = payment.IsPaid ? OrderStatus.Paid : OrderStatus.Declined };
                return true;
            default:
                return false;
        }
    }
}
