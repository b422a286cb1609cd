using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

[JsonSerializable(typeof(Dictionary<string, int>)), JsonSerializable(typeof(List<string>))]
internal sealed partial class ShelfJson : JsonSerializerContext;

/// <summary>
/// A dictionary that its query returns. A command adds its key, or removes it. A new key takes the place of a removed one, but
/// goes to the end after a restore.
/// </summary>
internal class Shelf()
    : TypedStateMachine<Dictionary<string, int>, string, Dictionary<string, int>, string, Dictionary<string, int>>(
        ShelfJson.Default, [])
{
    /// <summary>Whether commands return the dictionary, too.</summary>
    public bool RepliesWithState { get; init; }

    protected override Dictionary<string, int> Apply(string command, in AppliedEntry entry)
    {
        if (!State.Remove(command))
        {
            State.Add(command, 1);
        }

        return RepliesWithState ? State : [];
    }

    protected override Dictionary<string, int> Query(string query) => State;
}
