using System.Collections;
using System.Reflection;

namespace RaftSim.Server;

/// <summary>Finds a collection of a state that would compare or order its items differently once it is loaded.</summary>
internal sealed class LostComparers
{
    // The copy may have its objects in another order, so this compares which behaviours occur in each member.
    private readonly List<(Behaviour Behaviour, Type Class)> _live = [];
    private readonly Lookup<Behaviour, bool> _missing = new();

    /// <summary>Records a collection of the live state.</summary>
    public void Record(object collection, TypeShape declared, MemberShape? holder)
    {
        if (BehaviourOf(collection, declared, holder) is { } behaviour && _missing.Add(behaviour, true))
        {
            _live.Add((behaviour, collection.GetType()));
        }
    }

    /// <summary>Describes the first comparer that the copy lacks; <see langword="null"/> if there is none.</summary>
    public string? FindLoss(object? copy, TypeShape root, ValueWalk walk)
    {
        walk.Find(copy, root, (value, declared, holder) =>
        {
            if (BehaviourOf(value, declared, holder) is { } behaviour)
            {
                _missing.Remove(behaviour);
            }

            return null;
        });
        return _live.Where(one => _missing.Contains(one.Behaviour))
            .Select(static one => Describe(one.Behaviour, one.Class))
            .FirstOrDefault();
    }

    private static string Describe(Behaviour lost, Type actual)
    {
        const string Remedy = "give a property's initializer the same comparer, or set it in IJsonOnDeserialized.OnDeserialized";
        string subject = $" has a {TypeFacts.NameOf(actual)} in {TypeFacts.NameOfHolder(lost.Holder)} that loads with another";
        return lost.Declared.IsInterface
            ? $"{subject} class or comparer: declare it with its class. For a custom comparer, also {Remedy}"
            : $"{subject} comparer: {Remedy}";
    }

    private static Behaviour? BehaviourOf(object value, TypeShape declared, MemberShape? holder)
    {
        Type type = declared.Info.Type;
        bool isList = value is IList and not IDictionary && !declared.IsSet;
        if (declared.Element is null || isList || HasNoLookup(type))
        {
            return null;
        }

        object? comparer = CollectionComparers.CustomOf(value);
        bool isSorted = type.IsInterface && !TypeFacts.Is(type, typeof(IReadOnlyDictionary<,>))
            && CollectionComparers.IsSorted(value) && CollectionItems.IsMutable(value);
        return new(holder?.Member, type, comparer is StringComparer ? comparer : comparer?.GetType(), isSorted);
    }

    private static bool HasNoLookup(Type type) =>
        TypeFacts.Is(type, typeof(IEnumerable<>)) || TypeFacts.Is(type, typeof(IReadOnlyCollection<>));

    private readonly record struct Behaviour(MemberInfo? Holder, Type Declared, object? Comparer, bool IsSorted);
}
