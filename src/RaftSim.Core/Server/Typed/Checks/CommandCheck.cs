using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>Checks in strict mode that a command reads back as it was given, before a client sends it.</summary>
internal sealed class CommandCheck
{
    private readonly RaftSerializer _serializer;

    // These omit computed members, which may read a clock, and reject an object of an undeclared type.
    private readonly JsonSerializerOptions _options;

    public CommandCheck(RaftSerializer serializer, JsonSerializerContext context)
    {
        _serializer = serializer;
        _options = new(context.Options)
        {
            TypeInfoResolver = context.WithAddedModifier(OmitComputedMembers).WithAddedModifier(RequireDeclaredType),
            WriteIndented = false,
        };
        _options.MakeReadOnly();
    }

    /// <summary>Returns the path of the first difference, and its reason; <see langword="null"/> if there is none.</summary>
    /// <typeparam name="T">The declared type of the command.</typeparam>
    /// <param name="command">The command.</param>
    /// <param name="bytes">The command as it will be sent.</param>
    public string? FindDifference<T>(T command, byte[] bytes)
    {
        if (_serializer.ShapeOf(typeof(T)) is not { IsReadAsJsonElement: false } shape)
        {
            return null;
        }

        try
        {
            byte[] given = Write(command);
            byte[] copy = Write(_serializer.ReadRequest<T>(bytes));

            // A lazy sequence may have had other items when it was written for sending.
            bool isEqual = copy.AsSpan().SequenceEqual(given) || copy.AsSpan().SequenceEqual(bytes);
            return isEqual ? null : JsonComparison.OfCommands.Compare(given, copy, shape);
        }
        catch (UndeclaredTypeException e)
        {
            return e.Path?.TrimStart('$') + e.Message;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The leader refuses a command that it cannot read, with its own error.
            return null;
        }
    }

    private static void RequireDeclaredType(JsonTypeInfo info)
    {
        if (info.Kind == JsonTypeInfoKind.Object && !info.Type.IsSealed)
        {
            info.OnSerializing += value =>
            {
                if (value.GetType() != info.Type)
                {
                    throw new UndeclaredTypeException(
                        $" is a {TypeFacts.NameOf(value.GetType())}, but loads as {TypeFacts.NameOf(info.Type)}: "
                        + "add [JsonDerivedType] with a discriminator for it");
                }
            };
        }
    }

    private void OmitComputedMembers(JsonTypeInfo info)
    {
        TypeShape? owner = _serializer.ShapeOf(info.Type);
        foreach (JsonPropertyInfo property in info.Properties.Where(property => owner is not null && IsComputed(owner, property)))
        {
            property.Get = null;
        }
    }

    // An abstract object without a setter is never read, so its owner creates it, as it does a computed one.
    private static bool IsComputed(TypeShape owner, JsonPropertyInfo property) => owner.MemberOf(property) switch
    {
        null => !property.IsExtensionData,
        { Role: MemberRole.GetOnly, Type.IsAbstract: true } member => owner.ShapeOf(member)?.Info.Kind == JsonTypeInfoKind.Object,
        { } member => member.Role == MemberRole.Computed,
    };

    private byte[] Write<T>(T value) =>
        JsonSerializer.SerializeToUtf8Bytes(value, (JsonTypeInfo<T>)_options.GetTypeInfo(typeof(T)));

    // The serializer adds the path to a JsonException.
    private sealed class UndeclaredTypeException(string message) : JsonException(message);
}
