using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>Finds the parts of a JSON document, each with the type as which it is read.</summary>
internal static class JsonWalker
{
    /// <summary>Parses JSON without copying it, and accepts all that the serializer may accept.</summary>
    public static JsonDocument Parse(ReadOnlyMemory<byte> json, TypeShape shape) => JsonDocument.Parse(json, new()
    {
        MaxDepth = shape.Info.Options.MaxDepth, AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip,
    });

    /// <summary>Visits the objects from the outside in.</summary>
    /// <param name="json">A value.</param>
    /// <param name="shape">Its declared type; <see langword="null"/> if it is unknown, or a converter reads the value.</param>
    /// <param name="visit">Gets an object and its declared type. Returns whether to visit its members, too.</param>
    public static void ForEachObject(JsonElement json, TypeShape? shape, Func<JsonElement, TypeShape, bool> visit)
    {
        if (shape is null or { Element.Info.Kind: JsonTypeInfoKind.None })
        {
            return;
        }

        switch (shape.Info.Kind, json.ValueKind)
        {
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Array):
                foreach (JsonElement item in json.EnumerateArray())
                {
                    ForEachObject(item, shape.Element, visit);
                }

                break;
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Object) when json.TryGetProperty("$values"u8, out JsonElement items):
                ForEachObject(items, shape, visit);
                break;
            case (JsonTypeInfoKind.Dictionary, JsonValueKind.Object):
                foreach (JsonProperty entry in json.EnumerateObject())
                {
                    ForEachObject(entry.Value, shape.Element, visit);
                }

                break;
            case (JsonTypeInfoKind.Object, JsonValueKind.Object) when !json.TryGetProperty("$ref"u8, out _):
                if (visit(json, shape))
                {
                    VisitMembers(json, shape.DerivedTypeOf(json), visit);
                }

                break;
        }
    }

    /// <summary>Returns the members or items of a value, except those that a member's own converter reads and writes.</summary>
    public static IEnumerable<JsonPart> PartsOf(JsonElement json, TypeShape declared)
    {
        TypeShape shape = json.ValueKind == JsonValueKind.Object ? declared.DerivedTypeOf(json) : declared;
        return (shape.Info.Kind, json.ValueKind, shape.Element) switch
        {
            (JsonTypeInfoKind.Enumerable, JsonValueKind.Array, { } element) =>
                json.EnumerateArray().Select(item => new JsonPart(item, element, null)),
            (JsonTypeInfoKind.Enumerable, JsonValueKind.Object, _) when json.TryGetProperty("$values"u8, out JsonElement items) =>
                PartsOf(items, shape),
            (JsonTypeInfoKind.Dictionary, JsonValueKind.Object, { } element) => json.EnumerateObject()
                .Where(entry => !IsMetadata(entry, declared)).Select(entry => new JsonPart(entry.Value, element, null)),
            (JsonTypeInfoKind.Object, JsonValueKind.Object, _) => MembersOf(json, shape),
            _ => [],
        };
    }

    /// <summary>Whether an entry of a dictionary is the serializer's own. Without references, "$id" is a key.</summary>
    public static bool IsMetadata(JsonProperty entry, TypeShape dictionary) =>
        dictionary.Info is ({ Options.ReferenceHandler: not null } or { PolymorphismOptions: not null })
        && (dictionary.IsMetadata(entry) || entry.NameEquals("$ref"u8));

    private static IEnumerable<JsonPart> MembersOf(JsonElement json, TypeShape shape)
    {
        foreach (JsonProperty property in json.EnumerateObject())
        {
            if (shape.MemberOf(property) is { HasConverter: false } member && shape.ShapeOf(member) is { } inner)
            {
                yield return new(property.Value, inner, member);
            }
        }
    }

    private static void VisitMembers(JsonElement json, TypeShape shape, Func<JsonElement, TypeShape, bool> visit)
    {
        foreach (JsonProperty property in json.EnumerateObject())
        {
            if (property.Value.ValueKind is JsonValueKind.Object or JsonValueKind.Array
                && shape.MemberOf(property) is { IsLoaded: true, HasConverter: false } member)
            {
                ForEachObject(property.Value, shape.ShapeOf(member), visit);
            }
        }
    }
}
