using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Compares the JSON of a state or command with that of the value that it loads as. A difference is a path and a reason, such as
/// <c>.Items[2] loads as another value</c>.
/// </summary>
/// <param name="isCompared">Selects the members to compare.</param>
/// <param name="trustsConverters">Whether free JSON and the user's converters are compared only within get-only members.</param>
internal sealed class JsonComparison(Func<TypeShape, MemberShape, bool> isCompared, bool trustsConverters = false)
{
    public const string OtherValue = " loads as another value";

    /// <summary>For a state. Members that are not loaded are left to <see cref="ObjectComparison"/>.</summary>
    public static JsonComparison OfSnapshots => new(static (_, member) => member.IsLoaded && !member.HasConverter);

    /// <summary>For a command, whose get-only members must keep their values, too.</summary>
    public static JsonComparison OfCommands => new(IsPartOfCommand, trustsConverters: true);

    private static JsonComparison OfGetOnlyMembers => new(IsPartOfCommand);

    /// <summary>Returns the first difference; <see langword="null"/> if there is none.</summary>
    public string? Compare(ReadOnlyMemory<byte> saved, ReadOnlyMemory<byte> loaded, TypeShape shape)
    {
        using JsonDocument savedDocument = JsonWalker.Parse(saved, shape);
        using JsonDocument loadedDocument = JsonWalker.Parse(loaded, shape);
        return Compare(savedDocument.RootElement, loadedDocument.RootElement, shape);
    }

    private static bool IsPartOfCommand(TypeShape owner, MemberShape member) => !CommandCheck.IsComputed(owner, member)
        && (member.Role == MemberRole.GetOnly || (member.IsLoaded && !member.HasConverter));

    private static bool IsConverted(TypeShape? shape) => shape is { Info: { Kind: JsonTypeInfoKind.None } info }
        && (!TypeFacts.IsFramework(info.Converter.GetType()) || info.Type == typeof(JsonElement)
            || info.Type == typeof(JsonDocument) || info.Type.IsAssignableTo(typeof(JsonNode)));

    private string? Compare(JsonElement saved, JsonElement loaded, TypeShape? shape)
    {
        // Null and an empty array have been written alike, so a program may replace one by the other.
        bool isNoBytes = shape?.Info.Type == typeof(byte[]) && JsonValues.IsEmpty(saved) && JsonValues.IsEmpty(loaded)
            && saved.ValueKind != JsonValueKind.Undefined && loaded.ValueKind != JsonValueKind.Undefined;
        if (isNoBytes || (trustsConverters && IsConverted(shape)))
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
            _ => DigestOf(saved) == DigestOf(loaded) ? null : OtherValue,
        };
    }

    private static bool IsReference(JsonElement value) =>
        value.ValueKind == JsonValueKind.Object && value.TryGetProperty("$ref"u8, out _);

    // A replacement character is escaped or not, depending on whether the state had it.
    private static ulong DigestOf(JsonElement value) => value.ValueKind == JsonValueKind.String
        ? Digest.Of(Encoding.UTF8.GetBytes(value.GetString()!))
        : Digest.OfState(JsonMarshal.GetRawUtf8Value(value));

    private string? CompareMembers(JsonElement saved, JsonElement loaded, TypeShape shape)
    {
        foreach (MemberShape member in shape.Members.Where(member => isCompared(shape, member)))
        {
            saved.TryGetProperty(member.JsonName, out JsonElement savedValue);
            loaded.TryGetProperty(member.JsonName, out JsonElement loadedValue);
            JsonComparison inner = member.Role == MemberRole.GetOnly ? OfGetOnlyMembers : this;
            if (inner.Compare(savedValue, loadedValue, member.HasConverter ? null : shape.ShapeOf(member)) is { } difference)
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
                return JsonPaths.OfKey(entry.Name) + difference;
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

        return CompareInOrder(saved.EnumerateArray().OrderBy(DigestOf), loaded.EnumerateArray().OrderBy(DigestOf), shape.Element);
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
