using System.Text.Json;

namespace RaftSim.Server;

/// <summary>A type of the version that has written some data, as its <see cref="TypeDescription"/> has it.</summary>
internal sealed class StoredType
{
    /// <summary>The loaded members of an object; <see langword="null"/> for any other type.</summary>
    public Member[]? Members { get; private set; }

    /// <summary>The names of an object's members that are written, but not loaded.</summary>
    public string[] Computed { get; private set; } = [];

    /// <summary>The derived types, by their discriminators.</summary>
    public (string Name, StoredType Type)[] Kinds { get; private set; } = [];

    /// <summary>The type of a collection's items, or of a dictionary's values.</summary>
    public StoredType? Items { get; private set; }

    /// <summary>The type of a dictionary's keys, if a converter of the user writes them.</summary>
    public StoredType? Keys { get; private set; }

    /// <summary>The values of an enum.</summary>
    public Value[] Values { get; private set; } = [];

    public bool IsFlags { get; private set; }

    /// <summary>
    /// Returns the type that a description begins with, or <see langword="null"/>. Data whose description is unreadable opens
    /// like data without one, because otherwise no later release could be rolled back.
    /// </summary>
    /// <param name="description">The description; empty for none.</param>
    /// <param name="warn">Is told why it is unreadable.</param>
    public static StoredType? Parse(string description, Action<string>? warn)
    {
        if (description.Length == 0)
        {
            return null;
        }

        string cause;
        try
        {
            JsonElement json = JsonElement.Parse(description);
            int format = json.GetProperty("format"u8).GetInt32();
            if (format == TypeDescription.Format)
            {
                return Read([.. json.GetProperty("types"u8).EnumerateArray()]);
            }

            cause = $"has format {format}, which this release of RaftSim does not know";
        }
        catch (Exception e) when (
            e is JsonException or InvalidOperationException or KeyNotFoundException or FormatException or ArgumentException)
        {
            cause = "is malformed";
        }

        warn?.Invoke($"the stored description of the types {cause}, so the data is read without comparing its types");
        return null;
    }

    private static StoredType Read(JsonElement[] described)
    {
        StoredType[] types = Array.ConvertAll(described, static _ => new StoredType());
        foreach ((StoredType type, JsonElement json) in types.Zip(described))
        {
            type.Members = Find(json, "members") is { } members ? [.. members.EnumerateObject().Select(MemberOf)] : null;
            type.Computed = Find(json, "computed") is { } names ? [.. names.EnumerateArray().Select(NameOf)] : [];
            type.Kinds = [.. PropertiesOf(json, "kinds").Select(kind => (kind.Name, At(kind.Value.GetInt32())))];
            type.Items = TypeIn(json, "items");
            type.Keys = TypeIn(json, "keys");
            type.Values = [.. PropertiesOf(json, "values").Select(static one => new Value(one.Name, one.Value))];
            type.IsFlags = Find(json, "flags")?.GetBoolean() ?? false;
        }

        return At(0);

        Member MemberOf(JsonProperty member) => new(member.Name, TypeIn(member.Value, "type"), Find(member.Value, "omitted"));

        static string NameOf(JsonElement name) => name.GetString() ?? throw new FormatException("a name is null");

        StoredType? TypeIn(JsonElement json, string name) => Find(json, name) is { } position ? At(position.GetInt32()) : null;

        StoredType At(int position) => types.ElementAtOrDefault(position) ?? throw new FormatException("a type is missing");
    }

    private static JsonElement? Find(JsonElement json, string name) =>
        json.TryGetProperty(name, out JsonElement one) ? one : null;

    private static JsonProperty[] PropertiesOf(JsonElement json, string name) =>
        Find(json, name) is { } found ? [.. found.EnumerateObject()] : [];

    /// <summary>A member of an object.</summary>
    /// <param name="Name">Its name in JSON.</param>
    /// <param name="Type">Its type; <see langword="null"/> for a plain value, or one that a converter writes.</param>
    /// <param name="Omitted">The value that it had if the JSON lacks it; <see langword="null"/> if it is always written.</param>
    public sealed record Member(string Name, StoredType? Type, JsonElement? Omitted);

    /// <summary>A value of an enum.</summary>
    /// <param name="Name">Its name in C#.</param>
    /// <param name="Json">What it is stored as.</param>
    public sealed record Value(string Name, JsonElement Json)
    {
        /// <summary>The JSON without quotes and escapes.</summary>
        public string Text { get; } = Json.ToString();
    }
}
