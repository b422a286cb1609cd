using System.Globalization;
using System.Text.Json;

namespace RaftSim.Client;

/// <summary>
/// A part of a JSON reply. A part that is missing or has another type reads as empty, so that every release of RaftSim and
/// Nomad can be read. Unlike a serializer, it needs no compiling at the start of a short command.
/// </summary>
internal sealed class JsonFields(JsonElement json)
{
    /// <summary>A part that is missing.</summary>
    public static JsonFields None => new(default);

    public bool Exists => json.ValueKind is not (JsonValueKind.Undefined or JsonValueKind.Null);

    /// <summary>A string, a number or a flag, as text.</summary>
    public string Text => json.ValueKind switch
    {
        JsonValueKind.String => json.GetString()!,
        JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False => json.GetRawText(),
        _ => "",
    };

    public bool Flag => json.ValueKind is JsonValueKind.True;

    public ulong Number => json.ValueKind is JsonValueKind.Number && json.TryGetUInt64(out ulong number) ? number : 0;

    public TimeSpan? Span => GoDuration.Parse(Text);

    public DateTimeOffset Time =>
        DateTimeOffset.TryParse(Text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time
            : default;

    /// <summary>The elements of a list.</summary>
    public JsonFields[] Items =>
        json.ValueKind is JsonValueKind.Array ? [.. json.EnumerateArray().Select(static item => new JsonFields(item))] : [];

    /// <summary>The elements of a list, as texts.</summary>
    public string[] Texts => Array.ConvertAll(Items, static item => item.Text);

    public JsonFields this[string name] =>
        json.ValueKind is JsonValueKind.Object && json.TryGetProperty(name, out JsonElement part) ? new(part) : None;

    /// <summary>Reads a reply. Throws <see cref="FormatException"/> unless it is valid JSON.</summary>
    public static JsonFields Parse(string text)
    {
        try
        {
            JsonElement whole = JsonElement.Parse(text);
            if (text.Contains("\\ud", StringComparison.OrdinalIgnoreCase))
            {
                // Texts are decoded lazily, and half of a surrogate pair would fail later.
                using Utf8JsonWriter check = new(Stream.Null);
                whole.WriteTo(check);
            }

            return new(whole);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException("it is not JSON", e);
        }
    }

    /// <summary>Returns the part if it is an object, and else throws <see cref="FormatException"/>.</summary>
    public static JsonFields Whole(JsonFields part) => part.Require(JsonValueKind.Object, "it is not an object");

    /// <summary>
    /// Reads a list of objects, which Go writes as null if it is empty. Throws <see cref="FormatException"/> for anything else.
    /// </summary>
    /// <typeparam name="T">What an object describes.</typeparam>
    public T[] List<T>(string name, Func<JsonFields, T> read) => json.ValueKind is JsonValueKind.Null
        ? []
        : Array.ConvertAll(Require(JsonValueKind.Array, $"it has no list of {name}").Items, item => read(Whole(item)));

    /// <summary>Returns the members of an object, as texts.</summary>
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

    private JsonFields Require(JsonValueKind kind, string problem) =>
        json.ValueKind == kind ? this : throw new FormatException(problem);
}
