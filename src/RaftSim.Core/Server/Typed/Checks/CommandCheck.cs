using System.Collections;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>Checks in strict mode that a command reads back as it was given, before a client sends it.</summary>
internal sealed class CommandCheck
{
    // For each open object with members that are not loaded, whether one of those is being written.
    [ThreadStatic]
    private static Stack<bool>? _isInUnloaded;

    private readonly ConditionalWeakTable<TypeShape, Tuple<bool, bool>> _kinds = [];
    private readonly RaftSerializer _serializer;

    // These reject an object of an undeclared type.
    private readonly JsonSerializerOptions _sending;

    // These also omit computed members, which may read a clock.
    private readonly JsonSerializerOptions _comparing;

    public CommandCheck(RaftSerializer serializer, JsonSerializerContext context)
    {
        _serializer = serializer;
        IJsonTypeInfoResolver resolver = context.WithAddedModifier(RequireDeclaredType);
        _sending = new(context.Options) { TypeInfoResolver = resolver, WriteIndented = false };
        _comparing = new(_sending) { TypeInfoResolver = resolver.WithAddedModifier(OmitComputedMembers) };
        _sending.MakeReadOnly();
        _comparing.MakeReadOnly();
    }

    // An abstract object without a setter is never read, so its owner creates it, as it does a computed one.
    public static bool IsComputed(TypeShape owner, MemberShape member) => member is { Role: MemberRole.GetOnly, Type.IsAbstract: true }
        ? owner.ShapeOf(member)?.Info.Kind == JsonTypeInfoKind.Object
        : member.Role == MemberRole.Computed;

    /// <summary>Returns the bytes to send. Throws <see cref="ArgumentException"/> if they would be read as another command.</summary>
    /// <typeparam name="T">The declared type of the command.</typeparam>
    public byte[] ToBytes<T>(T command)
    {
        if (_serializer.ShapeOf(typeof(T)) is not { IsReadAsJsonElement: false } shape)
        {
            return _serializer.ToBytes(command);
        }

        string? difference;
        try
        {
            // A sequence may be enumerated only once, so its types are checked while it is written. But only the generated code
            // writes a null byte[] as in the default mode.
            (bool isLazy, bool hasBytes) = _kinds.GetOrAdd(shape, static root => new(MayBeLazy(root), HasBytes(root)));
            byte[] bytes = isLazy && !hasBytes ? Write(command, _sending) : _serializer.ToBytes(command);
            if ((difference = FindDifference(command, bytes, isLazy, shape)) is null)
            {
                return bytes;
            }
        }
        catch (UndeclaredTypeException e)
        {
            difference = e.Path?.TrimStart('$') + e.Message;
        }

        throw new ArgumentException(
            $"the state machine is strict, and would get another command: {TypeFacts.NameOf(typeof(T))}{difference}", nameof(command));
    }

    private static bool MayBeLazy(TypeShape root) => root.Reachable(static member => member.Role != MemberRole.Computed)
        .Exists(static shape => shape.Info.Type == typeof(IEnumerable) || TypeFacts.Is(shape.Info.Type, typeof(IEnumerable<>)));

    private static bool HasBytes(TypeShape root) =>
        root.Reachable(static member => member.IsLoaded).Exists(static shape => shape.Info.Type == typeof(byte[]));

    private static byte[] Write<T>(T value, JsonSerializerOptions options)
    {
        Stack<bool>? outer = _isInUnloaded;
        _isInUnloaded = new();
        try
        {
            return JsonSerializer.SerializeToUtf8Bytes(value, (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T)));
        }
        finally
        {
            _isInUnloaded = outer;
        }
    }

    private string? FindDifference<T>(T command, byte[] bytes, bool isLazy, TypeShape shape)
    {
        try
        {
            byte[] given = isLazy ? bytes : Write(command, _comparing);
            byte[] copy = Write(_serializer.ReadRequest<T>(bytes), _comparing);
            bool isEqual = copy.AsSpan().SequenceEqual(given) || copy.AsSpan().SequenceEqual(bytes);
            return isEqual || JsonComparison.OfCommands.Compare(given, copy, shape) is not { } difference
                ? null
                : $"{difference}: give it a setter or a parameter in the [JsonConstructor], which must not change it again";
        }
        catch (Exception e) when (e is not (OutOfMemoryException or UndeclaredTypeException))
        {
            // The leader refuses a command that it cannot read, with its own error.
            return null;
        }
    }

    private void RequireDeclaredType(JsonTypeInfo info)
    {
        if (info.Kind != JsonTypeInfoKind.Object || _serializer.ShapeOf(info.Type) is not { } owner)
        {
            return;
        }

        if (!info.Type.IsSealed)
        {
            info.OnSerializing += value =>
            {
                if (value.GetType() != info.Type && !_isInUnloaded!.Contains(true))
                {
                    throw new UndeclaredTypeException(
                        $" is a {TypeFacts.NameOf(value.GetType())}, but loads as {TypeFacts.NameOf(info.Type)}: "
                        + "add [JsonDerivedType] with a discriminator for it");
                }
            };
        }

        TrackUnloadedMembers(info, owner);
    }

    // The server creates what is in such a member, so its types do not count.
    private static void TrackUnloadedMembers(JsonTypeInfo info, TypeShape owner)
    {
        JsonPropertyInfo[] written = [.. info.Properties.Where(static property => property.Get is not null)];
        if (!written.Any(property => IsUnloaded(property) && !property.PropertyType.IsPrimitive
            && property.PropertyType != typeof(string) && property.PropertyType != typeof(decimal)))
        {
            return;
        }

        info.OnSerializing += static _ => _isInUnloaded!.Push(false);
        info.OnSerialized += static _ => _isInUnloaded!.Pop();
        foreach (JsonPropertyInfo property in written)
        {
            (Func<object, object?> get, bool isUnloaded) = (property.Get!, IsUnloaded(property));
            property.Get = value =>
            {
                _isInUnloaded!.Pop();
                _isInUnloaded.Push(isUnloaded);
                return get(value);
            };
        }

        bool IsUnloaded(JsonPropertyInfo property) => !(owner.MemberOf(property)?.IsLoaded ?? property.IsExtensionData);
    }

    private void OmitComputedMembers(JsonTypeInfo info)
    {
        TypeShape? owner = _serializer.ShapeOf(info.Type);
        foreach (JsonPropertyInfo property in info.Properties.Where(property => owner is not null
            && (owner.MemberOf(property) is { } member ? IsComputed(owner, member) : !property.IsExtensionData)))
        {
            property.Get = null;
        }
    }

    // The serializer adds the path to a JsonException.
    private sealed class UndeclaredTypeException(string message) : JsonException(message);
}
