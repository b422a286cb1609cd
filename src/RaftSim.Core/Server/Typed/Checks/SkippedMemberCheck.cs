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

    /// <summary>Returns the first loss and the remedy; <see langword="null"/> if there is none, or if all are allowed.</summary>
    /// <param name="snapshot">The snapshot, which an overridden Load may read in a format of its own.</param>
    /// <param name="loaded">The state that was loaded from it.</param>
    /// <param name="root">The type of the state.</param>
    public static Loss? FindLoss(ReadOnlyMemory<byte> snapshot, object? loaded, TypeShape root)
    {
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
        if (lost is not [(TypeShape owner, MemberShape member), ..])
        {
            return null;
        }

        string message =
            $"the snapshot has data in {owner.Name}.{member.Name}, which is not read, because it has no public setter, and "
            + $"{ReadOnlyMembers.DescribeUnreadableType(member, owner)}. Correct that type, or go back to the previous "
            + "version. If the member is a constant, mark it [JsonIgnore]. To drop the data, set the environment variable "
            + DroppedMembers.AssignmentWith(lost.Select(static site => site.Name));
        return new(message, stored.Any(values => lost.Contains(values.Key) && values.Any(static value => value.WasReadEarlier)));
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
                bool isNothingStored = isStored && JsonValues.IsEmpty(value);
                TypeShape? type = shape.ShapeOf(member);
                IEnumerable<ulong> parts = isNothingStored ? [] : PartsOf(value, type, 0, new(isStored, member.HasSetter));
                values.Add((new(shape, member), new(Numbered(parts), isStored && LacksUnreadableMember(value, type))));
            }

            return true;
        });
        return values.ToLookup(static one => one.Site, static one => one.Value);
    }

    // Such a member is new, so the version that has stored the value did not have this reason to skip it.
    private static bool LacksUnreadableMember(JsonElement value, TypeShape? type)
    {
        bool lacksOne = false;
        JsonWalker.ForEachObject(value, type, (json, declared) =>
        {
            TypeShape owner = declared.DerivedTypeOf(json);
            lacksOne |= owner.LoadedMembers.Any(member =>
                member is { IsAlwaysWritten: true, HasConverter: false } && !json.TryGetProperty(member.JsonName, out _)
                && owner.ShapeOf(member) is { } shape && ReadOnlyMembers.FindUnreadableType(shape) is not null);
            return !lacksOne;
        });
        return lacksOne;
    }

    // Numbers equal parts, so that the additional item of one owner does not stand in for the missing one of another.
    private static ulong[] Numbered(IEnumerable<ulong> parts) =>
    [
        .. parts.CountBy(static part => part)
            .SelectMany(static same => Enumerable.Range(0, same.Value).Select(number => Prng.Hash(same.Key, (ulong)number))),
    ];

    private IEnumerable<ulong> PartsOf(JsonElement json, TypeShape? shape, ulong path, Origin origin) => json.ValueKind switch
    {
        JsonValueKind.Undefined or JsonValueKind.Null => [],
        JsonValueKind.Number when json.TryGetDecimal(out decimal number) =>
            [Digest.Of(Encoding.UTF8.GetBytes(number.ToString("G29", CultureInfo.InvariantCulture)), path)],
        JsonValueKind.Array =>
            json.EnumerateArray().SelectMany(item => PartsOf(item, shape?.Element, Prng.Hash(path, 1), origin)),
        JsonValueKind.Object when json.TryGetProperty("$values"u8, out JsonElement items) =>
            PartsOf(items, shape, path, origin),
        JsonValueKind.Object => PartsOfObject(json, shape?.DerivedTypeOf(json), path, origin),
        _ => [Digest.Of(JsonMarshal.GetRawUtf8Value(json), path)],
    };

    // The name of the type stands for its discriminator.
    private IEnumerable<ulong> PartsOfObject(JsonElement json, TypeShape? type, ulong path, Origin origin) =>
        json.EnumerateObject().SelectMany(property => PartsOf(property, type, path, origin))
            .Append(Digest.Of(Encoding.UTF8.GetBytes(type?.Name ?? ""), path));

    // References are numbered anew, and a member that is not loaded may depend on a clock or a culture.
    private IEnumerable<ulong> PartsOf(JsonProperty property, TypeShape? owner, ulong path, Origin origin)
    {
        if (property.NameEquals("$id"u8) || property.NameEquals("$ref"u8))
        {
            return [];
        }

        path = Digest.Of(JsonMarshal.GetRawUtf8PropertyName(property), path);
        if (owner?.Info.Kind != JsonTypeInfoKind.Object)
        {
            return PartsOf(property.Value, owner?.Element, path, origin);
        }

        if (owner.MemberOf(property) is not { } member)
        {
            return owner.HasExtensionData && !JsonValues.IsEmpty(property.Value)
                ? PartsOf(property.Value, null, path, origin)
                : [];
        }

        if (origin.IsStored)
        {
            _storedMembers.Add((owner, member.Name), true);
        }

        // A constructor's argument is data, too. But a skipped member without a setter may be a constant that a version changes.
        bool isData = member.IsLoaded || (origin.HasSetter && IsArgument(owner, member));
        return isData && _storedMembers.Contains((owner, member.Name))
            ? PartsOf(property.Value, owner.ShapeOf(member), path, origin)
            : [];
    }

    private static bool IsArgument(TypeShape owner, MemberShape member) =>
        !TypeFacts.IsFramework(owner.Info.Type) && !owner.Info.Type.IsAbstract && TypeProblems.IsParameter(owner, member);

    /// <summary>Stored data that the loaded state lacks.</summary>
    /// <param name="Message">Names the member and the remedy.</param>
    /// <param name="WasReadEarlier">Whether a stored object lacks an always-written member whose type cannot be read.</param>
    internal sealed record Loss(string Message, bool WasReadEarlier);

    // Whether a value is from the snapshot, and whether the skipped member that holds it has a setter.
    private readonly record struct Origin(bool IsStored, bool HasSetter);

    private readonly record struct Site(TypeShape Owner, MemberShape Member)
    {
        public string Name => DroppedMembers.NameOf(Owner, Member.Json!.Name);
    }

    private readonly record struct Value(ulong[] Parts, bool WasReadEarlier)
    {
        public ulong Hash => Parts.Aggregate(0UL, static (sum, part) => unchecked(sum + part));
    }
}
