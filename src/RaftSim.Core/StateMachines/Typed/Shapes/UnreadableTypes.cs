using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>Recognizes the types whose values System.Text.Json cannot deserialize.</summary>
internal static class UnreadableTypes
{
    public const string Unsupported = "is not supported by System.Text.Json: use another type, or add a JsonConverter";

    /// <summary>Returns the reason and the remedy; <see langword="null"/> for a readable type.</summary>
    public static string? ReasonFor(TypeShape shape)
    {
        JsonTypeInfo info = shape.Info;
        return info.Kind switch
        {
            JsonTypeInfoKind.None => info.Converter.GetType().Name is "UnsupportedTypeConverter`1" ? Unsupported : null,
            JsonTypeInfoKind.Object => ReasonForObject(info),
            JsonTypeInfoKind.Union => null,
            _ => ReasonForCollection(shape),
        };
    }

    private static string? ReasonForObject(JsonTypeInfo info)
    {
        if (info.PolymorphismOptions is not null || info.CreateObject is not null)
        {
            return null;
        }

        if (info.Type.IsAbstract)
        {
            return "is abstract: add a [JsonDerivedType] with a discriminator for each derived type";
        }

        int? parameters = (info.ConstructorAttributeProvider as ConstructorInfo)?.GetParameters().Length;
        int bound = info.Properties.Count(property => property.AssociatedParameter is { IsMemberInitializer: false });
        bool hasImplicitConstructor = parameters is null && info.Type.IsValueType;
        return hasImplicitConstructor || parameters == bound
            ? null
            : "cannot be constructed: add a public [JsonConstructor] whose parameters have the names and types of properties";
    }

    private static string? ReasonForCollection(TypeShape shape)
    {
        JsonTypeInfo info = shape.Info;
        if (info.KeyType is { } key && (key == typeof(object) || info.Options.GetTypeInfo(key).Kind != JsonTypeInfoKind.None))
        {
            return "has unsupported keys: use strings or numbers, or add a JsonConverter with ReadAsPropertyName";
        }

        bool isSortedByDefault = shape.Prototype is { } empty
            && CollectionComparers.IsSorted(empty) && CollectionComparers.CustomOf(empty) is null;
        if (isSortedByDefault && !IsComparable(info.KeyType ?? info.ElementType!))
        {
            return "is read with the default comparer: implement IComparable<T> for its items";
        }

        try
        {
            JsonSerializer.Deserialize(info.Kind == JsonTypeInfoKind.Dictionary ? "{}" : "[]", info);
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Any other exception comes from a user's collection that must not be empty.
            return e is NotSupportedException ? Unsupported : null;
        }
    }

    private static bool IsComparable(Type type) => TypeFacts.WithSupertypes(Nullable.GetUnderlyingType(type) ?? type)
        .Any(one => one == typeof(IComparable) || TypeFacts.Is(one, typeof(IComparable<>)));
}
