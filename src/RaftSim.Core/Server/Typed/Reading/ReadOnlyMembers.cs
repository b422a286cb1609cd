using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// A contract modifier that reads the members which System.Text.Json writes but skips on reading. Its own
/// <see cref="JsonObjectCreationHandling.Populate"/> would keep an initializer's items, and rejects constructor parameters.
/// </summary>
internal sealed class ReadOnlyMembers(TypeShapes shapes)
{
    public bool AppliesTo(MemberShape member)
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
        return shapes.Find(member.Type) is { IsOpaque: false } shape
            && shape.Reachable(inner => inner.Role == MemberRole.Settable).All(one => UnreadableTypes.ReasonFor(one) is null);
    }

    public void AddSetters(JsonTypeInfo info)
    {
        foreach (JsonPropertyInfo property in info.Properties)
        {
            if (shapes.Find(info.Type)?.MemberOf(property) is { } member && AppliesTo(member))
            {
                property.ObjectCreationHandling = JsonObjectCreationHandling.Replace;
                property.Set = (owner, value) => Assign(member, owner, value);
            }
        }
    }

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
