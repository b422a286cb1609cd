using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>Rejects JSON of another type than the one asked for, which System.Text.Json would read as default values.</summary>
internal sealed class ResultTypeCheck(TypeShapes shapes)
{
    private readonly ConditionalWeakTable<Type, Discriminator[]> _discriminators = [];

    /// <summary>Whether a type is, or contains, a derived type that is not declared as its polymorphic base type.</summary>
    public bool HasDerivedTypes(TypeShape root)
    {
        List<TypeShape> reachable = root.Reachable(member => member.IsLoaded);
        IEnumerable<Type?> declared = reachable
            .SelectMany(shape => shape.Members)
            .Where(member => member.IsLoaded && !member.HasConverter)
            .Select(member => member.Type)
            .Concat(reachable.Select(shape => shape.Info.ElementType));
        return declared.Append(root.Info.Type).Select(shapes.Find).OfType<TypeShape>()
            .Any(shape => shape.Info.PolymorphismOptions is null && DiscriminatorsOf(shape).Length > 0);
    }

    /// <summary>Throws <see cref="JsonException"/> if the JSON has another type.</summary>
    /// <param name="json">The serialized value.</param>
    /// <param name="shape">The type that was asked for.</param>
    /// <param name="comparesMembers">Whether an object without a discriminator is recognized by its members.</param>
    public void Require(ReadOnlyMemory<byte> json, TypeShape shape, bool comparesMembers)
    {
        // The serializer itself checks scalars and polymorphic types.
        if ((shape.Element ?? shape).Info is { Kind: JsonTypeInfoKind.None } or { PolymorphismOptions: not null })
        {
            return;
        }

        using JsonDocument document = JsonWalker.Parse(json, shape);
        JsonWalker.ForEachObject(document.RootElement, shape, (value, declared) =>
        {
            bool isCheckedBySerializer = declared.Info.PolymorphismOptions is not null;
            if (!isCheckedBySerializer)
            {
                RequireObject(value, declared, comparesMembers);
            }

            return !isCheckedBySerializer;
        });
    }

    // Another version adds or removes members. Another type does both, or has none in common.
    private static void RequireMembers(JsonElement json, TypeShape shape)
    {
        List<string> names = [.. json.EnumerateObject().Select(property => property.Name)];
        if (shape.Info.Properties.Any(property => property.IsExtensionData))
        {
            return;
        }

        names.Remove("$id");
        StringComparer comparer =
            shape.Info.Options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
        int known = shape.Info.Properties.Count(property => names.Contains(property.Name, comparer));
        if (known > 0)
        {
            names.Remove("$type");
        }

        bool hasUnknown = names.Count > known;
        bool sharesNoMember = known == 0;
        bool mayLackRequired = !sharesNoMember && !hasUnknown;
        bool mayLackOptional = !sharesNoMember || !hasUnknown;
        foreach (JsonPropertyInfo property in shape.LoadedMembers.Select(member => member.Json!))
        {
            bool isOptional = property.IsGetNullable || property.AssociatedParameter is { HasDefaultValue: true };
            bool mayLack = isOptional ? mayLackOptional : mayLackRequired;
            if (!mayLack && !names.Contains(property.Name, comparer) && !MayBeOmitted(property))
            {
                throw Mismatch(shape, $"it has the members [{string.Join(", ", names)}], but no {property.Name}");
            }
        }
    }

    private static bool MayBeOmitted(JsonPropertyInfo property) => property.ShouldSerialize is not null
        || property.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingDefault
        || (property.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingNull && property.IsGetNullable);

    private static JsonException Mismatch(TypeShape shape, string reason) => new(
        $"the value is not of type {shape.Name}: {reason}; read it as the type that the state machine "
        + "declares");

    private static IEnumerable<Discriminator> DeclaredBy(Type type)
    {
        string name = type.GetCustomAttribute<JsonPolymorphicAttribute>(inherit: false)?.TypeDiscriminatorPropertyName ?? "$type";
        return type.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false)
            .Select(derived => new Discriminator(name, derived.TypeDiscriminator?.ToString(), derived.DerivedType));
    }

    private void RequireObject(JsonElement json, TypeShape shape, bool comparesMembers)
    {
        Discriminator[] present = Array.FindAll(DiscriminatorsOf(shape), one => json.TryGetProperty(one.Name, out _));
        if (present.Length > 0 && !present.Any(one => one.Matches(json) && one.Type.IsAssignableTo(shape.Info.Type)))
        {
            throw Mismatch(shape, $"its {present[0].Name} is {json.GetProperty(present[0].Name).GetRawText()}");
        }

        bool lacksMembers = Array.Exists(shape.LoadedMembers, member => !json.TryGetProperty(member.JsonName, out _));
        if (lacksMembers && present.Length == 0 && comparesMembers)
        {
            RequireMembers(json, shape);
        }
    }

    // The attributes are used, because a client's context need not contain the base type.
    private Discriminator[] DiscriminatorsOf(TypeShape shape) =>
        _discriminators.GetOrAdd(shape.Info.Type, static type => [.. TypeFacts.WithSupertypes(type).SelectMany(DeclaredBy)]);

    private sealed record Discriminator(string Name, string? Value, Type Type)
    {
        public bool Matches(JsonElement json) =>
            string.Equals(json.GetProperty(Name).ToString(), Value, StringComparison.Ordinal);
    }
}
