#pragma warning disable RS0030 // Only names the user's collection types.
using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using Kept = System.Diagnostics.CodeAnalysis.DynamicallyAccessedMemberTypes;

namespace RaftSim.Server;

/// <summary>Gets and replaces the comparer of a dictionary or set, which JSON does not contain.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "DynamicDependency keeps the members.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "DynamicDependency keeps the members.")]
internal static class CollectionComparers
{
    private const Kept Mutable = Kept.PublicProperties | Kept.PublicConstructors;

    private static readonly ConditionalWeakTable<Type, PropertyInfo?> _properties = [];

    /// <summary>Returns the comparer; <see langword="null"/> if the collection has none.</summary>
    public static object? Of(object collection) => PropertyOf(collection)?.GetValue(collection);

    /// <summary>Returns the comparer, unless it behaves like the default one.</summary>
    public static object? CustomOf(object collection)
    {
        object? comparer = Of(collection);
        if (comparer is null)
        {
            return null;
        }

        if (ReferenceEquals(comparer, StringComparer.Ordinal))
        {
            // The default order of strings is ordinal only without culture data.
            bool hasCultures = StringComparer.InvariantCulture.Compare("a", "B") < 0;
            return IsSorted(collection) && hasCultures ? comparer : null;
        }

        // Native AOT cannot construct EqualityComparer<T> at run time, to compare with its Default.
        Type type = comparer.GetType();
        bool isDefault = type.Namespace is "System.Collections.Generic"
            && type.Name is not ("ComparisonComparer`1" or "DelegateEqualityComparer`1" or nameof(ReferenceEqualityComparer));
        return isDefault ? null : comparer;
    }

    public static bool IsSorted(object collection) =>
        PropertyOf(collection) is { } property && TypeFacts.Is(property.PropertyType, typeof(IComparer<>));

    /// <summary>Returns a copy with a comparer; or the collection itself, if it has its own or a copy would lack items.</summary>
    public static object With(object collection, object comparer)
    {
        if (CustomOf(collection) is not null || PropertyOf(collection) is not { } property)
        {
            return collection;
        }

        try
        {
            object copy = Copy(collection, property.PropertyType, comparer);
            return CollectionItems.Count((IEnumerable)copy) == CollectionItems.Count((IEnumerable)collection) ? copy : collection;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The comparer finds duplicates. The snapshot check reports it if the state depends on that comparer.
            return collection;
        }
    }

    [DynamicDependency("WithComparers", typeof(ImmutableDictionary<,>))]
    [DynamicDependency("WithComparers", typeof(ImmutableSortedDictionary<,>))]
    [DynamicDependency("WithComparer", typeof(ImmutableHashSet<>))]
    [DynamicDependency("WithComparer", typeof(ImmutableSortedSet<>))]
    private static object Copy(object collection, Type comparerType, object comparer)
    {
        Type type = collection.GetType();
        if (type.GetConstructor([comparerType]) is { } constructor)
        {
            object copy = constructor.Invoke([comparer]);
            CollectionItems.Replace(copy, collection);
            return copy;
        }

        MethodInfo? with = type.GetMethod("WithComparers", [comparerType]) ?? type.GetMethod("WithComparer", [comparerType]);
        return with?.Invoke(collection, [comparer]) ?? collection;
    }

    [DynamicDependency(Mutable, typeof(Dictionary<,>))]
    [DynamicDependency(Mutable, typeof(ConcurrentDictionary<,>))]
    [DynamicDependency(Mutable, typeof(OrderedDictionary<,>))]
    [DynamicDependency(Mutable, typeof(SortedDictionary<,>))]
    [DynamicDependency(Mutable, typeof(SortedList<,>))]
    [DynamicDependency(Mutable, typeof(HashSet<>))]
    [DynamicDependency(Mutable, typeof(SortedSet<>))]
    [DynamicDependency(Kept.PublicProperties, typeof(ImmutableDictionary<,>))]
    [DynamicDependency(Kept.PublicProperties, typeof(ImmutableSortedDictionary<,>))]
    [DynamicDependency(Kept.PublicProperties, typeof(ImmutableHashSet<>))]
    [DynamicDependency(Kept.PublicProperties, typeof(ImmutableSortedSet<>))]
    private static PropertyInfo? PropertyOf(object collection) => _properties.GetOrAdd(
        collection.GetType(), static type => type.GetProperty("Comparer") ?? type.GetProperty("KeyComparer"));
}
