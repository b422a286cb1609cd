using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace RaftSim.Http.Access.Policies;

/// <summary>Parses the JSON form of HCL 1.</summary>
internal static class HclJson
{
    private static readonly JsonDocumentOptions _options = new() { AllowTrailingCommas = true, MaxDepth = HclItem.DepthMax };

    /// <summary>Parses input that starts with a brace. Throws <see cref="FormatException"/> if it is invalid.</summary>
    public static IReadOnlyList<HclItem> Read(string text)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(Encoding.UTF8.GetBytes(text), _options);
            return ItemsOf(document.RootElement);
        }
        catch (JsonException e)
        {
            string position = $"line {e.LineNumber + 1}, column {e.BytePositionInLine + 1}";
            throw new FormatException($"{position}: expected JSON without comments, of at most {HclItem.DepthMax} levels", e);
        }
    }

    private static List<HclItem> ItemsOf(JsonElement block)
    {
        List<HclItem> items = [];
        foreach (JsonProperty member in block.EnumerateObject())
        {
            Add(items, [NameOf(member)], member.Value);
        }

        return items;
    }

    // A list of objects is a repeated block. The names in an object that has only objects are labels.
    private static void Add(List<HclItem> items, string[] keys, JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Array && AreObjects(value.EnumerateArray()))
        {
            foreach (JsonElement element in value.EnumerateArray())
            {
                Add(items, keys, element);
            }
        }
        else if (value.ValueKind == JsonValueKind.Object && AreObjects(value.EnumerateObject().Select(static one => one.Value)))
        {
            foreach (JsonProperty member in value.EnumerateObject())
            {
                Add(items, [.. keys, NameOf(member)], member.Value);
            }
        }
        else
        {
            items.Add(new(keys, ValueOf(value)));
        }
    }

    private static bool AreObjects(IEnumerable<JsonElement> values) =>
        values.Any() && values.All(static value => value.ValueKind == JsonValueKind.Object);

    private static HclValue ValueOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => new(Items: ItemsOf(value)),
        JsonValueKind.Array => new(List: [.. value.EnumerateArray().Select(ElementOf)]),
        JsonValueKind.String => new(RawJson.Unescape(JsonMarshal.GetRawUtf8Value(value)[1..^1])),
        JsonValueKind.Null => new(""),
        _ => new(Encoding.UTF8.GetString(JsonMarshal.GetRawUtf8Value(value))),
    };

    private static HclValue ElementOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.Null ? throw new FormatException("a list must not contain null") : ValueOf(value);

    // JsonProperty.Name throws on an unpaired surrogate.
    private static string NameOf(JsonProperty member) => RawJson.Unescape(JsonMarshal.GetRawUtf8PropertyName(member));
}
