using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Works around the generated fast path, which writes a null <c>byte[]</c> as "" (dotnet/runtime#129833). The serializer does not
/// use that path for a type whose contract is modified, nor for the types that contain it.
/// </summary>
internal static class NullBytes
{
    /// <summary>Returns a warning for each <c>byte[]?</c> whose null the context itself may write as "".</summary>
    public static IEnumerable<string> Describe(TypeShape root)
    {
        // A base type and a context with references have no fast path. A derived type takes it only as the declared type.
        IEnumerable<TypeShape?> declared = root.Reachable(static member => member.IsLoaded)
            .SelectMany(static type => type.LoadedMembers.Where(static member => !member.HasConverter)
                .Select(type.ShapeOf).Append(type.Element));
        return from type in declared.Prepend(root).OfType<TypeShape>().Distinct()
               where type.Info is { PolymorphismOptions: null, Options.ReferenceHandler: null }
               from member in type.Members
               where IsNullableBytes(member) && member.IgnoreCondition == JsonIgnoreCondition.Never
               select $"{type.Name}.{member.Name} may arrive as an empty array if it is null: add "
                   + "[JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]. That changes replicated bytes, so follow "
                   + "\"Keep a null byte array\" in docs/guides/UPGRADING.md";
    }

    /// <summary>Returns options that write the null of a <c>byte[]?</c> as null, and all else as the context does.</summary>
    /// <param name="root">The type to write.</param>
    /// <param name="context">Its context.</param>
    /// <param name="keepsNullItems">Whether null items of collections are kept, too.</param>
    public static JsonSerializerOptions CreateOptions(TypeShape root, JsonSerializerContext context, bool keepsNullItems)
    {
        // With these two options, the fast path also selects other members than the contract does.
        if (context.Options.IgnoreReadOnlyProperties || context.Options.IgnoreReadOnlyFields || !ContainsNulls(root))
        {
            return context.Options;
        }

        List<TypeShape> types = WrittenWith(root);
        JsonSerializerOptions options = new(context.Options) { TypeInfoResolver = context.WithAddedModifier(Modify) };
        options.MakeReadOnly();
        return options;

        bool ContainsNulls(TypeShape shape) => WrittenWith(shape).Exists(inner =>
            inner.Members.Any(IsNullableBytes) || (keepsNullItems && inner.Info.ElementType == typeof(byte[])));

        void Modify(JsonTypeInfo info)
        {
            if (types.Find(type => type.Info.Type == info.Type) is not { } shape || !ContainsNulls(shape))
            {
                return;
            }

            // Any modification turns off the fast path.
            info.OnSerializing += static _ => { };

            // An object with a discriminator has never been on the fast path.
            if (!types.Exists(type => type.DerivedTypes.Contains(shape)))
            {
                KeepOtherBytesAsBefore(info, shape);
            }
        }
    }

    private static List<TypeShape> WrittenWith(TypeShape shape) => shape.Reachable(static member => member.Json is not null);

    // If a member that is not declared nullable has always arrived as an empty array, its program may rely on that.
    private static void KeepOtherBytesAsBefore(JsonTypeInfo info, TypeShape shape)
    {
        foreach (JsonPropertyInfo property in info.Properties)
        {
            if (property is { CustomConverter: null, Get: { } get } && property.PropertyType == typeof(byte[])
                && shape.MemberOf(property) is { IgnoreCondition: JsonIgnoreCondition.Never } member && !IsNullableBytes(member))
            {
                // No API tells whether a type is on the fast path, so the first null is tried out. A race only repeats that.
                StrongBox<byte[]?>? forNull = null;
                property.Get = owner => get(owner) ?? (forNull ??= new(NullAsWritten(owner, member, shape))).Value;
            }
        }
    }

    private static byte[]? NullAsWritten(object owner, MemberShape member, TypeShape shape) =>
        JsonSerializer.SerializeToElement(owner, shape.Info).TryGetProperty(member.JsonName, out JsonElement written)
            && written.ValueKind == JsonValueKind.String ? [] : null;

    // The serializer also counts a member without nullable annotations as nullable, so this asks the declaration.
    private static bool IsNullableBytes(MemberShape member) =>
        member.Type == typeof(byte[]) && member is { IsLoaded: true, HasConverter: false }
        && (member.Json!.IsSetNullable || member.Role != MemberRole.Settable)
        && NullabilityOf(member.Member).ReadState == NullabilityState.Nullable;

    private static NullabilityInfo NullabilityOf(MemberInfo member) => member is FieldInfo stored
        ? new NullabilityInfoContext().Create(stored)
        : new NullabilityInfoContext().Create((PropertyInfo)member);
}
