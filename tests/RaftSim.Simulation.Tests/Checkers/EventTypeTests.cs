using System.Text.Json.Serialization;
using RaftSim.Server;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests that a world checks the event types of a strict state machine.</summary>
public sealed partial class EventTypeTests
{
    [Theory]
    [InlineData(true, "event-types")]
    [InlineData(false, null)]
    public void An_event_that_may_lose_data_fails_only_a_strict_state_machine(bool strict, string? checker)
    {
        SimWorld world = new(seed: 1, options: new() { StateMachine = () => new Publisher(strict) });
        world.Request(world.AwaitLeader(), new ProposeRequest("1"u8.ToArray()));

        Exception? failure = Record.Exception(() => world.RunFor(Duration.Seconds(1)));

        Assert.Equal((checker, strict), (world.Result.Violation?.Checker, failure is SimulationFailedException));
    }

    private sealed class Publisher(bool strict) : TypedStateMachine<int, int, int, int, int>(EventJson.Default, 0, strict)
    {
        protected override int Apply(int command, in AppliedEntry entry)
        {
            entry.Publish((command, State), Serializer);
            return State += command;
        }
    }

    [JsonSerializable(typeof(int)), JsonSerializable(typeof((int, int)))]
    private sealed partial class EventJson : JsonSerializerContext;
}
