using System.Buffers;
using System.Collections;
using System.Text;
using System.Text.Json;
using System.Text.Json.Schema;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Source-generated JSON serialization. Commands and queries are deserialized strictly, so that a state machine gets only what
/// their types declare. Results and states are deserialized with the context's own options, because a later version may add
/// members to them.
/// </summary>
internal sealed class JsonRaftSerializer(JsonSerializerContext context) : RaftSerializer
{
    // Only state machines need these options. If two threads create them, either result will do.
    private JsonSerializerOptions Strict => field ??= new(context.Options)
    {
        TypeInfoResolver = context.WithAddedModifier(RequireParameters),
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        AllowDuplicateProperties = false,
        AllowOutOfOrderMetadataProperties = true,
    };

    /// <inheritdoc/>
    public override void Write<T>(T value, IBufferWriter<byte> bytes)
    {
        JsonSerializerOptions options = context.Options;
        using Utf8JsonWriter writer =
            new(bytes, new JsonWriterOptions { Encoder = options.Encoder, MaxDepth = options.MaxDepth });
        JsonSerializer.Serialize(writer, value, InfoOf<T>());
    }

    /// <inheritdoc/>
    public override T Read<T>(ReadOnlyMemory<byte> bytes) => JsonSerializer.Deserialize(bytes.Span, InfoOf<T>())!;

    internal override T ReadRequest<T>(ReadOnlyMemory<byte> bytes)
    {
        JsonTypeInfo<T> info = (JsonTypeInfo<T>)Strict.GetTypeInfo(typeof(T));
        T request = JsonSerializer.Deserialize(bytes.Span, info)!;
        Validate(request, info, typeof(T).Name);
        return request;
    }

    // A number such as 1e999 is read as infinity, which JSON cannot represent.
    internal override void RequireSerializable<T>(T command) => Write(command, new ArrayBufferWriter<byte>());

    internal override bool Supports(Type type) => context.GetTypeInfo(type) is not null;

    // Preserved references are numbered in the order in which they are written.
    internal override ulong SchemaHashOf<T>() => context.Options.ReferenceHandler is null
        ? Digest.Of(Encoding.UTF8.GetBytes(InfoOf<T>().GetJsonSchemaAsNode().ToJsonString()))
        : 0;

    // A constructor parameter without a default is required, unless it is nullable or the context would omit it on writing.
    private static void RequireParameters(JsonTypeInfo info)
    {
        bool omitsDefaults = info.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingDefault;
        foreach (JsonPropertyInfo property in info.Properties)
        {
            if (property is { Get: not null, AssociatedParameter: { HasDefaultValue: false, IsNullable: false } parameter }
                && !parameter.IsMemberInitializer && !omitsDefaults && property.ShouldSerialize is null)
            {
                property.IsRequired = true;
            }
        }
    }

    // Rejects values that the deserializer accepts but the declared types exclude, such as nulls and undefined enum values.
    private static void Validate(object? value, JsonTypeInfo info, string name)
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
            Validate(value, info.Options.GetTypeInfo(underlying), name);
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
            ValidateMembers(value, RuntimeTypeInfo(value, info, name));
        }
        else if (info.ElementType is { } element
            && (info.Kind == JsonTypeInfoKind.Dictionary ? (value as IDictionary)?.Values : value) is IEnumerable items)
        {
            JsonTypeInfo itemInfo = info.Options.GetTypeInfo(element);
            string itemName = $"an item of {name}";
            foreach (object? item in items)
            {
                Validate(item, itemInfo, itemName);
            }
        }
    }

    private static void ValidateMembers(object value, JsonTypeInfo info)
    {
        foreach (JsonPropertyInfo property in info.Properties)
        {
            if (property.Get is null || property is { Set: null, AssociatedParameter: null })
            {
                continue;
            }

            object? member = property.Get(value);
            if (member is null && !property.IsGetNullable)
            {
                throw new JsonException($"{property.Name} must not be null or missing");
            }

            if (member is not null && property.CustomConverter is null)
            {
                Validate(member, info.Options.GetTypeInfo(property.PropertyType), property.Name);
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

    private JsonTypeInfo<T> InfoOf<T>() => context.GetTypeInfo(typeof(T)) as JsonTypeInfo<T>
        ?? throw new NotSupportedException($"{context.GetType().Name} needs a JsonSerializable attribute for {typeof(T)}");
}
