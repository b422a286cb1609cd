using System.Globalization;
using System.Text.Json;

namespace RaftSim.Client;

/// <summary>
/// A lenient view of an element of a JSON response. A missing or mistyped element reads as empty, so that responses from every
/// RaftSim and Nomad release can be parsed. Unlike a serializer, it adds no compilation time to the startup of a short command.
/// </summary>
internal sealed class JsonFields(JsonElement json)
{
    /// <summary>A missing element.</summary>
    public static JsonFields None => new(default);

    public JsonValueKind Kind => json.ValueKind;

    public bool Exists => json.ValueKind is not (JsonValueKind.Undefined or JsonValueKind.Null);

    /// <summary>A string, number or boolean, as a string.</summary>
    public string Text => json.ValueKind switch
    {
        JsonValueKind.String => json.GetString()!,
        JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False => json.GetRawText(),
        _ => "",
    };

    public bool Bool => json.ValueKind is JsonValueKind.True;

    public ulong Number => json.ValueKind is JsonValueKind.Number && json.TryGetUInt64(out ulong number) ? number : 0;

    public TimeSpan? Duration => TimeSpanText.Parse(Text);

    public DateTimeOffset Time =>
        DateTimeOffset.TryParse(Text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time
            : default;

    /// <summary>The elements of an array.</summary>
    public JsonFields[] Items =>
        json.ValueKind is JsonValueKind.Array ? [.. json.EnumerateArray().Select(static item => new JsonFields(item))] : [];

    /// <summary>The elements of an array, as strings.</summary>
    public string[] Strings => Array.ConvertAll(Items, static item => item.Text);

    public JsonFields this[string name] =>
        json.ValueKind is JsonValueKind.Object && json.TryGetProperty(name, out JsonElement element) ? new(element) : None;

    /// <summary>Parses a response body. Returns <see cref="None"/> unless it is valid JSON.</summary>
    public static JsonFields Parse(string text)
    {
        try
        {
            JsonElement root = JsonElement.Parse(text);
            if (text.Contains("\\ud", StringComparison.OrdinalIgnoreCase))
            {
                // Strings are decoded lazily, so an unpaired surrogate would otherwise fail later.
                using Utf8JsonWriter check = new(Stream.Null);
                root.WriteTo(check);
            }

            return new(root);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return None;
        }
    }

    /// <summary>Whether it is a list whose elements all meet a condition. Go writes an empty list as null.</summary>
    public bool IsListOf(Predicate<JsonFields> condition) =>
        Kind is JsonValueKind.Array or JsonValueKind.Null && Array.TrueForAll(Items, condition);

    /// <summary>Maps the elements of an array.</summary>
    /// <typeparam name="T">The type that each element is mapped to.</typeparam>
    public T[] List<T>(Converter<JsonFields, T> read) => Array.ConvertAll(Items, read);

    /// <summary>Returns the members of an object, as strings.</summary>
    public Dictionary<string, string> ToMap()
    {
        Dictionary<string, string> map = new(StringComparer.Ordinal);
        if (json.ValueKind is JsonValueKind.Object)
        {
            foreach (JsonProperty member in json.EnumerateObject())
            {
                map[member.Name] = new JsonFields(member.Value).Text;
            }
        }

        return map;
    }
}
