using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Compares the JSON of a state or command with that of the value that it loads as. A difference is a path and a reason, such as
/// <c>.Items[2] loads as another value</c>.
/// </summary>
internal sealed class JsonComparison
{
    public const string OtherValue = " loads as another value";

    /// <summary>For a state.</summary>
    public static JsonComparison OfSnapshots { get; } = new() { ComparesConverted = true };

    /// <summary>For a command or a query. Its paths have no keys.</summary>
    public static JsonComparison OfCommands { get; } = new() { IsOfCommand = true };

    private bool IsOfCommand { get; init; }

    // Whether to compare free JSON, and the types that have a converter of the user, which may write a value in many ways.
    private bool ComparesConverted { get; init; }

    /// <summary>Returns the first difference; <see langword="null"/> if there is none.</summary>
    public string? Compare(ReadOnlyMemory<byte> saved, ReadOnlyMemory<byte> loaded, TypeShape shape)
    {
        using JsonDocument savedDocument = JsonWalker.Parse(saved, shape);
        using JsonDocument loadedDocument = JsonWalker.Parse(loaded, shape);
        return Compare(savedDocument.RootElement, loadedDocument.RootElement, shape);
    }

    private string? Compare(JsonElement saved, JsonElement loaded, TypeShape? shape)
    {
        if (!ComparesConverted && shape is ({ HasCustomConverter: true } or { IsFreeJson: true }))
        {
            return null;
        }

        // Null and an empty array have been written alike, so a program may replace one by the other.
        if (shape?.Info.Type == typeof(byte[]) && IsNullOrEmpty(saved) && IsNullOrEmpty(loaded))
        {
            return null;
        }

        if (saved.ValueKind != loaded.ValueKind)
        {
            return OtherValue;
        }

        bool isOmitted = saved.ValueKind == JsonValueKind.Undefined;
        if (isOmitted || JsonMarshal.GetRawUtf8Value(saved).SequenceEqual(JsonMarshal.GetRawUtf8Value(loaded)))
        {
            return null;
        }

        // Preserved references are numbered in the order in which they are written, which may be hash order.
        if (IsReference(saved) || IsReference(loaded))
        {
            return null;
        }

        return (shape?.Info.Kind, saved.ValueKind) switch
        {
            (JsonTypeInfoKind.Enumerable, JsonValueKind.Object) when saved.TryGetProperty("$values"u8, out JsonElement items) =>
                shape!.IsSet ? null : Compare(items, loaded.GetProperty("$values"u8), shape),
            (JsonTypeInfoKind.Object, JsonValueKind.Object) => CompareMembers(saved, loaded, shape!.DerivedTypeOf(saved)),
            (JsonTypeInfoKind.Dictionary, JsonValueKind.Object) => CompareEntries(saved, loaded, shape!.Element),
            (JsonTypeInfoKind.Enumerable, JsonValueKind.Array) => CompareItems(saved, loaded, shape!),

            // A JsonNode writes the "+" of a DateTimeOffset as it is, but escapes it once it is loaded as text.
            _ when shape is { IsFreeJson: true } && JsonElement.DeepEquals(saved, loaded) => null,
            _ => DigestOf(saved) == DigestOf(loaded) ? null : OtherValue,
        };
    }

    private static bool IsNullOrEmpty(JsonElement value) =>
        value.ValueKind != JsonValueKind.Undefined && JsonValues.IsEmpty(value);

    private static bool IsReference(JsonElement value) =>
        value.ValueKind == JsonValueKind.Object && value.TryGetProperty("$ref"u8, out _);

    // A replacement character is escaped or not, depending on whether the state had it.
    private static ulong DigestOf(JsonElement value) => value.ValueKind == JsonValueKind.String
        ? Digest.Of(Encoding.UTF8.GetBytes(value.GetString()!))
        : Digest.OfState(JsonMarshal.GetRawUtf8Value(value));

    private string? CompareMembers(JsonElement saved, JsonElement loaded, TypeShape shape)
    {
        foreach (MemberShape member in shape.LoadedMembers.Where(static member => !member.HasConverter))
        {
            saved.TryGetProperty(member.JsonName, out JsonElement savedValue);
            loaded.TryGetProperty(member.JsonName, out JsonElement loadedValue);
            if (Compare(savedValue, loadedValue, shape.ShapeOf(member)) is { } difference)
            {
                return $".{member.Name}{difference}";
            }
        }

        return null;
    }

    private string? CompareEntries(JsonElement saved, JsonElement loaded, TypeShape? element)
    {
        Lookup<string, JsonElement> unmatched = new(StringComparer.Ordinal);
        foreach (JsonProperty entry in loaded.EnumerateObject())
        {
            unmatched[entry.Name] = entry.Value;
        }

        foreach (JsonProperty entry in saved.EnumerateObject())
        {
            string? difference = unmatched.TryTake(entry.Name, out JsonElement value)
                ? Compare(entry.Value, value, element)
                : " is not loaded, or shares its JSON key with another entry";
            if (difference is not null && !entry.NameEquals("$id"u8))
            {
                return (IsOfCommand ? "[*]" : JsonPaths.OfKey(entry.Name)) + difference;
            }
        }

        return unmatched.Count > 0 ? " loads with further keys" : null;
    }

    private string? CompareItems(JsonElement saved, JsonElement loaded, TypeShape shape)
    {
        if (saved.GetArrayLength() != loaded.GetArrayLength())
        {
            return $" has {saved.GetArrayLength()} items, but loads with {loaded.GetArrayLength()}";
        }

        string? difference = CompareInOrder(saved.EnumerateArray(), loaded.EnumerateArray(), shape.Element);
        if (difference is null || !shape.IsSet)
        {
            return difference;
        }

        (JsonElement[] savedItems, JsonElement[] loadedItems) = ([.. saved.EnumerateArray()], [.. loaded.EnumerateArray()]);
        difference = CompareInOrder(savedItems.OrderBy(DigestOf), loadedItems.OrderBy(DigestOf), shape.Element);

        // A value that is not compared, such as a computed one, also changes that order. A command is small enough to search.
        bool hasAll = difference is not null && IsOfCommand
            && savedItems.All(item => loadedItems.Any(other => Compare(item, other, shape.Element) is null));
        return hasAll ? null : difference;
    }

    private string? CompareInOrder(IEnumerable<JsonElement> saved, IEnumerable<JsonElement> loaded, TypeShape? element)
    {
        foreach ((int index, (JsonElement savedItem, JsonElement loadedItem)) in saved.Zip(loaded).Index())
        {
            if (Compare(savedItem, loadedItem, element) is { } difference)
            {
                return $"[{index}]{difference}";
            }
        }

        return null;
    }
}
