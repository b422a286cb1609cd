using System.Text;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Finds the part of a large state that makes a condition false.</summary>
/// <typeparam name="TState">The state.</typeparam>
internal sealed class StateExcerpt<TState>(RaftSerializer serializer, Func<TState, bool> condition)
{
    private const int WholeBytesMax = 200;
    private const int LengthMax = 2_000;

    /// <summary>Returns the end of a sentence that begins with "is false for".</summary>
    public string Describe(TState state)
    {
        byte[] bytes = serializer.ToBytesKeepingNulls(state);
        if (bytes.Length <= WholeBytesMax || serializer.ShapeOf(typeof(TState)) is not { } shape
            || JsonNode.Parse(bytes) is not { } root)
        {
            return $"the state {ByteFormatter.Of(bytes)}";
        }

        string[] parts = [.. CollectionsIn(root, shape.Info).ToArray().Select(one => Reduce(root, one)).OfType<string>()];
        return Cut(parts.Length > 0
            ? $"this part of the state: {string.Join(", ", parts)}"
            : $"the state {Encoding.UTF8.GetString(bytes)}");
    }

    private static string Cut(string text) => text.Length <= LengthMax ? text : $"{text[..LengthMax]}…";

    // Only the outermost ones, because an item is shown whole.
    private static IEnumerable<JsonNode> CollectionsIn(JsonNode? node, JsonTypeInfo info) => (node, info.Kind) switch
    {
        (JsonArray or JsonObject, JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary) => [node],
        (JsonObject members, JsonTypeInfoKind.Object) => info.Properties.Where(static property => property.Get is not null)
            .SelectMany(property => CollectionsIn(members[property.Name], info.Options.GetTypeInfo(property.PropertyType))),
        _ => [],
    };

    private static void Fill(JsonNode collection, IEnumerable<KeyValuePair<string, JsonNode?>> items)
    {
        (collection as JsonArray)?.Clear();
        (collection as JsonObject)?.Clear();
        foreach (KeyValuePair<string, JsonNode?> item in items)
        {
            (collection as JsonArray)?.Add(item.Value);
            (collection as JsonObject)?.Add(item);
        }
    }

    // A collection is concerned if the condition holds without its items. It then keeps only those that are needed to break it.
    private string? Reduce(JsonNode root, JsonNode collection)
    {
        KeyValuePair<string, JsonNode?>[] all = collection is JsonArray array
            ? [.. array.Select(static item => new KeyValuePair<string, JsonNode?>("", item))]
            : [.. collection.AsObject()];
        KeyValuePair<string, JsonNode?>[] kept = all;
        bool isConcerned = Holds([]) == true;
        for (int size = isConcerned ? all.Length / 2 : 0; size > 0; size /= 2)
        {
            for (int start = 0; start < kept.Length;)
            {
                KeyValuePair<string, JsonNode?>[] fewer = [.. kept[..start], .. kept.Skip(start + size)];
                (kept, start) = Holds(fewer) == false ? (fewer, start) : (kept, start + size);
            }
        }

        Fill(collection, kept);
        string name = $"State{collection.GetPath()[1..]}";
        return isConcerned ? $"{name} has {collection.ToJsonString()} ({kept.Length} of {all.Length} items)" : null;

        bool? Holds(KeyValuePair<string, JsonNode?>[] items)
        {
            Fill(collection, items);
            return Evaluate(root);
        }
    }

    // The condition may rely on an item that is missing now.
    private bool? Evaluate(JsonNode root)
    {
        try
        {
            return condition(serializer.ReadState<TState>(Encoding.UTF8.GetBytes(root.ToJsonString())));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }
}
