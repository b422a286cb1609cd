using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// A contract modifier that reads the members which System.Text.Json writes but skips on reading. Its own
/// <see cref="JsonObjectCreationHandling.Populate"/> would keep an initializer's items, and rejects constructor parameters.
/// </summary>
internal sealed class ReadOnlyMembers(TypeShapes shapes)
{
    public static bool AppliesTo(MemberShape member, TypeShape owner)
    {
        if (member.Role is not (MemberRole.NonPublicSetter or MemberRole.Populated))
        {
            return false;
        }

        if (member.HasConverter)
        {
            return true;
        }

        // A member that cannot be read stays skipped, because it may be a constant.
        return owner.ShapeOf(member) is { } shape && FindUnreadableType(shape) is null;
    }

    /// <summary>Whether populating the initial value of a get-only member gives it any value that it was written with.</summary>
    public static bool CanAssignAnyValue(MemberShape member, TypeShape owner, object? initial)
    {
        TypeShape? shape = owner.ShapeOf(member);
        if (IsDeclaredNullable(member) || member.Type.IsValueType || member.Type.IsArray
            || shape is null or { Info.Kind: JsonTypeInfoKind.None } || shape.DerivedTypes.Any())
        {
            return false;
        }

        if (initial is null || shape.Element is not null)
        {
            return initial is null || (initial is not Array && CollectionItems.IsMutable(initial));
        }

        return shape.LoadedMembers.Where(static inner => inner is { Role: MemberRole.Settable, HasSetter: false })
            .All(inner => CanAssignAnyValue(inner, shape, inner.GetInitialValue(initial)));
    }

    /// <summary>Returns the first type within a type that cannot be read; <see langword="null"/> if there is none.</summary>
    private static TypeShape? FindUnreadableType(TypeShape shape) => shape.IsOpaque
        ? shape
        : shape.Reachable(inner => inner.Role == MemberRole.Settable).Find(one => UnreadableTypes.ReasonFor(one) is not null);

    public void AddSetters(JsonTypeInfo info)
    {
        foreach (JsonPropertyInfo property in info.Properties)
        {
            if (shapes.Find(info.Type) is { } shape && shape.MemberOf(property) is { } member && AppliesTo(member, shape))
            {
                property.ObjectCreationHandling = JsonObjectCreationHandling.Replace;
                property.Set = (owner, value) => Assign(member, owner, value);
            }
        }
    }

    // To the serializer, every member without nullable annotations is nullable.
    private static bool IsDeclaredNullable(MemberShape member) => member.Member is PropertyInfo property
        && new NullabilityInfoContext().Create(property).ReadState == NullabilityState.Nullable;

    private void Assign(MemberShape member, object owner, object? value)
    {
        if (member.HasSetter)
        {
            member.SetValue(owner, value);
            return;
        }

        object? target = member.GetInitialValue(owner);
        if (target is null || value is null || ReferenceEquals(target, value))
        {
            return;
        }

        if (shapes.Find(value.GetType()) is { Info.Kind: JsonTypeInfoKind.Object } shape)
        {
            CopyMembers(shape, target, value);
        }
        else if (CollectionItems.IsMutable(target) && (member.HasStorage || CollectionItems.IsEmpty(target)))
        {
            // A getter without storage that already has items is a view of another member.
            CollectionItems.Replace(target, value);
        }
    }

    private void CopyMembers(TypeShape shape, object target, object source)
    {
        if (!shape.Info.Type.IsInstanceOfType(target))
        {
            return;
        }

        foreach (MemberShape member in shape.Members.Where(member => member.IsLoaded))
        {
            Assign(member, target, member.GetValue(source));
        }

        shape.Info.OnDeserialized?.Invoke(target);
    }
}
