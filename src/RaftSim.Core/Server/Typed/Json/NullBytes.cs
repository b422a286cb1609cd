using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Writes a null in a <c>byte[]?</c> as null. The generated fast path writes "" (dotnet/runtime#129833), and is not used for a
/// type whose contract has been modified, nor for the types that contain it. Nothing that is logged or checksummed is written so.
/// </summary>
internal sealed class NullBytes(TypeShapes shapes, bool keepsItems)
{
    /// <summary>Warns of the members that are still written as "". An object with a discriminator is not on the fast path.</summary>
    public static IEnumerable<string> Describe(TypeShape root)
    {
        List<TypeShape> types = root.Reachable(static member => member.IsLoaded);
        return from type in types.Except(types.SelectMany(static one => one.DerivedTypes))
               from member in type.Members
               where IsNullableBytes(member) && member.IgnoreCondition == JsonIgnoreCondition.Never
               select $"{type.Name}.{member.Name} may arrive as an empty array if it is null: "
                   + "add [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]";
    }

    public JsonSerializerOptions OptionsFor(JsonSerializerContext context)
    {
        JsonSerializerOptions options = new(context.Options) { TypeInfoResolver = context.WithAddedModifier(Modify) };
        options.MakeReadOnly();
        return options;
    }

    /// <summary>With these two options, the fast path also selects other members than the contract does.</summary>
    public bool MayOccurIn(TypeShape root) =>
        root.Info.Options is { IgnoreReadOnlyProperties: false, IgnoreReadOnlyFields: false }
        && root.Reachable(static member => member.IsLoaded).Exists(HasNullableBytes);

    public void Modify(JsonTypeInfo info)
    {
        if (shapes.Find(info.Type) is not { } shape || !MayOccurIn(shape))
        {
            return;
        }

        if (HasNullableBytes(shape))
        {
            info.OnSerializing += static _ => { };
        }

        KeepEmptyBytes(info, shape);
    }

    // For a type that leaves the fast path: a server would refuse a null in a member that is not nullable.
    private static void KeepEmptyBytes(JsonTypeInfo info, TypeShape shape)
    {
        foreach (JsonPropertyInfo property in info.Properties)
        {
            if (property is { IsGetNullable: false, CustomConverter: null, Get: { } get } && property.PropertyType == typeof(byte[])
                && shape.MemberOf(property)?.IgnoreCondition == JsonIgnoreCondition.Never && !info.Options.RespectNullableAnnotations)
            {
                property.Get = owner => get(owner) ?? Array.Empty<byte>();
            }
        }
    }

    // To the serializer, every member without nullable annotations is nullable, but its program has only ever got an array.
    private static bool IsNullableBytes(MemberShape member) =>
        member.Type == typeof(byte[]) && member is { IsLoaded: true, HasConverter: false }
        && (member.Json!.IsSetNullable || member.Role != MemberRole.Settable)
        && NullabilityOf(member.Member).ReadState == NullabilityState.Nullable;

    private static NullabilityInfo NullabilityOf(MemberInfo member) => member is FieldInfo stored
        ? new NullabilityInfoContext().Create(stored)
        : new NullabilityInfoContext().Create((PropertyInfo)member);

    // A request must not have null items, in any release.
    private bool HasNullableBytes(TypeShape shape) =>
        (keepsItems && shape.Info.ElementType == typeof(byte[])) || shape.Members.Any(IsNullableBytes);
}
