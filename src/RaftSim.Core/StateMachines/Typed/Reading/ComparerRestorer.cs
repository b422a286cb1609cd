using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>Gives deserialized dictionaries and sets the comparers that the same members of an initial value have.</summary>
internal sealed class ComparerRestorer(TypeShapes shapes)
{
    // Ends cycles, and getters that return a new object each time.
    private const int DepthMax = 6;

    /// <summary>A contract modifier that restores the comparers of a type's initializers.</summary>
    public void AddCallback(JsonTypeInfo info)
    {
        TypeShape? shape = info.Properties.Count > 0 ? shapes.Find(info.Type) : null;
        if (shape is not null && NestedMembers(shape).Any() && For(shape.Prototype, info.Type) is { } restore)
        {
            // The user's callback runs second, so that it finds the comparers restored.
            void RestoreComparers(object value) => restore(value);
            info.OnDeserialized = RestoreComparers + info.OnDeserialized;
        }
    }

    /// <summary>Returns a function that returns a value with the comparers; <see langword="null"/> if there are none.</summary>
    public Func<object, object>? For(object? initial, Type type, int depth = 0)
    {
        if (initial is null || depth > DepthMax || shapes.Find(type) is not { } shape)
        {
            return null;
        }

        if (shape.Element is not null && CollectionComparers.CustomOf(initial) is { } comparer)
        {
            return collection => CollectionComparers.With(collection, comparer);
        }

        Action<object>? restoreMembers = null;
        foreach (MemberShape member in NestedMembers(shape))
        {
            if (For(member.GetInitialValue(initial), member.Type, depth + 1) is { } restore)
            {
                restoreMembers += owner => RestoreMember(member, owner, restore);
            }
        }

        if (restoreMembers is null)
        {
            return null;
        }

        return owner =>
        {
            restoreMembers(owner);
            return owner;
        };
    }

    private static void RestoreMember(MemberShape member, object owner, Func<object, object> restore)
    {
        if (member.GetValue(owner) is not { } value)
        {
            return;
        }

        object restored = restore(value);
        if (member.HasSetter && (member.Type.IsValueType || !ReferenceEquals(restored, value)))
        {
            member.SetValue(owner, restored);
        }
    }

    // A getter without storage or a setter is not called, because it may cache what it computes from an incomplete object.
    private IEnumerable<MemberShape> NestedMembers(TypeShape shape) => shape.Members
        .Where(static member => member.IsLoaded && !member.HasConverter)
        .Where(static member => member.HasStorage || member.HasSetter)
        .Where(member => shapes.Find(member.Type)?.Info.Kind != JsonTypeInfoKind.None);
}
