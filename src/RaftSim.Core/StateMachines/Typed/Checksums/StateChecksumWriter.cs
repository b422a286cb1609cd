using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// A buffer writer that computes the <see cref="StateChecksums"/> of a typed state from its JSON, in one pass. They depend on the
/// order of a list, but not on that of a set or dictionary. They leave out computed members, which may read a clock, and do not
/// tell a null member from a missing one. Servers store and exchange them, so the algorithm must never change.
/// </summary>
/// <remarks>
/// A large state is digested only at a start and at a stop, which tiered compilation would spend in unoptimized code.
/// </remarks>
internal sealed class StateChecksumWriter : JsonTokenWriter
{
    private const int DepthMax = 1_000;

    private readonly DigestedMember _root;
    private Container _current;

    public StateChecksumWriter(TypeShape state)
        : base(Math.Max(DepthMax, state.Info.Options.MaxDepth))
    {
        _root = DigestedMember.RootOf(state);
        _current = new(null) { Kind = ContainerKind.Set, Next = _root };
    }

    private enum ContainerKind
    {
        // The items are told apart by their keys, by their positions, or not at all.
        Dictionary,
        List,
        Set,
        Object,
    }

    /// <summary>Returns the checksums of a saved state.</summary>
    public static StateChecksums Of(ReadOnlySpan<byte> json, TypeShape state)
    {
        StateChecksumWriter digest = new(state);
        digest.AddDocument(json);
        return new(digest._current.Sum, digest._root.Checksums);
    }

