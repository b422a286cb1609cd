using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Finds an object of an undeclared subclass in the loaded members of a command. JSON does not show it, so the check looks at the
/// objects while the serializer writes them.
/// </summary>
/// <remarks>
/// Usually that is a second pass, whose output is discarded. It leaves out lazy sequences, which may be enumerated only once.
/// A command that has objects in one is checked while it is written for sending, unless that could change its bytes.
/// </remarks>
internal sealed class SubclassCheck
{
    private readonly ConditionalWeakTable<TypeShape, StrongBox<Pass>> _passes = [];
    private readonly RaftSerializer _serializer;
    private readonly JsonSerializerOptions _firstPass;
    private readonly JsonSerializerOptions _secondPass;

    public SubclassCheck(RaftSerializer serializer, JsonSerializerContext context)
    {
        _serializer = serializer;
        IJsonTypeInfoResolver checking = context.WithAddedModifier(RequireDeclaredType).WithAddedModifier(NeverPopulate);
        _firstPass = new(context.Options)
        {
            TypeInfoResolver = checking.WithAddedModifier(ExemptUnloadedMembers),
            WriteIndented = false,
        };
        _secondPass = new(_firstPass) { TypeInfoResolver = checking.WithAddedModifier(OmitUncheckedMembers) };
        _firstPass.MakeReadOnly();
        _secondPass.MakeReadOnly();
    }

    private enum Pass
    {
        None,
        First,
        Second,
    }

    /// <summary>Returns the bytes of the default mode, or throws <see cref="UndeclaredTypeException"/>.</summary>
    /// <typeparam name="T">The declared type of the command.</typeparam>
    public byte[] ToBytes<T>(T command, TypeShape shape)
    {
        Pass pass = _passes.GetOrAdd(shape, static root => new(PassFor(root))).Value;
        byte[] bytes = pass == Pass.First ? Write(command, _firstPass) : _serializer.ToBytes(command);
        if (pass == Pass.Second)
        {
            Write(command, _secondPass);
        }

        return bytes;
    }

    private static byte[] Write<T>(T command, JsonSerializerOptions options) =>
        JsonSerializer.SerializeToUtf8Bytes(command, (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T)));

    private static Pass PassFor(TypeShape root)
    {
        bool hasLazyObjects = LoadedTypesIn(root).Exists(static shape => MayBeLazy(shape) && MayHoldSubclass(shape));
        if (hasLazyObjects && HasSameBytesInFirstPass(root))
        {
            return Pass.First;
        }

        return IsInSecondPass(root) ? Pass.Second : Pass.None;
    }

    private static List<TypeShape> LoadedTypesIn(TypeShape shape) => shape.Reachable(static member => member.IsLoaded);

    private static bool IsInSecondPass(TypeShape shape) =>
        MayHoldSubclass(shape) && !shape.Reachable(static _ => false).Exists(MayBeLazy);

    private static bool MayHoldSubclass(TypeShape shape) =>
        LoadedTypesIn(shape).Exists(static one => one.Info is { Kind: JsonTypeInfoKind.Object, Type.IsSealed: false });

    // Only the collection classes of .NET are known to store their items.
    private static bool MayBeLazy(TypeShape shape) =>
        shape.Element is not null && !shape.Info.Type.IsArray
        && (shape.Info.Type.IsInterface || !TypeFacts.IsFramework(shape.Info.Type));

    // A modified contract does without the generated fast path, which treats a null byte[] and read-only members differently.
    // What an object or a converter writes is unknown, and Unchecked would lose track of references.
    private static bool HasSameBytesInFirstPass(TypeShape root) =>
        root.Info.Options is { IgnoreReadOnlyProperties: false, IgnoreReadOnlyFields: false, ReferenceHandler: null }
        && root.Reachable(static _ => true).TrueForAll(static shape =>
            shape.Info.Type != typeof(byte[]) && !shape.IsReadAsJsonElement && !shape.HasCustomConverter
            && shape.Info.Properties.All(one => one.Get is null || shape.MemberOf(one) is { HasConverter: false }));

    private static void RequireDeclaredType(JsonTypeInfo info)
    {
        if (info.Kind == JsonTypeInfoKind.Object && !info.Type.IsSealed)
        {
            info.OnSerializing += value =>
            {
                if (value.GetType() != info.Type)
                {
                    throw new UndeclaredTypeException(
                        $" is a {TypeFacts.NameOf(value.GetType())}, but loads as {TypeFacts.NameOf(info.Type)}");
                }
            };
        }
    }

    // The serializer rejects Populate for a member that has a converter or no getter, even if it only writes.
    private static void NeverPopulate(JsonTypeInfo info)
    {
        foreach (JsonPropertyInfo property in info.Properties)
        {
            property.ObjectCreationHandling = JsonObjectCreationHandling.Replace;
        }
    }

    // The server creates the objects in such a member itself, so their types do not count.
    private void ExemptUnloadedMembers(JsonTypeInfo info)
    {
        TypeShape? owner = _serializer.ShapeOf(info.Type);
        foreach (JsonPropertyInfo property in info.Properties)
        {
            if (owner?.MemberOf(property) is { IsLoaded: false } member && owner.ShapeOf(member) is { } shape
                && MayHoldSubclass(shape))
            {
                property.CustomConverter = new Unchecked(shape.Info);
            }
        }
    }

    private void OmitUncheckedMembers(JsonTypeInfo info)
    {
        TypeShape? owner = _serializer.ShapeOf(info.Type);
        foreach (JsonPropertyInfo property in info.Properties)
        {
            bool isChecked = owner?.MemberOf(property) is { IsLoaded: true, HasConverter: false } member
                && owner.ShapeOf(member) is { } shape && IsInSecondPass(shape);
            if (!isChecked)
            {
                property.Get = null;
            }
        }
    }

    /// <summary>Describes an object of an undeclared subclass. The serializer adds the path to a JsonException.</summary>
    internal sealed class UndeclaredTypeException(string message) : JsonException(message);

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
