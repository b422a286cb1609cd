using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Compares the stored values of the members that are not read (<see cref="ReadOnlyMembers.Skips"/>) with those of the loaded
/// state. Constants and rebuilt caches have them all. Order, additional items and members that are never loaded do not count.
/// </summary>
/// <remarks>A value is compared as its parts: one hash for each object and scalar in it, of its path and its content.</remarks>
internal sealed class SkippedMemberCheck
{
    private readonly Lookup<(TypeShape Owner, string Name), bool> _storedMembers = new();

    // The members whose stored objects lack a property that this version always writes, and whose type cannot be read.
    private readonly List<Site> _readEarlier = [];
    private Site _site;

    /// <summary>Returns the first loss and the remedy; <see langword="null"/> if there is none, or if all are allowed.</summary>
    /// <param name="snapshot">The snapshot, which an overridden Load may read in a format of its own.</param>
    /// <param name="loaded">The state that was loaded from it.</param>
    /// <param name="root">The type of the state.</param>
    /// <param name="wasReadEarlier">Whether the version that has written the snapshot is known to have read a lost member.</param>
    public static string? FindLoss(ReadOnlyMemory<byte> snapshot, object? loaded, TypeShape root, out bool wasReadEarlier)
    {
        wasReadEarlier = false;
        bool skipsAny = root.Reachable(static member => member.IsLoaded).Exists(static type => type.SkippedMembers.Length > 0);
        if (!skipsAny || Digest.OfJson(snapshot.Span) is null)
        {
            return null;
        }

        SkippedMemberCheck check = new();
        string[] allowed = DroppedMembers.Allowed;
        IGrouping<Site, Value>[] stored = [.. check.ValuesIn(snapshot, root, isStored: true)
            .Where(values => values.Any(static value => value.Parts.Length > 0) && !allowed.Contains(values.Key.Name))];
        if (stored.Length == 0)
        {
            return null;
        }

        byte[] savedAgain = JsonSerializer.SerializeToUtf8Bytes(loaded, root.Info);
        ILookup<Site, Value> actual = check.ValuesIn(savedAgain, root, isStored: false);
        Site[] lost = [.. stored.Where(values => IsLost(values, actual[values.Key])).Select(static values => values.Key)];
        wasReadEarlier = lost.Any(check._readEarlier.Contains);
        return lost is not [(TypeShape owner, MemberShape member), ..]
            ? null
            : $"the snapshot has data in {owner.Name}.{member.Name}, which is not read, because it has no public setter, and "
                + $"{ReadOnlyMembers.DescribeUnreadableType(member, owner)}. Correct that type, or go back to the previous "
                + "version. If the member is a constant, mark it [JsonIgnore]. To drop the data, set the environment variable "
                + DroppedMembers.AssignmentWith(lost.Select(static site => site.Name));
    }

    // The member's owners may load in another order, so all their values are compared at once. If each loaded value is a stored
    // one, only whole owners are missing, which the user's code has removed.
    private static bool IsLost(IEnumerable<Value> stored, IEnumerable<Value> loaded) =>
        Exceeds(stored.SelectMany(static value => value.Parts), loaded.SelectMany(static value => value.Parts))
        && Exceeds(loaded.Select(static value => value.Hash), stored.Select(static value => value.Hash));

    // Whether a hash occurs more often in the first sequence than in the second.
    private static bool Exceeds(IEnumerable<ulong> hashes, IEnumerable<ulong> others)
    {
        ILookup<ulong, ulong> counted = others.ToLookup(static hash => hash);
        return hashes.CountBy(static hash => hash).Any(same => same.Value > counted[same.Key].Count());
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
                _site = new(shape, member);
                bool isNothingStored = isStored && JsonValues.IsEmpty(value);
                IEnumerable<ulong> parts = isNothingStored ? [] : PartsOf(value, shape.ShapeOf(member), 0, isStored);
                values.Add((new(shape, member), new(Numbered(parts))));
            }