    /// <summary>Returns the checksums of all that was written.</summary>
    public StateChecksums Complete()
    {
        AddRest();
        return new(_current.Sum, _root.Checksums);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    protected override void AddToken(ref Utf8JsonReader reader)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.PropertyName when _current.Kind == ContainerKind.Object:
                BeginMember(ref reader);
                break;
            case JsonTokenType.PropertyName:
                _current.Key = HashOf(reader.ValueSpan, reader.TokenType);
                _current.Converted?.AddConvertedName(_current.Key);
                break;
            case JsonTokenType.StartObject or JsonTokenType.StartArray:
                Open(reader.TokenType);
                break;
            case JsonTokenType.EndObject or JsonTokenType.EndArray:
                Close(reader.TokenType);
                break;
            default:
                AddScalar(ref reader);
                break;
        }
    }

    // Unlike Digest.Of, it takes the last bytes as one word, because most values are short.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong HashOf(ReadOnlySpan<byte> text, JsonTokenType token)
    {
        ulong sum = ((ulong)text.Length << 8) | (ulong)token;
        for (; text.Length > sizeof(ulong); text = text[sizeof(ulong)..])
        {
            sum = Prng.Hash(sum, BinaryPrimitives.ReadUInt64LittleEndian(text));
        }

        ulong last = 0;
        foreach (byte value in text)
        {
            last = (last << 8) | value;
        }

        return Prng.Hash(sum, last);
    }

    // A decimal keeps the zeros of 1.20, which a double of the same value lacks.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ReadOnlySpan<byte> WithoutTrailingZeros(ReadOnlySpan<byte> number) =>
        number[^1] == '0' && number.Contains((byte)'.') && !number.ContainsAny("eE"u8)
            ? number.TrimEnd((byte)'0').TrimEnd((byte)'.')
            : number;

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void BeginMember(ref Utf8JsonReader reader)
    {
        Container owner = _current;
        owner.IsAtDiscriminator = owner.Member!.DiscriminatorName is { } name && reader.ValueTextEquals(name);
        DigestedMember.Property? property = owner.IsAtDiscriminator ? null : owner.Find(ref reader);

        // An unknown name is one of extension data.
        owner.Key = property?.NameHash ?? HashOf(reader.ValueSpan, reader.TokenType);
        owner.Next = property?.Stored;
        owner.IsAtComputedMember = property is { Stored: null };
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddScalar(ref Utf8JsonReader reader)
    {
        Container owner = _current;
        JsonTokenType token = reader.TokenType;
        ReadOnlySpan<byte> text = reader.ValueSpan;
        ulong value = HashOf(text, token);
        if (owner.IsAtDiscriminator)
        {
            owner.Properties = owner.Member!.PropertiesOfKind(ref reader);
            owner.Keys = value;
            return;
        }

        // System.Text.Json 10 has saved a null array of bytes as an empty one.
        if (token == JsonTokenType.Null || (text.IsEmpty && owner.Next is { IsBytes: true }))
        {
            owner.EndItem(null);
            return;
        }

        ReadOnlySpan<byte> plain = token == JsonTokenType.Number ? WithoutTrailingZeros(text) : text;
        bool isZero = token == JsonTokenType.False || (token == JsonTokenType.Number && plain is [(byte)'0']);
        owner.Next?.Add(token, owner.PlaceOfItem, plain.Length == text.Length ? value : HashOf(plain, token), isZero);
        owner.EndItem(value);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Open(JsonTokenType token)
    {
        Container outer = _current;
        DigestedMember? member = outer.Next;
        bool isFreeJson = member?.IsFreeJson ?? outer.IsFreeJson;
        (ContainerKind kind, DigestedMember? items) = (token, member?.Kind) switch
        {
            (JsonTokenType.StartObject, JsonTypeInfoKind.Object) => (ContainerKind.Object, null),
            (JsonTokenType.StartObject, JsonTypeInfoKind.Dictionary) => (ContainerKind.Dictionary, member!.Items),
            (JsonTokenType.StartObject, _) => (ContainerKind.Dictionary, null),
            (_, JsonTypeInfoKind.Enumerable) => (member!.IsList ? ContainerKind.List : ContainerKind.Set, member.Items),

            // A converter may write a hash set as an array.
            _ => (isFreeJson ? ContainerKind.List : ContainerKind.Set, null),
        };
        _current = outer.Inner ??= new(outer);
        _current.Begin(kind, member, items, isFreeJson);
        _current.Converted = member is { Kind: JsonTypeInfoKind.None, IsFreeJson: false } ? member : outer.Converted;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Close(JsonTokenType token)
    {
        Container closed = _current;
        _current = closed.Outer!;

        // An object that omits all of its members still has them.
        closed.Properties ??= closed.Kind == ContainerKind.Object ? closed.Member!.Properties : null;
        ulong keys = Prng.Hash(closed.Keys, (ulong)token);
        ulong whole = Prng.Hash(keys, closed.Sum);
        bool hasOwnMembers = closed.Kind == ContainerKind.Object || closed.Next is not null;
        closed.Member?.Add(token, closed.Place, hasOwnMembers ? keys : whole, isZero: false);
        _current.EndItem(whole);
    }

    // An open object or array. There is one instance for each depth.
    private sealed class Container(Container? outer)
    {
        private int _nextProperty;

        public Container? Outer => outer;

        public Container? Inner { get; set; }

        public ContainerKind Kind { get; set; }

        // The member that holds it, and the one that its next item belongs to. Null inside a converted or computed value.
        public DigestedMember? Member { get; private set; }

        public DigestedMember? Next { get; set; }

        // The member whose converter has written it.
        public DigestedMember? Converted { get; set; }

        public DigestedMember.Property[]? Properties { get; set; }

        public bool IsFreeJson { get; private set; }

        public bool IsAtDiscriminator { get; set; }

        public bool IsAtComputedMember { get; set; }

        // The hash of the next item's name, or its position in a list.
        public ulong Key { get; set; }

        // A hash of the keys and positions that lead to it.
        public ulong Place { get; private set; }

        public ulong PlaceOfItem => Prng.Hash(Place, Key);

        // The kind of an object, the keys of a dictionary, or the number of items of any other collection.
        public ulong Keys { get; set; }

        // The checksum of its items.
        public ulong Sum { get; private set; }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Begin(ContainerKind kind, DigestedMember? member, DigestedMember? items, bool isFreeJson)
        {
            Kind = kind;
            Member = member;
            Next = items;
            IsFreeJson = isFreeJson;
            Place = outer!.PlaceOfItem;
            Properties = null;
            IsAtDiscriminator = false;
            IsAtComputedMember = false;
            Key = 0;
            Keys = 0;
            Sum = 0;
            _nextProperty = 0;
        }

        // The serializer writes the members in their order, so the first one that is tried is usually right.
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public DigestedMember.Property? Find(ref Utf8JsonReader reader)
        {
            DigestedMember.Property[] properties = Properties ??= Member!.Properties;
            for (int tried = 0; tried < properties.Length; tried++)
            {
                _nextProperty = _nextProperty < properties.Length ? _nextProperty : 0;
                DigestedMember.Property property = properties[_nextProperty++];
                if (reader.ValueTextEquals(property.Name))
                {
                    return property;
                }
            }

            return null;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void EndItem(ulong? value)
        {
            unchecked
            {
                Sum += value is { } known && !IsAtComputedMember ? Prng.Hash(Key, known) : 0;
                Keys += Kind switch { ContainerKind.Object => 0, ContainerKind.Dictionary => Key, _ => 1 };
                Key += Kind == ContainerKind.List ? 1UL : 0;
            }
        }
    }
}
