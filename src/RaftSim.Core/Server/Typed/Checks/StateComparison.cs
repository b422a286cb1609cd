using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Compares a live state with the copy that its snapshot loads as. A difference is a path and a reason, such as
/// <c>.Items[2] loads as another value</c>. It contains no keys or values, because it is logged.
/// </summary>
/// <param name="shapes">The types of the state.</param>
/// <param name="lacksCaches">Whether the copy may lack caches, which the state machine rebuilds after a restore.</param>
/// <param name="warn">Receives the differences that need not be a loss, each with its member.</param>
internal sealed class StateComparison(TypeShapes shapes, bool lacksCaches, Action<MemberShape?, string> warn)
{
    private const string OtherValue = " loads as another value";

    private readonly Lookup<object, object> _copies = new(ReferenceEqualityComparer.Instance);
    private readonly List<MemberShape> _path = [];
    private int _sharedDepth;

    /// <summary>Returns the first difference; <see langword="null"/> if there is none.</summary>
    /// <param name="live">A value of the live state.</param>
    /// <param name="copy">The same value of the copy.</param>
    /// <param name="shape">Their declared type; <see langword="null"/> if the context lacks it.</param>
    /// <param name="isInitOnly">Whether an init-only member holds the value. <c>with</c> shares such collections.</param>
    public string? Compare(object? live, object? copy, TypeShape? shape, bool isInitOnly = false)
    {
        if (live is null || copy is null || ReferenceEquals(live, copy))
        {
            return ReferenceEquals(live, copy) ? null : OtherValue;
        }

        if (shape is null || shape.Info.Kind == JsonTypeInfoKind.None)
        {
            return CompareLeaves(live, copy, shape);
        }

        if (shape.Info.Kind == JsonTypeInfoKind.Object && live.GetType() != copy.GetType())
        {
            return $"{OtherType(live, copy)}: add [JsonDerivedType] with a discriminator";
        }

        if (shape.Info.PolymorphismOptions is not null)
        {
            shape = shapes.Find(live.GetType()) ?? shape;
        }

        if (live is ValueType || _copies.Add(live, copy))
        {
            return CompareContent(live, copy, shape);
        }

        if (ReferenceEquals(_copies[live], copy))
        {
            return null;
        }

        if (_sharedDepth == 0 && IsMutable(live, shape, isInitOnly))
        {
            Warn(" holds a shared object, which loads as separate copies: if it is ever changed, keep it in one place and "
                + "refer to it by a key, or set ReferenceHandler to Preserve");
        }

        _copies[live] = copy;
        _sharedDepth++;
        string? difference = CompareContent(live, copy, shape);
        _sharedDepth--;
        return difference;
    }

    private static string OtherType(object live, object copy) =>
        $" has the type {TypeFacts.NameOf(live.GetType())}, but loads as {TypeFacts.NameOf(copy.GetType())}";

    private static ulong DigestOf(object? value, TypeShape shape) =>
        value is null ? 0 : Digest.OfState(JsonSerializer.SerializeToUtf8Bytes(value, shape.Info));

    private static bool IsMutable(object live, TypeShape shape, bool isInitOnly)
    {
        if (shape.Element is null)
        {
            return shape.Members.Any(member => member.IsAssignable || member.Role == MemberRole.Populated);
        }

        return !isInitOnly && !shape.Info.Type.IsInterface && live is not Array && CollectionItems.IsMutable(live);
    }

    private static string? CompareLeaves(object live, object copy, TypeShape? shape)
    {
        if (live.Equals(copy))
        {
            return null;
        }

        if (shape is null)
        {
            return OtherValue;
        }

        if (TypeFacts.IsFramework(shape.Info.Converter.GetType()))
        {
            if (shape.Info.Type == typeof(object) && live.GetType() != copy.GetType())
            {
                return $"{OtherType(live, copy)}: declare its actual type";
            }

            // A lone surrogate and its replacement character give the same JSON.
            if (live is string or char)
            {
                return OtherValue;
            }
        }

        return live.GetType() == typeof(object) || DigestOf(live, shape) == DigestOf(copy, shape) ? null : OtherValue;
    }

    private static string? CompareOpaque(object live, object copy, TypeShape shape)
    {
        bool looksEqual = shape.Members.Length > 0 && DigestOf(live, shape) == DigestOf(copy, shape)
            && string.Equals(live.ToString(), copy.ToString(), StringComparison.Ordinal);
        return live.Equals(copy) || looksEqual ? null : $" {UnreadableTypes.Unsupported}";
    }

    private static string? CompareComparers(object live, object copy, Type declared)
    {
        // These interfaces have no operation that uses a comparer.
        if (TypeFacts.Is(declared, typeof(IEnumerable<>)) || TypeFacts.Is(declared, typeof(IReadOnlyCollection<>)))
        {
            return null;
        }

        if (live.GetType() != copy.GetType() && CollectionItems.IsMutable(live)
            && !TypeFacts.Is(declared, typeof(IReadOnlyDictionary<,>))
            && (CollectionComparers.IsSorted(live) || (copy is IList && live is not IList)))
        {
            return $"{OtherType(live, copy)}: declare its actual type";
        }

        object? wanted = CollectionComparers.CustomOf(live);
        object? found = CollectionComparers.CustomOf(copy);
        bool isSame = wanted is StringComparer ? wanted.Equals(found) : wanted?.GetType() == found?.GetType();
        return isSame ? null : " loads with another comparer: pass the comparer in the initializer of a property";
    }

