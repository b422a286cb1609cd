using System.Collections;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>Visits every value of some types in the loaded members of an object, to see what its JSON does not show.</summary>
/// <param name="isExamined">Selects the types. Members that cannot lead to one of them are not read.</param>
/// <param name="entersLazy">Whether to enumerate a sequence that may compute its items, and so may yield them only once.</param>
internal sealed class ValueWalk(Func<TypeShape, bool> isExamined, bool entersLazy)
{
    private readonly ConditionalWeakTable<TypeShape, Route?> _routes = [];

    /// <summary>Returns a problem as the end of a sentence, or <see langword="null"/>.</summary>
    public delegate string? Examine(object value, TypeShape declared, MemberShape? holder);

    /// <summary>Returns the first problem after its path, which has no keys; <see langword="null"/> if there is none.</summary>
    public string? Find(object? value, TypeShape root, Examine examine) =>
        Visit(value, RouteOf(root), null, new(examine, SeenFor(root), Postponed: null));

    /// <summary>
    /// Visits only what a later change of the object could hide. Returns the action that visits the rest, which may run on
    /// another thread while the object changes. The callback must keep its problems, and return <see langword="null"/>.
    /// </summary>
    public Action Begin(object? value, TypeShape root, Examine examine)
    {
        Queue<Part> postponed = [];
        Pass pass = new(examine, SeenFor(root), Postponed: null);
        Visit(value, RouteOf(root), null, pass with { Postponed = postponed });
        return () =>
        {
            while (postponed.TryDequeue(out Part part))
            {
                VisitAll(part.Values, part.Route, part.Holder, pass);
            }
        };
    }

    // What the serializer has written has no cycles, unless it handles references.
    private static Lookup<object, bool>? SeenFor(TypeShape root) =>
        root.Info.Options.ReferenceHandler is null ? null : new(ReferenceEqualityComparer.Instance);

    private static bool IsImmutable(Type collection) =>
        collection is { Namespace: "System.Collections.Immutable", IsInterface: false, IsNested: false };

    private static bool IsStored(object items) => items is ICollection || (TypeFacts.IsFramework(items.GetType())
        && TypeFacts.WithSupertypes(items.GetType()).Any(static one => TypeFacts.Is(one, typeof(IReadOnlyCollection<>))));

    private Route? RouteOf(TypeShape? shape) =>
        shape is null ? null : _routes.GetOrAdd(shape, static (key, self) => self.Plan(key), this);

    private bool LeadsToExamined(TypeShape? shape) => shape is not null && shape.Reachable(static member => member.IsLoaded)
        .Exists(one => isExamined(one) || (one.Key is { } key && isExamined(key)));

    // Whether the members and items that a walk reads in an object of this type are the same for all its life.
    private bool HasFixedParts(TypeShape shape) =>
        (IsImmutable(shape.Info.Type) || !(LeadsToExamined(shape.Element) || LeadsToExamined(shape.Key)))
        && shape.LoadedMembers.All(
            member => member is { HasStorage: true, IsAssignable: false } || !LeadsToExamined(shape.ShapeOf(member)));

    private Route? Plan(TypeShape shape) =>
        LeadsToExamined(shape)
            ? new(shape, isExamined(shape), shape.Reachable(static member => member.IsLoaded).TrueForAll(HasFixedParts))
            {
                Element = new(() => RouteOf(shape.Element)),
                Key = new(() => RouteOf(shape.Key)),
                Members = new(() => [.. from member in shape.LoadedMembers
                                        let route = member.HasConverter ? null : RouteOf(shape.ShapeOf(member))
                                        where route is not null
                                        select (member, route)]),
            }
            : null;

    private string? Visit(object? value, Route? route, MemberShape? holder, Pass pass)
    {
        if (value is null || route is null)
        {
            return null;
        }

        if (route.IsFixed && pass.Postponed is { } postponed)
        {
            postponed.Enqueue(new([value], route, holder));
            return null;
        }

        string? problem = route.IsExamined ? pass.Examine(value, route.Shape, holder) : null;
        if (problem is not null || route.Shape.Info.Kind == JsonTypeInfoKind.None || pass.Seen?.Add(value, true) == false)
        {
            return problem;
        }

        Route? actual = route.Shape.Info.PolymorphismOptions is null ? route : RouteOf(route.Shape.DerivedTypeOf(value));
        foreach ((MemberShape member, Route inner) in actual?.Members.Value ?? [])
        {
            if (Visit(member.GetValue(value), inner, member, pass) is { } found)
            {
                return $".{member.Name}{found}";
            }
        }

        return VisitItems(isKey: true, route.Key.Value) ?? VisitItems(isKey: false, route.Element.Value);

        string? VisitItems(bool isKey, Route? inner) =>
            inner is null ? null : VisitAll(ItemsOf(value, route.Shape, isKey), inner, holder, pass);
    }

    private string? VisitAll(IEnumerable items, Route route, MemberShape? holder, Pass pass)
    {
        if (route.IsFixed && pass.Postponed is { } postponed)
        {
            postponed.Enqueue(new(CollectionItems.ToArray(items), route, holder));
            return null;
        }

        foreach (object? item in items)
        {
            if (Visit(item, route, holder, pass) is { } found)
            {
                return $"[*]{found}";
            }
        }

        return null;
    }

    private IEnumerable ItemsOf(object value, TypeShape shape, bool isKey) => value switch
    {
        IDictionary entries when shape.Key is not null => isKey ? entries.Keys : entries.Values,
        IEnumerable items when shape.Key is null && (entersLazy || IsStored(items)) => items,
        _ => Array.Empty<object>(),
    };

    private readonly record struct Part(object?[] Values, Route Route, MemberShape? Holder);

    private readonly record struct Pass(Examine Examine, Lookup<object, bool>? Seen, Queue<Part>? Postponed);

    private sealed record Route(TypeShape Shape, bool IsExamined, bool IsFixed)
    {
        public required Lazy<Route?> Element { get; init; }

        public required Lazy<Route?> Key { get; init; }

        public required Lazy<(MemberShape Member, Route Route)[]> Members { get; init; }
    }
}
