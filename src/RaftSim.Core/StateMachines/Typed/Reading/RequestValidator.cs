using System.Collections;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>Rejects commands and queries that do not match their declared types.</summary>
internal static class RequestValidator
{
    /// <summary>A contract modifier that makes the serializer demand the required members.</summary>
    public static void RequireParameters(JsonTypeInfo info)
    {
        foreach (JsonPropertyInfo property in info.Properties.Where(IsRequired))
        {
            // The serializer demands a setter even for a get-only property that the constructor sets.
            property.IsRequired = true;
            property.Set ??= property.AssociatedParameter is null ? null : static (_, _) => { };
        }
    }

    // A constructor parameter without a default is required, unless it is nullable or the context would omit it on writing.
    public static bool IsRequired(JsonPropertyInfo property)
    {
        bool mayBeOmitted = property.ShouldSerialize is not null
            || property.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingDefault;
        bool hasNoDefault =
            property.AssociatedParameter is { HasDefaultValue: false, IsNullable: false, IsMemberInitializer: false };
        return property.IsRequired || (property.Get is not null && hasNoDefault && !mayBeOmitted);
    }

    // Rejects values that the deserializer accepts but the declared types exclude, such as nulls and undefined enum values.
    public static void Validate(object? value, JsonTypeInfo info, string name) =>
        Validate(value, info, name, info.Options.ReferenceHandler is null ? null : new(ReferenceEqualityComparer.Instance));

    // Preserved references may form a cycle, so each object is then visited once.
    private static void Validate(object? value, JsonTypeInfo info, string name, Lookup<object, bool>? visited)
    {
        if (value is null)
        {
            if (!info.Type.IsValueType)
            {
                throw new JsonException($"{name} must not be null or missing");
            }
        }
        else if (Nullable.GetUnderlyingType(info.Type) is { } underlying)
        {
            Validate(value, info.Options.GetTypeInfo(underlying), name, visited);
        }
        else if (value is Enum number)
        {
            Type type = number.GetType();
            if (!Enum.IsDefined(type, number) && !type.IsDefined(typeof(FlagsAttribute), inherit: false))
            {
                throw new JsonException($"{name} has the value {number}, which {type.Name} does not define");
            }
        }
        else if (info.Kind == JsonTypeInfoKind.Object)
        {
            ValidateMembers(value, RuntimeTypeInfo(value, info, name), visited);
        }
        else if (info.ElementType is { } element && ItemsOf(value, info) is { } items && visited?.Add(value, true) != false)
        {
            JsonTypeInfo itemInfo = info.Options.GetTypeInfo(element);
            string itemName = $"an item of {name}";
            foreach (object? item in items)
            {
                Validate(item, itemInfo, itemName, visited);
            }
        }
    }

    private static IEnumerable? ItemsOf(object value, JsonTypeInfo info) =>
        info.Kind == JsonTypeInfoKind.Dictionary ? (value as IDictionary)?.Values : value as IEnumerable;

    private static void ValidateMembers(object value, JsonTypeInfo info, Lookup<object, bool>? visited)
    {
        if (visited?.Add(value, true) == false)
        {
            return;
        }

        foreach (JsonPropertyInfo property in info.Properties)
        {
            bool isAlwaysValid = property.PropertyType.IsPrimitive || property.PropertyType == typeof(decimal);
            if (isAlwaysValid || property.Get is null || property is { Set: null, AssociatedParameter: null })
            {
                continue;
            }

            object? member = property.Get(value);
            if (member is null && !property.IsGetNullable)
            {
                throw new JsonException($"{property.Name} must not be null or missing");
            }

            if (member is not (null or string) && property.CustomConverter is null)
            {
                Validate(member, info.Options.GetTypeInfo(property.PropertyType), property.Name, visited);
            }
        }
    }

    private static JsonTypeInfo RuntimeTypeInfo(object value, JsonTypeInfo info, string name)
    {
        if (info.PolymorphismOptions is not { } kinds)
        {
            return info;
        }

        Type type = value.GetType();
        return kinds.DerivedTypes.Any(kind => kind.DerivedType == type)
            ? info.Options.GetTypeInfo(type)
            : throw new JsonException($"{name} must name one of its derived types in {kinds.TypeDiscriminatorPropertyName}");
    }
}
