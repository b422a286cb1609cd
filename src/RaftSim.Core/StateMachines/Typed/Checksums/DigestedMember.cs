using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Collects the <see cref="MemberChecksum"/> of one member, or of the items of one collection, for a
/// <see cref="StateChecksumWriter"/>. These objects form a tree, which grows as the writer meets the values. All levels of a
/// recursive type share their members, so those are comparable only while the type holds itself through the same members.
/// </summary>
internal sealed class DigestedMember
{
    private const int ConvertedNamesMax = 1_000;

    private readonly DigestedMember? _parent;
    private readonly List<DigestedMember> _all;
    private readonly TypeShape? _shape;
    private readonly string _path;
    private readonly ulong _collections;
    private readonly bool _omitsDefault;
    private readonly List<(byte[] Discriminator, Property[] Properties)> _kinds;
    private readonly SortedSet<ulong> _convertedNames = [];
    private uint _tokens;
    private ulong _sum;
    private ulong _zeros;

    private DigestedMember(DigestedMember? parent, TypeShape? shape, string path, ulong collections, bool omitsDefault)
    {
        _parent = parent;
        _all = parent?._all ?? [];
        _shape = shape;
        _path = path;
        _collections = collections;
        _omitsDefault = omitsDefault;
        _kinds = parent?.FindEnclosing(shape)?._kinds ?? [];
        Kind = shape?.Info.Kind ?? JsonTypeInfoKind.None;
        IsList = shape is not null && StateLayout.IsList(shape);
        IsFreeJson = shape is { IsFreeJson: true, IsReadAsJsonElement: false, HasCustomConverter: false };
        IsBytes = shape?.Info.Type == typeof(byte[]);
        DiscriminatorName = shape?.Info.PolymorphismOptions is { } kinds
            ? Encoding.UTF8.GetBytes(kinds.TypeDiscriminatorPropertyName)
            : null;
        _all.Add(this);
    }

    public JsonTypeInfoKind Kind { get; }

    /// <inheritdoc cref="StateLayout.IsList"/>
    public bool IsList { get; }

    /// <summary>Whether it holds JSON as it is, as a <see cref="JsonNode"/> does, so that its arrays are lists.</summary>
    public bool IsFreeJson { get; }

    public bool IsBytes { get; }

    /// <summary>The name of the property that has an object's kind; <see langword="null"/> if its type has no kinds.</summary>
    public byte[]? DiscriminatorName { get; }

    /// <summary>The items of this collection, or the values of this dictionary.</summary>
    public DigestedMember Items => field ??= new(
        this, _shape!.Element, _path + "[]", Prng.Hash(_collections, IsList ? 0 : (ulong)Kind), omitsDefault: false);

    /// <summary>The written members of an object without a discriminator.</summary>
    public Property[] Properties => field ??= PropertiesOfKind([], _shape!, "");

    /// <summary>The checksums of all members in the tree.</summary>
    public MemberChecksum[] Checksums =>
        [.. _all.Where(static one => one._convertedNames.Count < ConvertedNamesMax).SelectMany(static one => one.OwnChecksums())];

    public static DigestedMember RootOf(TypeShape state) => new(
        null, state, "State", Digest.Of(Encoding.UTF8.GetBytes(state.Info.Options.Encoder?.GetType().Name ?? "")), false);

    /// <summary>Returns the written members of an object, if a reader stands at the value of its discriminator.</summary>
    public Property[] PropertiesOfKind(ref Utf8JsonReader reader)
    {
        if (FindKind(reader.ValueSpan) is { } known)
        {
            return known;
        }

        string name = reader.TokenType == JsonTokenType.String ? reader.GetString()! : Encoding.UTF8.GetString(reader.ValueSpan);
        return PropertiesOfKind(reader.ValueSpan, _shape!.FindKind(name), $"({name})");
    }

