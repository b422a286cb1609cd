using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace RaftSim.Server;

/// <summary>Finds a mutable object that a state has in two places, because a snapshot would load it as two objects.</summary>
/// <param name="walk">Visits the parts of an object.</param>
internal sealed class SharedObjects(ValueWalk walk)
{
    private readonly List<Place> _places = [];
    private readonly Lookup<Type, bool> _mutableCollections = new();

    /// <summary>Records a place of an object in the live state.</summary>
    public void Record(object value, TypeShape shape, MemberShape? holder)
    {
        if (shape.Element is null ? shape.HasMutableMembers : IsMutableCollection(value))
        {
            _places.Add(new(value, shape, holder));
        }
    }

    /// <summary>Describes the first object that must not be shared; <see langword="null"/> if there is none.</summary>
    /// <param name="allowsAll">Whether any object may be shared, and not only a constant.</param>
    /// <param name="warn">Receives the shared objects that are allowed, each with its member.</param>
    public string? FindLoss(bool allowsAll, Action<object?, string> warn)
    {
        Lookup<object, Place> firstPlaces = new(ReferenceEqualityComparer.Instance);
        Lookup<object, bool> constants = new(ReferenceEqualityComparer.Instance);
        foreach (Place place in _places)
        {
            if (firstPlaces.Add(place.Value, place) || constants.Contains(place.Value))
            {
                continue;
            }

            Place first = firstPlaces[place.Value];
            if (first.IsReadOnly && place.IsReadOnly)
            {
                continue;
            }

            if (!allowsAll && !AddPartsOfConstant(place, constants))
            {
                return $"{Describe(first, place)}, or pass strict: false and let Restored make them share it again";
            }

            warn(place.Holder?.Member, Describe(first, place));
        }

        return null;
    }

    // No remedy may change the JSON, which the older servers of a running cluster must still read.
    private static string Describe(Place first, Place second)
    {
        bool hasOnlySetters = second.Shape.Element is null
            && !second.Shape.Members.Any(static member => member.Role == MemberRole.Populated);
        return $" has a shared {TypeFacts.NameOf(second.Value.GetType())} in {first.Name} and again in {second.Name}, "
            + "which would load as two objects. If it is never changed, "
            + (hasOnlySetters ? "replace its setters by init, or " : "")
            + "store a copy. Otherwise compute one of the two members from the other with =>";
    }

    // A program must not change an object such as Money.Zero, because it belongs to all state machines of the process.
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A constant without metadata only prevents snapshots.")]
    private static bool IsConstant(object value) => TypeFacts.WithBaseTypes(value.GetType())
        .SelectMany(static type => type.GetFields(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic))
        .Any(stored => stored.IsInitOnly && stored.FieldType.IsInstanceOfType(value) && stored.GetValue(null) == value);

    // Returns false for any other object, whose parts a command may be changing now.
    private bool AddPartsOfConstant(Place place, Lookup<object, bool> constants)
    {
        if (!IsConstant(place.Value))
        {
            return false;
        }

        walk.Find(place.Value, place.Shape, (part, _, _) =>
        {
            constants[part] = true;
            return null;
        });
        return true;
    }

    // Programs share arrays as if they were immutable.
    private bool IsMutableCollection(object collection)
    {
        if (!_mutableCollections.TryFind(collection.GetType(), out bool isMutable))
        {
            isMutable = collection is not (ValueType or Array) && CollectionItems.IsMutable(collection);
            _mutableCollections[collection.GetType()] = isMutable;
        }

        return isMutable;
    }

    private readonly record struct Place(object Value, TypeShape Shape, MemberShape? Holder)
    {
        public string Name => TypeFacts.NameOfHolder(Holder?.Member);

        // A collection in an init-only member is often shared by "with", and never changed.
        public bool IsReadOnly => Shape.Element is not null
            && (Shape.IsReadOnlyInterface || (Holder is { Role: MemberRole.Settable, IsAssignable: false } member
                && member.Type == Shape.Info.Type));
    }
}
