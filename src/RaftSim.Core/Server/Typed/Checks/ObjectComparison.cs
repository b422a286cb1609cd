using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Finds the losses that JSON does not show, such as a field, a derived type or a comparer. It records the traits of the live
/// state, which blocks commands, and later looks for them in the loaded copy. To be quick, it visits only the first values of
/// each member, except on the way to a type that <see cref="TypeShape.MayHideData"/>.
/// </summary>
/// <param name="root">The type of the state.</param>
/// <param name="lacksCaches">Whether the copy may lack caches, which the state machine rebuilds after a restore.</param>
/// <param name="warn">Receives the differences that need not be a loss, each with its member.</param>
internal sealed class ObjectComparison(TypeShape root, bool lacksCaches, Action<object?, string> warn)
{
    private const int SampleSize = 100;

    private readonly Lookup<(MemberInfo? Member, TypeShape? Shape, Storage Storage), Site> _sites = new();
    private readonly List<Site> _allSites = [];
    private readonly List<Observation> _observations = [];
    private readonly Lookup<object, bool> _seenSaved = new(ReferenceEqualityComparer.Instance);
    private readonly Lookup<object, bool> _seenUnsaved = new(ReferenceEqualityComparer.Instance);

    // Members, dictionary entries and indexes.
    private readonly List<object> _path = [];
    private int _visitsMax;
    private bool _isLive;

    private enum Storage
    {
        // In the JSON, where JsonComparison compares the values.
        Saved,

        // Not loaded, so the copy has the values only if they are constant or follow from other members.
        Unsaved,

        // Likewise, but the program may rebuild the values, so a difference is only a warning.
        Rebuildable,
    }

    private bool HandlesReferences => root.Info.Options.ReferenceHandler is not null;

    /// <summary>Records the traits of the live state.</summary>
    public void Record(object? live)
    {
        Walk(live, SampleSize, isLive: true);
        _allSites.ForEach(static site => site.LiveTotal = site.Total);
    }

    /// <summary>Returns the first loss in the copy, as a path and a reason; <see langword="null"/> if there is none.</summary>
    public string? FindLoss(object? copy)
    {
        Walk(copy, SampleSize, isLive: false);

        // A changed field may have a value that is right for another object.
        Site? changed = _allSites.Find(static site =>
            site.Storage == Storage.Unsaved && site.Total.Count == site.LiveTotal.Count && site.Total != site.LiveTotal);
        if (_observations.Exists(static one => !one.IsInCopy))
        {
            // The copy may have its items in another order.
            Walk(copy, int.MaxValue, isLive: false);
        }

        foreach (Observation lost in _observations.Where(static one => !one.IsInCopy))
        {
            string difference = Format(lost.Path) + lost.Trait.Reason;
            if (lost.Site.Storage == Storage.Rebuildable)
            {
                const string Remedy = "save its data in a public property. Mark it [JsonIgnore] only if saved members restore it";
                warn(lost.Site.Member, $"{difference}: {Remedy}");
            }
            else if (lacksCaches && lost.Trait.Reason is Trait.OtherComparer)
            {
                warn(lost.Site.Member, difference);
            }
            else
            {
                return difference;
            }
        }

        if (changed is null)
        {
            return null;
        }

        IEnumerable<MemberShape> members = _observations.Find(one => one.Site == changed)?.Path.OfType<MemberShape>() ?? [];
        return $"{Format(members)}{JsonComparison.OtherValue} in some of its objects";
    }

    private static string Format(IEnumerable<object> path) => string.Concat(path.Select(static step => step switch
    {
        MemberShape member => $".{member.Name}",
        DictionaryEntry entry => JsonPaths.OfKey(entry.Key),
        _ => $"[{step}]",
    }));

    // A getter that reads a fast clock, or counts its calls, differs from itself.
    private static bool IsVolatile(MemberShape computed, object owner) =>
        computed.GetValue(owner) is IConvertible value && !value.Equals(computed.GetValue(owner));

    // A collection in an init-only member is often shared by "with", and never changed.
    private static bool IsMutable(object value, TypeShape shape, MemberShape? holder)
    {
        if (shape.Element is null)
        {
            return shape.Members.Any(static member => member.IsAssignable || member.Role == MemberRole.Populated);
        }

        bool isInitOnly = holder is { Role: MemberRole.Settable, IsAssignable: false } && holder.Type == shape.Info.Type;
        return !isInitOnly && !shape.Info.Type.IsInterface && value is not Array && CollectionItems.IsMutable(value);
    }

