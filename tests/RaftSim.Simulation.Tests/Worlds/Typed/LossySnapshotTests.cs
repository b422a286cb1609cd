using System.Text.Json.Serialization;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that a fault test without further checks fails for a state whose snapshot would load differently.</summary>
public sealed partial class LossySnapshotTests
{
    // No result shows the loss, and the servers apply too few commands to take a snapshot.
    [Theory]
    [InlineData("share", "shared HashSet<String>")]
    [InlineData("ignore case", "another comparer")]
    public async Task One_command_is_enough(string command, string loss)
    {
        FaultTest<Teams> test = new(() => new(strict: true));

        FaultTestException failure =
            await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(new(3, 1, [test.Command(command)])));

        Assert.Matches($"its snapshot would lose data.*{loss}", failure.Message);
    }

    [Fact]
    public async Task Without_the_strict_mode_only_sharing_passes()
    {
        FaultTest<Teams> test = new(() => new(strict: false));

        await test.RunAsync(new(3, 1, [test.Command("share")]));
        await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(new(3, 1, [test.Command("ignore case")])));
    }

    private sealed class Teams(bool strict)
        : TypedStateMachine<List<HashSet<string>>, string, int, int, int>(TeamJson.Default, [[]], strict)
    {
        protected override int Apply(string command, in AppliedEntry entry)
        {
            State.Add(command is "share" ? State[0] : new(StringComparer.OrdinalIgnoreCase));
            return State.Count;
        }
    }

    [JsonSerializable(typeof(List<HashSet<string>>)), JsonSerializable(typeof(int))]
    private sealed partial class TeamJson : JsonSerializerContext;
}
