using System.Reflection;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>Refuses a command or a query that would arrive as another value. No error shows a value: it may be secret.</summary>
internal sealed class RequestCheck
{
    private readonly ValueWalk _texts = new(HalfSurrogates.MayOccurIn, entersLazy: false);

    private readonly ValueWalk _times = new(IsTime, entersLazy: true);

    private readonly RaftSerializer _serializer;
    private readonly JsonSerializerOptions _writing;

    public RequestCheck(RaftSerializer serializer, JsonSerializerContext context)
    {
        _serializer = serializer;

        // An encoder turns off the generated fast path, which loses a null byte[] if it was compiled for .NET 10.
        _writing = new(context.Options)
        {
            TypeInfoResolver = context.WithAddedModifier(RequireDeclaredTypes).WithAddedModifier(RequireDeclaredNulls),
            Encoder = context.Options.Encoder ?? JavaScriptEncoder.Default,
            WriteIndented = false,
        };
        _writing.MakeReadOnly();
    }

    /// <summary>Runs on the server that admits a request, whichever client has sent it, but never on a logged command.</summary>
    public void RefuseLocalTimes(object? request, TypeShape shape)
    {
        const string Problem = " is a local time, which each server would convert to its own time zone: call "
            + "ToUniversalTime, also after DateTime.Parse. In JSON, end it with \"Z\", not with an offset such as \"+00:00\"";
        if (_times.Find(request, shape, static (one, _, _) => IsLocal(one) ? Problem : null) is { } problem)
        {
            throw new AmbiguousValueException(shape.Name + problem);
        }
    }

    /// <summary>Whether a member is a <c>byte[]</c> whose null would be sent, in code without nullable annotations.</summary>
    public static bool IsUnannotatedBytes(MemberShape member) => member.Type == typeof(byte[])
        && member is { IsLoaded: true, HasConverter: false, IgnoreCondition: JsonIgnoreCondition.Never }
        && NullabilityOf(member.Member).ReadState == NullabilityState.Unknown;

    /// <summary>Runs in the client. It enumerates a lazy sequence only once.</summary>
    /// <typeparam name="T">The declared type of the request.</typeparam>
    public byte[] ToBytes<T>(T request, TypeShape shape)
    {
        _serializer.RequireWhole(typeof(T));
        if (shape.IsReadAsJsonElement)
        {
            return _serializer.ToBytesKeepingNulls(request);
        }

        string? problem;
        try
        {
            byte[] bytes = JsonSerializer.SerializeToUtf8Bytes(request, _writing.GetTypeInfo<T>());
            problem = _texts.Find(request, shape, static (one, _, _) => ProblemOf(one)) ?? FindDifference<T>(bytes, shape);
            if (problem is null)
            {
                return bytes;
            }
        }
        catch (ChangedValueException e)
        {
            problem = e.Path?.TrimStart('$') + e.Message;
        }

        throw new ArgumentException($"the state machine would get another value: {shape.Name}{problem}", nameof(request));
    }

#pragma warning disable RS0030 // These examine the user's values, and read no clock.
    private static bool IsTime(TypeShape shape) => shape.Info.Type == typeof(DateTime);

    private static bool IsLocal(object time) => IsLocal((DateTime)time);

    private static bool IsLocal(DateTime time) => time.Kind == DateTimeKind.Local;
#pragma warning restore RS0030

    private static NullabilityInfo NullabilityOf(MemberInfo member) => member is FieldInfo stored
        ? new NullabilityInfoContext().Create(stored)
        : new NullabilityInfoContext().Create((PropertyInfo)member);

    private static bool MayBeSubclass(JsonTypeInfo info) => info is { Kind: JsonTypeInfoKind.Object, Type.IsSealed: false };

    private static string? ProblemOf(object value) => value is Uri { IsAbsoluteUri: true, OriginalString: ['/', ..] }
        ? " would arrive as a relative Uri: begin it with file://"
        : HalfSurrogates.ProblemOf(value);

    // The bytes stand for the request, whose sequences must not be enumerated again.
    private string? FindDifference<T>(byte[] bytes, TypeShape shape)
    {
        try
        {
            byte[] copy = _serializer.ToBytesKeepingNulls(_serializer.ReadRequest<T>(bytes));
            return copy.AsSpan().SequenceEqual(bytes) || JsonComparison.OfCommands.Compare(bytes, copy, shape) is not { } path
                ? null
                : $"{path}: give the member a setter or a [JsonConstructor] parameter that keeps the sent value";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The server refuses a request that it cannot read, with its own error.
            return null;
        }
    }

    // Until 0.12.0 such a null arrived as an empty array, so Apply may not expect it, and its exception would stop every server.
    private void RequireDeclaredNulls(JsonTypeInfo info)
    {
        foreach (JsonPropertyInfo property in info.Properties.Where(static one => one.PropertyType == typeof(byte[])))
        {
            if (property.Get is { } get && _serializer.ShapeOf(info.Type)?.MemberOf(property) is { } member
                && IsUnannotatedBytes(member))
            {
                property.Get = owner => get(owner) ?? throw new ChangedValueException(
                    " is null: send an empty array, or declare it as byte[]? under #nullable enable and handle null");
            }
        }
    }

    private void RequireDeclaredTypes(JsonTypeInfo info)
    {
        if (MayBeSubclass(info))
        {
            info.OnSerializing += value =>
            {
                if (value.GetType() != info.Type)
                {
                    throw new ChangedValueException(StateTraits.DescribeSubclass(value, info.Type));
                }
            };
        }

        // The server creates the objects in a computed member itself, so their types do not count.
        TypeShape? owner = info.Options.ReferenceHandler is null ? _serializer.ShapeOf(info.Type) : null;
        foreach (JsonPropertyInfo property in info.Properties)
        {
            property.ObjectCreationHandling = JsonObjectCreationHandling.Replace;
            if (owner is not null && owner.MemberOf(property) is not { IsLoaded: true } && property.CustomConverter is null
                && _serializer.ShapeOf(property.PropertyType) is { } shape
                && shape.Reachable(static _ => true).Exists(static one => MayBeSubclass(one.Info)))
            {
                property.CustomConverter = new Unchecked(shape.Info);
            }
        }
    }

    // The serializer adds the path to a JsonException.
    private sealed class ChangedValueException(string message) : JsonException(message);

    // Writes a member with the user's own contract.
    private sealed class Unchecked(JsonTypeInfo info) : JsonConverter<object>
    {
        public override bool CanConvert(Type typeToConvert) => true;

        public override object Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException("these options only write");

        public override void Write(Utf8JsonWriter writer, object value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, info);
    }
}
