using System.Text.Json.Serialization;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that a command inside another one counts as applied together with it.</summary>
public sealed partial class EnvelopeCoverageTests
{
    [Fact]
    public async Task Only_the_commands_in_an_applied_envelope_count()
    {
        FaultTest<Shop> test = new(() => new());

        await test.RunAsync(new(3, 1,
        [
            test.Command(new Keyed("a", new Buy())),
            test.Command(new Keyed("b", new Batch([new Sell()]))),
            test.Command(new Keyed("", new Refund())),
        ]));

        Assert.Equal([nameof(Refund)], test.Coverage.NeverApplied);
    }

    [JsonDerivedType(typeof(Keyed), "keyed"), JsonDerivedType(typeof(Batch), "batch"), JsonDerivedType(typeof(Buy), "buy")]
    [JsonDerivedType(typeof(Sell), "sell"), JsonDerivedType(typeof(Refund), "refund")]
    private abstract record Order;

    private sealed record Keyed(string Key, Order Order) : Order;

    private sealed record Batch(List<Order> Orders) : Order;

    private sealed record Buy : Order;

    private sealed record Sell : Order;

    private sealed record Refund : Order;

    [JsonSerializable(typeof(List<string>)), JsonSerializable(typeof(Order)), JsonSerializable(typeof(int))]
    private sealed partial class ShopJson : JsonSerializerContext;

    private sealed class Shop() : TypedStateMachine<List<string>, Order, int, string, int>(ShopJson.Default, [])
    {
        protected override void ValidateCommand(Order command)
        {
            if (command is not Keyed { Key.Length: > 0 })
            {
                throw new ArgumentException("a command needs a key", nameof(command));
            }
        }

        protected override int Apply(Order command, in AppliedEntry entry)
        {
            State.Add(((Keyed)command).Key);
            return State.Count;
        }

        protected override int Query(string query) => State.Count;
    }
}
