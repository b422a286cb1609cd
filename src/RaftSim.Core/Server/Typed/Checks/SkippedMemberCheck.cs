using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Compares the stored values of the members that are not read (<see cref="ReadOnlyMembers.Skips"/>) with those of the loaded
/// state. Constants and rebuilt caches have them all. Hash order, and the members that a type has gained, do not count.
/// </summary>
internal sealed class SkippedMemberCheck
{
    private readonly Lookup<(TypeShape Owner, string Name), bool> _storedMembers = new();

    /// <summary>Returns the first loss and the remedy; <see langword="null"/> if there is none, or if all are allowed.</summary>
    /// <param name="snapshot">The snapshot, which an overridden Load may read in a format of its own.</param>
    /// <param name="loaded">The state that was loaded from it.</param>
    /// <param name="root">The type of the state.</param>
    public static string? FindLoss(ReadOnlyMemory<byte> snapshot, object? loaded, TypeShape root)
    {
        bool skipsAny = root.Reachable(static member => member.IsLoaded).Exists(static type => type.SkippedMembers.Length > 0);
        if (!skipsAny || Digest.OfJson(snapshot.Span) is null)
        {
            return null;
        }

        SkippedMemberCheck check = new();
        string[] allowed = DroppedMembers.Allowed;
        IGrouping<Site, Value>[] stored = [.. check.ValuesIn(snapshot, root, isStored: true)
            .Where(values => values.Any(static value => !value.IsEmpty) && !allowed.Contains(values.Key.Name))];
        if (stored.Length == 0)
        {
            return null;
        }

        byte[] savedAgain = JsonSerializer.SerializeToUtf8Bytes(loaded, root.Info);
        ILookup<Site, Value> actual = check.ValuesIn(savedAgain, root, isStored: false);
        Site[] lost = [.. stored.Where(values => Differ(values, actual[values.Key])).Select(static values => values.Key)];
        return lost is not [(TypeShape owner, MemberShape member), ..]
            ? null
            : $"the snapshot has data in {owner.Name}.{member.Name}, which is not read, because it has no public setter, and "
                + $"{ReadOnlyMembers.DescribeUnreadableType(member, owner)}. Correct that type, or go back to the previous "
                + "version. To drop the data, set the environment variable "
                + DroppedMembers.AssignmentWith(lost.Select(static site => site.Name));
    }

    // Objects may load in another order, so equal values are paired. A loss leaves a value unpaired on both sides.
    private static bool Differ(IEnumerable<Value> stored, IEnumerable<Value> loaded)
    {
        ILookup<ulong, Value> storedByHash = stored.ToLookup(static value => value.Hash);
        ILookup<ulong, Value> loadedByHash = loaded.ToLookup(static value => value.Hash);
        return storedByHash.Any(same => !same.First().IsEmpty && same.Count() > loadedByHash[same.Key].Count())
            && loadedByHash.Any(same => same.Count() > storedByHash[same.Key].Count());
    }

    private ILookup<Site, Value> ValuesIn(ReadOnlyMemory<byte> state, TypeShape root, bool isStored)
    {
        List<(Site Site, Value Value)> values = [];
        using JsonDocument document = JsonWalker.Parse(state, root);
        JsonWalker.ForEachObject(document.RootElement, root, (json, declared) =>
        {
            TypeShape shape = declared.DerivedTypeOf(json);
            foreach (MemberShape member in shape.SkippedMembers)
            {
                JsonElement value = json.EnumerateObject().Where(one => ReferenceEquals(shape.MemberOf(one), member))
                    .Select(static one => one.Value).FirstOrDefault();
                values.Add((new(shape, member), new(HashOf(value, shape.ShapeOf(member), isStored), JsonValues.IsEmpty(value))));
            }

            return true;
        });
        return values.ToLookup(static one => one.Site, static one => one.Value);
    }

    private ulong HashOf(JsonElement json, TypeShape? shape, bool isStored) => json.ValueKind switch
    {
        JsonValueKind.Undefined => 0,
        JsonValueKind.Number when json.TryGetDecimal(out decimal number) =>
            Digest.Of(Encoding.UTF8.GetBytes(number.ToString("G29", CultureInfo.InvariantCulture))),
        JsonValueKind.Array when shape?.IsSet == true =>
            Sum(json.EnumerateArray().Select(item => HashOf(item, shape.Element, isStored))),
        JsonValueKind.Array =>
            json.EnumerateArray().Aggregate(1UL, (hash, item) => Prng.Hash(hash, HashOf(item, shape?.Element, isStored))),
        JsonValueKind.Object when json.TryGetProperty("$values"u8, out JsonElement items) => HashOf(items, shape, isStored),
        JsonValueKind.Object => Sum(json.EnumerateObject().Select(one => HashOf(one, shape?.DerivedTypeOf(json), isStored))),
        _ => Digest.Of(JsonMarshal.GetRawUtf8Value(json)),
    };

    // Returns 0 for a property that does not count. References are numbered anew, and a computed member may read a clock.
    private ulong HashOf(JsonProperty property, TypeShape? owner, bool isStored)
    {
        bool isObject = owner?.Info.Kind == JsonTypeInfoKind.Object;
        MemberShape? member = isObject ? owner!.MemberOf(property) : null;
        if (member is not null && isStored)
        {
            _storedMembers.Add((owner!, member.Name), true);
        }

        bool isNew = member is not null && !_storedMembers.Contains((owner!, member.Name));
        bool isRemovedAndEmpty = isObject && member is null && JsonValues.IsEmpty(property.Value);
        bool isComputed = member?.Role == MemberRole.Computed && !owner!.IsOpaque
            && (owner.HiddenFields.Length == 0 || owner.MayReadClock(member));
        if (isNew || isRemovedAndEmpty || isComputed || property.NameEquals("$id"u8) || property.NameEquals("$ref"u8))
        {
            return 0;
        }

        ulong value = HashOf(property.Value, member is null ? owner?.Element : owner!.ShapeOf(member), isStored);
        return Digest.Of(JsonMarshal.GetRawUtf8PropertyName(property), value);
    }

    private static ulong Sum(IEnumerable<ulong> hashes) =>
        Prng.Hash(hashes.Aggregate(0UL, static (sum, hash) => unchecked(sum + hash)), 1);

    private readonly record struct Site(TypeShape Owner, MemberShape Member)
    {
        public string Name => DroppedMembers.NameOf(Owner, Member.Json!.Name);
    }

    private readonly record struct Value(ulong Hash, bool IsEmpty);
}