            return true;
        });
        return values.ToLookup(static one => one.Site, static one => one.Value);
    }

    // Numbers equal parts, so that the additional item of one owner does not stand in for the missing one of another.
    private static ulong[] Numbered(IEnumerable<ulong> parts) =>
    [
        .. parts.CountBy(static part => part)
            .SelectMany(static same => Enumerable.Range(0, same.Value).Select(number => Prng.Hash(same.Key, (ulong)number))),
    ];

    private IEnumerable<ulong> PartsOf(JsonElement json, TypeShape? shape, ulong path, bool isStored) => json.ValueKind switch
    {
        JsonValueKind.Undefined or JsonValueKind.Null => [],
        JsonValueKind.Number when json.TryGetDecimal(out decimal number) =>
            [Digest.Of(Encoding.UTF8.GetBytes(number.ToString("G29", CultureInfo.InvariantCulture)), path)],
        JsonValueKind.Array =>
            json.EnumerateArray().SelectMany(item => PartsOf(item, shape?.Element, Prng.Hash(path, 1), isStored)),
        JsonValueKind.Object when json.TryGetProperty("$values"u8, out JsonElement items) =>
            PartsOf(items, shape, path, isStored),
        JsonValueKind.Object => PartsOfObject(json, shape?.DerivedTypeOf(json), path, isStored),
        _ => [Digest.Of(JsonMarshal.GetRawUtf8Value(json), path)],
    };

    // The name of the type stands for its discriminator.
    private IEnumerable<ulong> PartsOfObject(JsonElement json, TypeShape? type, ulong path, bool isStored)
    {
        if (isStored && type is not null && !_readEarlier.Contains(_site) && !json.TryGetProperty("$ref"u8, out _)
            && type.LoadedMembers.Any(member => IsNewAndUnreadable(json, type, member)))
        {
            _readEarlier.Add(_site);
        }

        return json.EnumerateObject().SelectMany(property => PartsOf(property, type, path, isStored))
            .Append(Digest.Of(Encoding.UTF8.GetBytes(type?.Name ?? ""), path));
    }

    private static bool IsNewAndUnreadable(JsonElement json, TypeShape owner, MemberShape member) =>
        member.IsAlwaysWritten && !json.TryGetProperty(member.JsonName, out _) && !member.HasConverter
        && owner.ShapeOf(member) is { } shape && ReadOnlyMembers.FindUnreadableType(shape) is not null;

    // References are numbered anew, and a member that is not loaded may depend on a clock or a culture.
    private IEnumerable<ulong> PartsOf(JsonProperty property, TypeShape? owner, ulong path, bool isStored)
    {
        if (property.NameEquals("$id"u8) || property.NameEquals("$ref"u8))
        {
            return [];
        }

        path = Digest.Of(JsonMarshal.GetRawUtf8PropertyName(property), path);
        if (owner?.Info.Kind != JsonTypeInfoKind.Object)
        {
            return PartsOf(property.Value, owner?.Element, path, isStored);
        }

        if (owner.MemberOf(property) is not { } member)
        {
            return owner.HasExtensionData && !JsonValues.IsEmpty(property.Value)
                ? PartsOf(property.Value, null, path, isStored)
                : [];
        }

        if (isStored)
        {
            _storedMembers.Add((owner, member.Name), true);
        }

        // Without a setter, the skipped member may be a constant, which a new version may change.
        bool isData = member.IsLoaded || (_site.Member.HasSetter && TypeProblems.IsParameter(owner, member));
        return isData && _storedMembers.Contains((owner, member.Name))
            ? PartsOf(property.Value, owner.ShapeOf(member), path, isStored)
            : [];
    }

    private readonly record struct Site(TypeShape Owner, MemberShape Member)
    {
        public string Name => DroppedMembers.NameOf(Owner, Member.Json!.Name);
    }

    private readonly record struct Value(ulong[] Parts)
    {
        public ulong Hash => Parts.Aggregate(0UL, static (sum, part) => unchecked(sum + part));
    }
}
