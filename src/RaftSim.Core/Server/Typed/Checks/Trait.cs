using System.Collections;
using System.Text;
using System.Text.Json;

namespace RaftSim.Server;

/// <summary>Something about a value that its JSON need not show, and that its loaded copy must have, too.</summary>
/// <param name="Value">It has value equality and does not change, because it is compared later, on another thread.</param>
/// <param name="Reason">What it means if the copy lacks the trait, as the end of a sentence.</param>
internal readonly record struct Trait(object? Value, string Reason)
{
    public const string OtherComparer = " loads with another comparer: pass the comparer in the initializer of a property";

    private const string OtherType = " loads as another type: declare its actual type, or add [JsonDerivedType] for it";

    public static Trait OfType(object value) => new(value.GetType(), OtherType);

    /// <summary>Describes a value without members. JSON and UTF-8 both replace a lone surrogate, as a snapshot does.</summary>
    public static Trait OfValue(object? value, TypeShape? shape)
    {
        object? comparable = value switch
        {
            string or char => Digest.Of(Encoding.UTF8.GetBytes(value.ToString()!)),
            null or (ValueType and IComparable) => value,
            _ when shape is not null => DigestOf(value, shape),
            _ => value.GetType(),
        };
        return new(comparable, JsonComparison.OtherValue);
    }

    /// <summary>Describes a hidden field, whose type the JSON context need not know.</summary>
    public static Trait OfHiddenField(object? value)
    {
        object? summary = value switch
        {
            IComparable => OfValue(value, shape: null).Value,
            IEnumerable items => CollectionItems.Count(items),
            _ => null,
        };
        return new(summary, " is not public, so it is not saved");
    }

    /// <summary>Describes a value of a type that is <see cref="TypeShape.IsOpaque"/>.</summary>
    public static Trait OfOpaque(object value, TypeShape shape)
    {
        object summary = value;
        if (shape.Members.Length > 0)
        {
            summary = (DigestOf(value, shape), value.ToString());
        }

        return new(summary, $" {UnreadableTypes.Unsupported}");
    }

    /// <summary>Describes how a collection orders its items and finds duplicates.</summary>
    public static IEnumerable<Trait> OfCollection(object collection, Type declared)
    {
        // These interfaces have no operation that uses a comparer.
        if (TypeFacts.Is(declared, typeof(IEnumerable<>)) || TypeFacts.Is(declared, typeof(IReadOnlyCollection<>)))
        {
            yield break;
        }

        if (declared.IsInterface && !TypeFacts.Is(declared, typeof(IReadOnlyDictionary<,>))
            && collection is not IList && CollectionItems.IsMutable(collection))
        {
            yield return new(CollectionComparers.IsSorted(collection), OtherType);
        }

        object? comparer = CollectionComparers.CustomOf(collection);
        yield return new(comparer is StringComparer ? comparer : comparer?.GetType(), OtherComparer);
    }

    private static ulong DigestOf(object value, TypeShape shape) =>
        Digest.OfState(JsonSerializer.SerializeToUtf8Bytes(value, shape.Info));
}