    private void Walk(object? state, int visitsMax, bool isLive)
    {
        _visitsMax = visitsMax;
        _isLive = isLive;
        foreach (Site site in _allSites)
        {
            site.Visits = 0;
            site.Total = default;
        }

        Visit(state, SiteOf(null, root, Storage.Saved));
        _seenSaved.Clear();
        _seenUnsaved.Clear();
    }

    private Site SiteOf(MemberShape? member, TypeShape? shape, Storage storage)
    {
        if (!_sites.TryFind((member?.Member, shape, storage), out Site site))
        {
            site = new(member, shape, storage);
            _sites[(member?.Member, shape, storage)] = site;
            _allSites.Add(site);
        }

        return site;
    }

    private Site[] MemberSitesOf(TypeShape shape, Site owner)
    {
        if (!owner.MemberSites.TryFind(shape, out Site[] sites))
        {
            sites = new Site[shape.Members.Length];
            foreach ((int index, MemberShape member) in shape.Members.Index())
            {
                sites[index] = SiteOf(member, shape.ShapeOf(member), StorageOf(member, shape, owner.Storage));
            }

            owner.MemberSites[shape] = sites;
        }

        return sites;
    }

    private bool IsSampling(Site site) => site.Visits < _visitsMax;

    private void Observe(Site site, Trait trait)
    {
        // Most values have the same trait as the previous one, which saves hashing it.
        Observation? known = site.LatestObservation;
        if (known?.Trait == trait || site.Observations.TryFind(trait, out known))
        {
            known!.IsInCopy |= !_isLive;
            site.LatestObservation = known;
        }
        else if (_isLive && site.Observations.Count < SampleSize)
        {
            _observations.Add(new(site, trait, [.. _path]));
            site.Observations[trait] = _observations[^1];
        }
    }

    private void Visit(object? value, Site site, bool isInEveryObject = false)
    {
        // The serializer's MaxDepth does not limit links through unwritten members.
        RuntimeHelpers.EnsureSufficientExecutionStack();
        bool isSampled = IsSampling(site);
        site.Visits++;
        if (value is null || site.Shape is not { } shape || shape.Info.Kind == JsonTypeInfoKind.None)
        {
            VisitLeaf(value, site, isInEveryObject);
            return;
        }

        if (shape.IsOpaque)
        {
            Observe(site, Trait.OfOpaque(value, shape));
            return;
        }

        ObserveContainer(value, site, isSampled);
        if ((isSampled || shape.MayHideData) && ShouldEnter(value, site, isSampled))
        {
            shape = shape.DerivedTypeOf(value);
            VisitMembers(value, shape, site, isSampled);
            VisitHiddenFields(value, shape, site.Storage);

            // Memory<T> is not enumerable.
            if (shape.Element is not null && value is IEnumerable items)
            {
                VisitItems(items, SiteOf(site.Member, shape.Element, site.Storage), shape.Info.Kind);
            }
        }
    }

    private void VisitLeaf(object? value, Site site, bool isInEveryObject)
    {
        if (site.Storage != Storage.Saved)
        {
            Trait trait = Trait.OfValue(value, site.Shape);
            Observe(site, trait);
            site.Total = isInEveryObject ? site.Total.Add(trait) : site.Total;
        }
        else if (value is not null && site.Shape is { IsReadAsJsonElement: true } && value.GetType() != typeof(object))
        {
            Observe(site, Trait.OfType(value));
        }
    }

    private void ObserveContainer(object value, Site site, bool isSampled)
    {
        if (site.Shape!.Element is null || value is not IEnumerable items)
        {
            Observe(site, Trait.OfType(value));
            return;
        }

        if (site.Storage != Storage.Saved)
        {
            Observe(site, Trait.OfValue(CollectionItems.Count(items), shape: null));
        }

        if (isSampled)
        {
            foreach (Trait trait in Trait.OfCollection(value, site.Shape.Info.Type))
            {
                Observe(site, trait);
            }
        }
    }

    // What the serializer has written has no cycles, unless it handles references.
    private bool ShouldEnter(object value, Site site, bool isSampled)
    {
        if (value is ValueType)
        {
            return true;
        }

        if (site.Storage != Storage.Saved)
        {
            return _seenUnsaved.Add(value, true);
        }

        bool isTracked = HandlesReferences || (_isLive && isSampled);
        if (!isTracked || _seenSaved.Add(value, true))
        {
            return true;
        }

        bool loadsAsCopies = root.Info.Options.ReferenceHandler != ReferenceHandler.Preserve;
        if (_isLive && loadsAsCopies && IsMutable(value, site.Shape!.DerivedTypeOf(value), site.Member))
        {
            string members = Format(_path.OfType<MemberShape>());
            warn(site.Member, $"{members} holds a shared object, which loads as separate copies: if it is ever changed, "
                + "keep it in one place and refer to it by a key, or set ReferenceHandler to Preserve");
        }

        // The totals count each of those copies.
        return !HandlesReferences && site.Shape!.MayHideData;
    }