    /// <summary>Adds a value.</summary>
    /// <param name="token">The type of its first token.</param>
    /// <param name="place">A hash of the keys and positions that lead to it.</param>
    /// <param name="value">Its checksum, without the members or items that have their own.</param>
    /// <param name="isZero">Whether it is 0 or false.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Add(JsonTokenType token, ulong place, ulong value, bool isZero)
    {
        _tokens |= 1U << (int)(token == JsonTokenType.True ? JsonTokenType.False : token);
        ref ulong sum = ref isZero ? ref _zeros : ref _sum;
        sum = unchecked(sum + Prng.Hash(place, value));
    }

    /// <summary>
    /// Adds the hash of a name inside a value that a converter has written. Another build may have added or removed a member
    /// there, so such values are comparable only with the same names. Too many of them are the keys of a dictionary.
    /// </summary>
    public void AddConvertedName(ulong name)
    {
        if (_convertedNames.Count < ConvertedNamesMax)
        {
            _convertedNames.Add(name);
        }
    }

    // Types of one family write equal values as the same text. A class of the user may be renamed, and a number widened.
    private static string FamilyOf(TypeShape? shape) => shape switch
    {
        { HasCustomConverter: true } => nameof(JsonConverter),
        { Info: { Kind: JsonTypeInfoKind.None, Type: { IsPrimitive: false } type } }
            when TypeFacts.IsFramework(type) && type != typeof(decimal) => type.Name,
        _ => "",
    };

    // Zeros have a checksum of their own, so that the other numbers stay comparable if only one build omits default values.
    private MemberChecksum[] OwnChecksums()
    {
        string family = FamilyOf(_shape);
        bool omitsOnlyZeros = family.Length == 0 && Kind == JsonTypeInfoKind.None && _shape?.EnumType is null;
        return
        [
            new(_path, FormOf($"{family} {_omitsDefault && !omitsOnlyZeros}"), _tokens, _sum),
            new(_path, FormOf($"{family} {_omitsDefault} zeros"), _tokens, _zeros),
        ];

        ulong FormOf(string text) => _convertedNames.Aggregate(Digest.Of(Encoding.UTF8.GetBytes(text), _collections), Prng.Hash);
    }

    private DigestedMember? FindEnclosing(TypeShape? shape) => _shape == shape ? this : _parent?.FindEnclosing(shape);

    private Property[]? FindKind(ReadOnlySpan<byte> discriminator)
    {
        foreach ((byte[] known, Property[] properties) in _kinds)
        {
            if (discriminator.SequenceEqual(known))
            {
                return properties;
            }
        }

        return null;
    }

    private Property[] PropertiesOfKind(ReadOnlySpan<byte> discriminator, TypeShape kind, string suffix)
    {
        if (FindKind(discriminator) is { } known)
        {
            return known;
        }

        // The outermost level names the members, because the order of a dictionary may decide which level is met first.
        DigestedMember owner = this;
        for (DigestedMember? outer = _parent; outer is not null; outer = outer._parent)
        {
            owner = outer._kinds == _kinds ? outer : owner;
        }

        Property[] properties = [.. kind.Members.Where(static member => member.Json is not null).Select(member => new Property(
            member.JsonName, Digest.Of(member.JsonName), member.IsLoaded ? owner.CreateMember(kind, member, suffix) : null))];
        _kinds.Add((discriminator.ToArray(), properties));
        return properties;
    }

    private DigestedMember CreateMember(TypeShape kind, MemberShape member, string suffix) => new(
        this,
        kind.ConvertedShapeOf(member),
        $"{_path}{suffix}.{member.Json!.Name}",
        Digest.Of(Encoding.UTF8.GetBytes(_shape!.RecursiveMembers), _collections),
        omitsDefault: member is { IgnoreCondition: JsonIgnoreCondition.WhenWritingDefault, Type.IsValueType: true });

    /// <summary>A member that an object writes.</summary>
    /// <param name="Name">Its name in JSON.</param>
    /// <param name="NameHash">A hash of that name.</param>
    /// <param name="Stored">Collects its values; <see langword="null"/> for a computed member.</param>
    internal sealed record Property(byte[] Name, ulong NameHash, DigestedMember? Stored);
}