    private static bool HasIgnoredData(TypeShape shape) => shape.Info.Properties.Any(property =>
        property is { Get: null, AttributeProvider: MemberInfo ignored }
        && new MemberShape(ignored, null, MemberRole.Unwritten) is { HasStorage: true } or { HasSetter: true });

    private void Warn(string reason) =>
        warn(_path.LastOrDefault(), string.Concat(_path.Select(member => $".{member.Name}")) + reason);

    private string? CompareContent(object live, object copy, TypeShape shape)
    {
        // The serializer's MaxDepth does not limit links through unwritten members.
        RuntimeHelpers.EnsureSufficientExecutionStack();
        return shape.IsOpaque
            ? CompareOpaque(live, copy, shape)
            : CompareMembers(live, copy, shape) ?? CompareItems(live, copy, shape) ?? CompareHiddenFields(live, copy, shape);
    }

    private bool MayBeDerived(TypeShape owner, MemberShape member) => member.Role == MemberRole.Computed
        ? HasIgnoredData(owner)
        : lacksCaches && !member.IsLoaded && Array.Exists(owner.Members, other => other.IsLoaded);

    // A hidden field may be a cache, unless its object loads nothing from which to compute it.
    private string? CompareHiddenFields(object live, object copy, TypeShape shape)
    {
        if (lacksCaches || shape.Element is not null || Array.Exists(shape.Members, member => member.IsLoaded))
        {
            return null;
        }

        foreach (MemberShape hidden in shape.HiddenFields)
        {
            if (!Equals(Summarize(hidden.GetValue(live)), Summarize(hidden.GetValue(copy))))
            {
                return $".{hidden.Name} is not public, so it is not saved";
            }
        }

        return null;

        static object? Summarize(object? value) => value switch
        {
            IComparable => value,
            IEnumerable => CollectionItems.ToArray(value).Length,
            _ => null,
        };
    }

    private string? CompareMembers(object live, object copy, TypeShape shape)
    {
        // A computed member may depend on ignored members or on hash order. It counts only as a witness of hidden fields,
        // which any type may have under Native AOT.
        bool mayHideFields = shape.HiddenFields.Length > 0
            || (!RuntimeFeature.IsDynamicCodeSupported && shape.Info.Properties.All(property => property.Get is not null));
        foreach (MemberShape member in shape.Members)
        {
            bool isSkipped = member.Role == MemberRole.Computed
                ? member.HasConverter || lacksCaches || !mayHideFields
                : member.HasConverter && member.IsLoaded;
            _path.Add(member);
            string? difference = isSkipped ? null : CompareMember(live, copy, member);
            if (difference is not null && MayBeDerived(shape, member))
            {
                Warn($"{difference}: save its data in a public property, or mark it [JsonIgnore] if it is derived");
                difference = null;
            }

            _path.RemoveAt(_path.Count - 1);
            if (difference is not null)
            {
                return $".{member.Name}{difference}";
            }
        }

        return null;
    }

    private string? CompareMember(object live, object copy, MemberShape member)
    {
        TypeShape? shape = shapes.Find(member.Type);
        object? value = member.GetValue(live);
        bool isStored = member.HasStorage
            || (member.IsLoaded && (value is ValueType || ReferenceEquals(value, member.GetValue(live))));
        if (isStored || shape is null)
        {
            return Compare(value, member.GetValue(copy), shape, member.Role == MemberRole.Settable && !member.IsAssignable);
        }

        // A getter that reads a clock also differs from itself.
        ulong digest = DigestOf(value, shape);
        bool differs = digest != DigestOf(member.GetValue(copy), shape) && digest == DigestOf(member.GetValue(live), shape);
        return differs ? OtherValue : null;
    }

    private string? CompareItems(object live, object copy, TypeShape shape)
    {
        // Memory<T> is not enumerable.
        if (shape.Element is not { } element || live is not IEnumerable)
        {
            return null;
        }

        if (CompareComparers(live, copy, shape.Info.Type) is { } otherComparer)
        {
            if (!lacksCaches)
            {
                return otherComparer;
            }

            // Restored may set the comparer. Until then, the items may have another order.
            Warn(otherComparer);
            if (live is not IDictionary)
            {
                return null;
            }
        }

        if (shape.Info.Kind == JsonTypeInfoKind.Dictionary)
        {
            return live is IDictionary entries && copy is IDictionary copies
                ? CompareEntries(entries, copies, element)
                : CompareLeaves(live, copy, shape);
        }

        object?[] wanted = CollectionItems.ToArray(live);
        object?[] found = CollectionItems.ToArray(copy);
        if (wanted.Length != found.Length)
        {
            return $" has {wanted.Length} items, but loads with {found.Length}";
        }

        if (CollectionComparers.Of(live) is not null && !CollectionComparers.IsSorted(live) && !wanted.SequenceEqual(found))
        {
            // A hash set has no order.
            wanted = [.. wanted.OrderBy(item => DigestOf(item, element))];
            found = [.. found.OrderBy(item => DigestOf(item, element))];
        }

        for (int i = 0; i < wanted.Length; i++)
        {
            if (Compare(wanted[i], found[i], element) is { } difference)
            {
                return $"[{i}]{difference}";
            }
        }

        return null;
    }

    private string? CompareEntries(IDictionary live, IDictionary copy, TypeShape element)
    {
        if (live.Count != copy.Count)
        {
            return $" has {live.Count} items, but loads with {copy.Count}";
        }

        foreach (DictionaryEntry entry in live)
        {
            if (!copy.Contains(entry.Key))
            {
                return " loads with other keys";
            }

            if (Compare(entry.Value, copy[entry.Key], element) is { } difference)
            {
                return $"[key]{difference}";
            }
        }

        return null;
    }
}
