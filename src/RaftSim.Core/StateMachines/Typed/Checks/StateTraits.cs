using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Finds the four losses of a state that neither its types nor its JSON show: an undeclared subclass, half of a surrogate pair,
/// a mutable object in two places, and a comparer. Only the constructor blocks commands.
/// </summary>
internal sealed class StateTraits
{
    // A sealed type without setters has none of these traits, so its objects are not even enumerated.
    private static readonly ValueWalk _walk = new(
        static shape => shape.Element is not null
            || (shape.Info is { Kind: JsonTypeInfoKind.Object, Type.IsValueType: false }
                && (!shape.Info.Type.IsSealed || shape.HasMutableMembers)),
        entersLazy: true);

    private readonly TypeShape _root;
    private readonly string? _halfSurrogate;
    private readonly SharedObjects? _shared;
    private readonly LostComparers _comparers = new();
    private readonly Action _completeRecord;
    private string? _subclass;

    /// <summary>Records the traits of the live state. It must be called before the next command.</summary>
    /// <param name="live">The state.</param>
    /// <param name="root">Its type.</param>
    /// <param name="snapshot">Its JSON.</param>
    public StateTraits(object? live, TypeShape root, ReadOnlySpan<byte> snapshot)
    {
        _root = root;
        _halfSurrogate = OffsetOfReplacement(snapshot) < 0
            ? null
            : new ValueWalk(HalfSurrogates.MayOccurIn, entersLazy: true)
                .Find(live, root, static (text, _, _) => HalfSurrogates.ProblemOf(text));
        _shared = root.Info.Options.ReferenceHandler == ReferenceHandler.Preserve ? null : new(_walk);
        _completeRecord = _walk.Begin(live, root, Record);
    }

    /// <summary>Returns where JSON has the first U+FFFD that may replace half of a surrogate pair, or -1.</summary>
    public static int OffsetOfReplacement(ReadOnlySpan<byte> json) => json.IndexOf(@"\uFFFD"u8);

    public static string DescribeSubclass(object value, Type declared) =>
        $" is a {TypeFacts.NameOf(value.GetType())}, but loads as {TypeFacts.NameOf(declared)}: "
        + "add [JsonDerivedType] with a discriminator for it";

    /// <summary>Describes the first loss; <see langword="null"/> if there is none.</summary>
    /// <param name="copy">The state as it loads from its snapshot.</param>
    /// <param name="allowsSharing">Whether any object may be shared, and not only a constant.</param>
    /// <param name="warn">Receives the shared objects that are allowed, each with its member.</param>
    public string? FindLoss(object? copy, bool allowsSharing, Action<object?, string> warn)
    {
        _completeRecord();
        return _subclass ?? _halfSurrogate ?? _shared?.FindLoss(allowsSharing, warn) ?? _comparers.FindLoss(copy, _root, _walk);
    }

    private string? Record(object value, TypeShape declared, MemberShape? holder)
    {
        TypeShape shape = declared.DerivedTypeOf(value);
        if (shape.Element is not null)
        {
            _comparers.Record(value, declared, holder);
        }
        else if (value.GetType() != shape.Info.Type)
        {
            _subclass ??= $" has an object in {TypeFacts.NameOfHolder(holder?.Member)} that"
                + DescribeSubclass(value, shape.Info.Type);
        }

        _shared?.Record(value, shape, holder);
        return null;
    }
}
