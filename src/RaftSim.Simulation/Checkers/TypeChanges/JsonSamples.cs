using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Makes up JSON values of the user's types, to try them on another version.</summary>
internal static class JsonSamples
{
    private const int DepthMax = 8;

    // The ordinary ones come first. The extremes show a type that has become narrower.
    private const string Candidates = """
        [1, "a", true, "2000-01-01T00:00:00Z", "2000-01-01", "00:00:01", "00000000-0000-0000-0000-000000000001", "AA==", [], {},
         false, -1, 1.5, 32767, 2147483647, 9223372036854775807, "any text"]
        """;

    /// <summary>Returns the values of a type without members. For an enum, these are all that it defines.</summary>
    public static IEnumerable<JsonElement> ValuesOf(TypeShape shape) => shape.Info.Type.IsEnum
        ? Enum.GetValuesAsUnderlyingType(shape.Info.Type).Cast<object>()
            .Select(number => JsonSerializer.SerializeToElement(Enum.ToObject(shape.Info.Type, number), shape.Info))
        : JsonElement.Parse(Candidates).EnumerateArray().Where(candidate => JsonValues.TryRead(candidate, shape, out _));

    /// <summary>Returns a value with empty collections, and without the members that may be null.</summary>
    public static JsonNode? Of(TypeShape? shape, int depth = 0) => shape?.Info.Kind switch
    {
        null => null,
        JsonTypeInfoKind.None => ValuesOf(shape).Select(ToNode).FirstOrDefault(),
        JsonTypeInfoKind.Enumerable => new JsonArray(),
        JsonTypeInfoKind.Dictionary => new JsonObject(),
        _ when depth > DepthMax => null,
        _ => KindsOf(shape).Select(kind => kind.Mark(ObjectOf(kind.Shape, depth))).FirstOrDefault(),
    };

    /// <summary>Returns a value that sets an optional member.</summary>
    public static JsonNode? OtherThanDefault(MemberShape member, TypeShape owner)
    {
        MemberDefaults defaults = owner.DefaultsOf(member);
        TypeShape? shape = owner.ConvertedShapeOf(member);
        return shape?.Info.Kind switch
        {
            JsonTypeInfoKind.None => ValuesOf(shape)
                .Where(value => !defaults.IsUnset(value) && !defaults.IsOtherSpelling(value)).Select(ToNode).FirstOrDefault(),
            JsonTypeInfoKind.Enumerable => new JsonArray(Of(shape.Element)),
            JsonTypeInfoKind.Dictionary => new JsonObject { ["1"] = Of(shape.Element) },
            _ => Of(shape),
        };
    }

    /// <summary>Returns an object of exactly this type, without a type discriminator.</summary>
    public static JsonObject ObjectOf(TypeShape shape, int depth = 0) => new(
        from member in shape.LoadedMembers
        where !member.Json!.IsGetNullable || member.Json.IsRequired
        select KeyValuePair.Create(member.Json!.Name, Of(shape.ConvertedShapeOf(member), depth + 1)));

    /// <summary>Returns the types that a value of a declared type may have.</summary>
    public static IEnumerable<Kind> KindsOf(TypeShape shape)
    {
        if (shape.Info.PolymorphismOptions is { } options)
        {
            foreach (TypeShape derived in shape.DerivedTypes)
            {
                object? discriminator = options.DerivedTypes.First(one => one.DerivedType == derived.Info.Type).TypeDiscriminator;
                yield return new(derived, discriminator is null ? "" : options.TypeDiscriminatorPropertyName, discriminator);
            }
        }

        if (!shape.Info.Type.IsAbstract)
        {
            yield return new(shape, "", null);
        }
    }

    public static JsonNode? ToNode(JsonElement value) => JsonNode.Parse(value.GetRawText());

    /// <summary>A type, with the name and value of its discriminator, if it has one.</summary>
    public sealed record Kind(TypeShape Shape, string Property, object? Discriminator)
    {
        public bool Matches(Kind other) => (Property, Discriminator).Equals((other.Property, other.Discriminator));

        /// <summary>Adds the discriminator to an object.</summary>
        public JsonNode? Mark(JsonNode? value)
        {
            if (Discriminator is not null)
            {
                value?.AsObject().Insert(0, Property, Discriminator is int number ? number : (string)Discriminator);
            }

            return value;
        }
    }
}
