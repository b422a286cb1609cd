using System.Text.Json.Serialization;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests that a fault test checks the event types of a strict state machine, which a server only warns about.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed partial class StrictEventTests
{
    // A command fails while there is no leader, so there are several.
    private static readonly FaultSchedule _schedule = new(3, 1, Enumerable.Repeat(FaultStep.Command("1"u8.ToArray()), 20));

    [Theory]
    [InlineData("simulator")]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    public async Task An_event_that_may_lose_data_fails_the_test(string target)
    {
        FaultTest<Publisher> test = new(() => new(strict: true))
        {
            Target = target switch
            {
                Engines.Builtin => FaultTarget.Builtin(TestTransports.Tcp),
                Engines.DotNext => FaultTarget.DotNext(TestTransports.Tcp),
                _ => FaultTarget.Simulator,
            },
        };

        FaultTestException failure = await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(_schedule));

        Assert.Contains("may lose data: Published.Count is not saved", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public Task It_passes_without_the_checks() => new FaultTest<Publisher>(() => new(strict: false)).RunAsync(_schedule);

    private sealed class Publisher(bool strict) : TypedStateMachine<int, int, int, int, int>(PublisherJson.Default, 0, strict)
    {
        protected override int Apply(int command, in AppliedEntry entry)
        {
            entry.Publish(new Published { Count = command }, Serializer);
            return State += command;
        }
    }

    private sealed class Published
    {
        public int Count;
    }

    [JsonSerializable(typeof(int)), JsonSerializable(typeof(Published))]
    private sealed partial class PublisherJson : JsonSerializerContext;
}
