using System.Collections.Immutable;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>What a <see cref="StateChecksumWriter"/> needs to know of a state's types beyond their JSON schema.</summary>
internal static class StateLayout
{
    /// <summary>Returns a hash of which members are stored, and which collections have an order.</summary>
    public static ulong HashOf(TypeShape root, ulong schemaHash) =>
        root.Reachable(static member => member.IsLoaded).Aggregate(schemaHash, static (hash, shape) =>
            shape.LoadedMembers.Aggregate(Prng.Hash(hash, IsList(shape) ? 1UL : 0), AddName));

    /// <summary>
    /// Whether the order of a collection's items is part of the state. A member that is declared as <c>IEnumerable</c>,
    /// <c>ICollection</c> or the like may hold a hash set, whose order depends on its history and on its process.
    /// </summary>
    public static bool IsList(TypeShape shape) => shape is { Info.Kind: JsonTypeInfoKind.Enumerable, IsSet: false }
        && (!shape.Info.Type.IsInterface || TypeFacts.WithSupertypes(shape.Info.Type).Any(PromisesOrder));

    /// <summary>Returns the names of the stored members through which a type can hold itself.</summary>
    public static string RecursiveMembersOf(TypeShape shape)
    {
        List<TypeShape> reachable = shape.Reachable(static member => member.IsLoaded);
        List<TypeShape?> holders = [shape];
        while (reachable.Find(one => !holders.Contains(one) && PartsOf(one).Any(holders.Contains)) is { } next)
        {
            holders.Add(next);
        }

        IEnumerable<string> names =
            from owner in reachable
            from member in owner.LoadedMembers
            where holders.Contains(owner.ShapeOf(member))
            select member.Json!.Name;
        return string.Join(' ', names.Order(StringComparer.Ordinal));
    }

    private static IEnumerable<TypeShape?> PartsOf(TypeShape shape) =>
        [shape.Element, .. shape.DerivedTypes, .. shape.LoadedMembers.Select(shape.ShapeOf)];

    private static ulong AddName(ulong hash, MemberShape member) => Digest.Of(member.JsonName, hash);

    private static bool PromisesOrder(Type type) => TypeFacts.Is(type, typeof(IList<>))
        || TypeFacts.Is(type, typeof(IReadOnlyList<>)) || TypeFacts.Is(type, typeof(IImmutableQueue<>))
        || TypeFacts.Is(type, typeof(IImmutableStack<>));
}