    private void VisitMembers(object owner, TypeShape shape, Site ownerSite, bool isSampled)
    {
        // A computed member may depend on hash order. It counts only as a witness of hidden fields.
        bool visitsComputed = isSampled && !lacksCaches && shape.MayHaveHiddenFields;
        Site[] sites = MemberSitesOf(shape, ownerSite);
        for (int i = 0; i < sites.Length; i++)
        {
            MemberShape member = shape.Members[i];
            bool isVisited = member.Role switch
            {
                MemberRole.Computed => visitsComputed && !member.HasConverter && !IsVolatile(member, owner),
                MemberRole.GetOnly or MemberRole.Unwritten => true,
                _ when member.IsOmittedAsReadOnly => true,
                _ => !member.HasConverter && (isSampled || sites[i].Shape is { MayHideData: true }),
            };
            if (isVisited)
            {
                _path.Add(member);
                bool isInEveryObject = ownerSite.Storage == Storage.Saved && member.Role == MemberRole.Unwritten;
                Visit(member.GetValue(owner), sites[i], isInEveryObject);
                _path.RemoveAt(_path.Count - 1);
            }
        }
    }

    private Storage StorageOf(MemberShape member, TypeShape owner, Storage ownerStorage)
    {
        if ((member.IsLoaded && !member.IsOmittedAsReadOnly) || ownerStorage == Storage.Rebuildable)
        {
            return ownerStorage;
        }

        bool mayBeDerived = member.Role == MemberRole.Computed
            ? owner.HasIgnoredData || owner.MayReadClock(member)
            : lacksCaches && owner.LoadedMembers.Length > 0;
        return mayBeDerived ? Storage.Rebuildable : Storage.Unsaved;
    }

    // A hidden field may be a cache, unless its object loads nothing from which to compute it.
    private void VisitHiddenFields(object owner, TypeShape shape, Storage storage)
    {
        if (lacksCaches || shape.Element is not null || shape.LoadedMembers.Length > 0)
        {
            return;
        }

        foreach (MemberShape hidden in shape.HiddenFields)
        {
            _path.Add(hidden);
            Observe(SiteOf(hidden, null, storage), Trait.OfHiddenField(hidden.GetValue(owner)));
            _path.RemoveAt(_path.Count - 1);
        }
    }

    private void VisitItems(IEnumerable items, Site site, JsonTypeInfoKind kind)
    {
        bool isDictionary = kind == JsonTypeInfoKind.Dictionary;
        bool hasPlainItems = site.Shape is { Info.Kind: JsonTypeInfoKind.None, MayHideData: false };
        bool isComparedAsJson = hasPlainItems && site.Storage == Storage.Saved;
        if (isComparedAsJson || (isDictionary && items is not IDictionary))
        {
            return;
        }

        IEnumerator next = isDictionary ? ((IDictionary)items).GetEnumerator() : items.GetEnumerator();
        using IDisposable? disposable = next as IDisposable;
        bool NeedsMoreItems() => IsSampling(site) || site.Shape!.MayHideData;
        for (int index = 0; NeedsMoreItems() && next.MoveNext(); index++)
        {
            object? item = next.Current;
            _path.Add(isDictionary ? item! : index);
            Visit(isDictionary ? ((DictionaryEntry)item!).Value : item, site);
            _path.RemoveAt(_path.Count - 1);
        }
    }

    // All values of one type that a member holds, directly or in collections.
    private sealed class Site(MemberShape? member, TypeShape? shape, Storage storage)
    {
        public MemberShape? Member => member;

        public TypeShape? Shape => shape;

        public Storage Storage => storage;

        public Lookup<Trait, Observation> Observations { get; } = new();

        public Observation? LatestObservation { get; set; }

        // For each type of its values, one site for each of that type's members.
        public Lookup<TypeShape, Site[]> MemberSites { get; } = new();

        public long Visits { get; set; }

        public Total Total { get; set; }

        public Total LiveTotal { get; set; }
    }

    // A checksum of values in any order.
    private readonly record struct Total(long Count, ulong Sum)
    {
        public Total Add(Trait trait)
        {
            int hash = trait.Value is null ? -1 : EqualityComparer<object>.Default.GetHashCode(trait.Value);
            return new(Count + 1, unchecked(Sum + Prng.Hash(0, (ulong)hash)));
        }
    }

    // A trait of the live state, and where it was first seen.
    private sealed record Observation(Site Site, Trait Trait, object[] Path)
    {
        public bool IsInCopy { get; set; }
    }
}
