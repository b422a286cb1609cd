using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

// Invariant: stored JSON gives the same object on every server and in every release. Logs have commands that lack an init-only
// member, and an overridden Load may recognize an old snapshot by such a member, so it cannot get its initializer's value.

/// <summary>
/// A contract modifier that reads init-only properties as the source generator of .NET 10 does: it sets all of them first, in
/// their order, and to null or 0 if JSON lacks them. That of .NET 11 treats them like any setter (dotnet/runtime#84484).
/// </summary>
internal sealed class InitOnlyMembers(TypeShapes shapes)
{
    /// <summary>Whether a property of the context's own contract is init-only, and no constructor's parameter sets it.</summary>
    public static bool Includes(JsonPropertyInfo property, JsonTypeInfo owner)
    {
        if (property.AssociatedParameter is { } parameter)
        {
            return parameter.IsMemberInitializer;
        }

        JsonObjectCreationHandling? handling = property.ObjectCreationHandling ?? owner.PreferredPropertyObjectCreationHandling;
        return property is { Set: not null, IsExtensionData: false, AttributeProvider: PropertyInfo { SetMethod: { } setter } }
            && setter.ReturnParameter.GetRequiredCustomModifiers().Length > 0 && handling != JsonObjectCreationHandling.Populate;
    }

    public void AddCallbacks(JsonTypeInfo info)
    {
        Initializer[] initializers = [.. info.Properties
            .Where(property => property.AssociatedParameter is null && IsInitOnly(property, info.Type))
            .Select(static property => new Initializer(property, property.Set!, TypeFacts.DefaultOf(property.PropertyType)))];
        if (initializers.Length == 0)
        {
            return;
        }

        // The context's preference does not apply to a type that is built from arguments.
        info.PreferredPropertyObjectCreationHandling ??= JsonObjectCreationHandling.Replace;
        if (info.OnDeserializing is null && !info.Properties.Any(RunsUserCode))
        {
            info.OnDeserializing = owner => Initialize(owner, initializers, read: null);
        }
        else
        {
            PostponeSetters(info, initializers);
        }
    }

    private static bool RunsUserCode(JsonPropertyInfo property) =>
        property is { Set: not null, AttributeProvider: MemberInfo declaration }
        && !new MemberShape(declaration, property, MemberRole.Settable).HasPlainAccessors;

    private static void Initialize(object owner, Initializer[] initializers, List<Assignment>? read)
    {
        foreach (Initializer initializer in initializers)
        {
            initializer.Set(owner, read is null ? initializer.IfMissing : initializer.ValueIn(read));
        }
    }

    // The user's code can tell how often a setter is called, and in which order.
    private static void PostponeSetters(JsonTypeInfo info, Initializer[] initializers)
    {
        ConditionalWeakTable<object, List<Assignment>> pending = [];
        foreach (JsonPropertyInfo property in info.Properties)
        {
            if (property is { Set: { } set, IsExtensionData: false })
            {
                Action<object, object?>? later = Array.Exists(initializers, one => one.Property == property) ? null : set;
                property.Set = (owner, value) => pending.GetOrAdd(owner, static _ => []).Add(new(property, value, later));
            }
        }

        Action<object>? onDeserializing = info.OnDeserializing;
        info.OnDeserializing = null;
        info.OnDeserialized = CallSetters + info.OnDeserialized;

        void CallSetters(object owner)
        {
            pending.Remove(owner, out List<Assignment>? read);
            Initialize(owner, initializers, read);
            onDeserializing?.Invoke(owner);
            read?.ForEach(one => one.SetLater?.Invoke(owner, one.Value));
        }
    }

    private bool IsInitOnly(JsonPropertyInfo property, Type owner) => shapes.Find(owner) is { } shape
        && shape.InitOnlyProperties.Any(one => string.Equals(one.Name, property.Name, StringComparison.Ordinal));

    private sealed record Assignment(JsonPropertyInfo Property, object? Value, Action<object, object?>? SetLater);

    private sealed record Initializer(JsonPropertyInfo Property, Action<object, object?> Set, object? IfMissing)
    {
        public object? ValueIn(List<Assignment> read) =>
            read.FindLast(one => one.Property == Property) is { } assignment ? assignment.Value : IfMissing;
    }
}
