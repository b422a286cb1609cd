using System.Collections;
using System.Collections.Immutable;
using System.Globalization;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftSim.Core.Tests.Server.Values;

/// <summary>Compares objects by all that a program can see, which is more than <c>Equals</c> or their JSON shows.</summary>
internal static class ObjectGraph
{
    /// <summary>Lists each scalar, the type of each object, and the count and comparer of each collection by path.</summary>
    public static Dictionary<string, object?> Flatten(object? root, string path)
    {
        Dictionary<string, object?> facts = [];
        Add(facts, path, root);
        return facts;
    }

    /// <summary>A path that only one side has needs no entry, because its owner then differs in type or count.</summary>
    public static IEnumerable<Difference> Compare(Dictionary<string, object?> sent, Dictionary<string, object?> arrived) =>
        from fact in sent
        where arrived.TryGetValue(fact.Key, out object? other) && Describe(fact.Value) != Describe(other)
        select new Difference(fact.Key, fact.Value, arrived[fact.Key]);

    /// <summary>Returns a text that is equal only for scalars that a program cannot tell apart.</summary>
    public static string Describe(object? scalar) => scalar?.GetType().Name + ":" + scalar switch
    {
        DateTime time => $"{time.Ticks} {time.Kind}",
        DateTimeOffset time => $"{time.Ticks} {time.Offset}",
        TimeOnly time => $"{time.Ticks}",
        decimal number => string.Join(' ', decimal.GetBits(number)),
        Uri uri => $"{uri.OriginalString} {uri.IsAbsoluteUri}",
        byte[] bytes => Convert.ToHexString(bytes),
        FreeJson json => json.Text,

        // A floating-point number is printed exactly, and with the sign of zero.
        _ => Convert.ToString(scalar, CultureInfo.InvariantCulture),
    };

    private static void Add(Dictionary<string, object?> facts, string path, object? value)
    {
        if (value is null or IConvertible or IFormattable or byte[] || FreeJson.Of(value) is not null)
        {
            facts[path] = FreeJson.Of(value) ?? value;
            return;
        }

        Type type = value.GetType();
        facts[path] = value is ImmutableArray<int> { IsDefault: true } ? null : type;
        if (facts[path] is null)
        {
            return;
        }

        if ((value as IEnumerable ?? type.GetMethod(nameof(Memory<>.ToArray))?.Invoke(value, null)) is not IEnumerable sequence)
        {
            foreach (PropertyInfo property in type.GetProperties())
            {
                Add(facts, $"{path}.{property.Name}", property.GetValue(value));
            }

            return;
        }

        object? comparer = (type.GetProperty("Comparer") ?? type.GetProperty("KeyComparer"))?.GetValue(value);
        bool isHashed = comparer is IEqualityComparer && value is not OrderedDictionary<string, int>;
        object?[] items = [.. sequence.Cast<object?>().OrderBy(item => isHashed ? KeyOf(item) : "", StringComparer.Ordinal)];
        facts[path + ".Comparer"] = comparer;
        facts[path + ".Count"] = items.Length;
        foreach ((int index, object? item) in items.Index())
        {
            Add(facts, $"{path}[{index}]", item);
        }
    }

    private static string KeyOf(object? item) => Describe(item?.GetType().GetProperty("Key")?.GetValue(item) ?? item);
}

/// <summary>A fact of an object graph that has changed on its way.</summary>
internal sealed record Difference(string Path, object? Sent, object? Arrived)
{
    public override string ToString() => $"{Path} was {ObjectGraph.Describe(Sent)}, and is {ObjectGraph.Describe(Arrived)}";
}

/// <summary>The content of an element, document or node, without the whitespace and escaping that JSON leaves open.</summary>
internal sealed record FreeJson(string Text)
{
    public static FreeJson Undefined { get; } = new("undefined");

    public static FreeJson? Of(object? value) => value switch
    {
        JsonElement { ValueKind: JsonValueKind.Undefined } => Undefined,
        JsonElement element => Parse(element.GetRawText()),
        JsonDocument document => Of(document.RootElement),
        JsonNode node => Parse(node.ToJsonString()),
        _ => null,
    };

    private static FreeJson Parse(string json) => new(JsonNode.Parse(json)?.ToJsonString() ?? "null");
}
