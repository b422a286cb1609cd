using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftSim.Core.Tests.Server.Values;

/// <summary>Each property draws a value of one type that System.Text.Json supports. A new property is tested at once.</summary>
/// <param name="round">Selects one of each property's choices. <see cref="Rounds"/> consecutive rounds select all.</param>
/// <param name="prng">Fills the choices that are random.</param>
internal sealed class Samples(int round, Prng prng)
{
    public const int Rounds = 9;

    private static readonly Comparer<decimal> _byScale = Comparer<decimal>.Create(static (a, b) => a.Scale - b.Scale);

    public Box<bool> Bool => Of(false, true);
    public Box<byte> Byte => Of(byte.MinValue, byte.MaxValue, (byte)Bits());
    public Box<sbyte> SByte => Of<sbyte>(0, sbyte.MinValue, sbyte.MaxValue, (sbyte)Bits());
    public Box<short> Int16 => Of<short>(0, short.MinValue, short.MaxValue, (short)Bits());
    public Box<ushort> UInt16 => Of(ushort.MinValue, ushort.MaxValue, (ushort)Bits());
    public Box<int> Int32 => Of(0, int.MinValue, int.MaxValue, (int)Bits());
    public Box<uint> UInt32 => Of(0u, uint.MaxValue, (uint)Bits());
    public Box<long> Int64 => Of(0, long.MinValue, long.MaxValue, (1L << 53) + 1, Bits());
    public Box<ulong> UInt64 => Of(0ul, ulong.MaxValue, (ulong)Bits());
    public Box<Int128> Signed128 => Of(0, Int128.MinValue, Int128.MaxValue, (Int128)Bits() * Bits());
    public Box<UInt128> Unsigned128 => Of(UInt128.Zero, UInt128.MaxValue, new((ulong)Bits(), (ulong)Bits()));
    public Box<Half> Float16 => Of(
        Half.Zero, Half.NegativeZero, Half.Epsilon, Half.MaxValue, Half.NaN, BitConverter.Int16BitsToHalf((short)Bits()));
    public Box<float> Float32 => Of(
        0, -0f, float.Epsilon, float.MinValue, float.PositiveInfinity, BitConverter.Int32BitsToSingle((int)Bits()));
    public Box<double> Float64 => Of(
        0, -0d, double.Epsilon, double.MaxValue, double.NaN, double.NegativeInfinity, BitConverter.Int64BitsToDouble(Bits()));
    public Box<decimal> Decimal => Of(0m, 0.00m, decimal.Negate(0m), 1.10m, 1e-28m, decimal.MinValue, decimal.MaxValue, Amount());
    public Box<char> Char => Of('\0', '"', '\uD83D', char.MaxValue, (char)Bits());
    public Box<string> String => Of(null, "", " \0\"\\\n<+\u2028", "\U0001F600", "a\uD83D", "2030-01-02T03:04:05Z", Text());
    public Box<DayOfWeek> Enum => Of(DayOfWeek.Sunday, DayOfWeek.Friday, (DayOfWeek)Bits());
    public Box<FileShare> Flags => Of(FileShare.None, FileShare.Read | FileShare.Delete, (FileShare)(-1));
    public Box<Guid> Id => Of(Guid.Empty, Guid.AllBitsSet, new([.. Enumerable.Range(0, 16).Select(_ => (byte)Bits())]));
    public Box<DateTime> Time => Of(
        DateTime.MinValue, DateTime.MaxValue, new(0, DateTimeKind.Utc), Clock(DateTimeKind.Utc),
        Clock(DateTimeKind.Unspecified), Clock(DateTimeKind.Utc).ToLocalTime());
    public Box<DateTimeOffset> TimeWithOffset => Of(
        DateTimeOffset.MinValue, DateTimeOffset.MaxValue, DateTimeOffset.MinValue.ToOffset(TimeSpan.FromHours(14)), Moment());
    public Box<DateOnly> Date => Of(DateOnly.MinValue, DateOnly.MaxValue, DateOnly.FromDateTime(Clock(DateTimeKind.Utc)));
    public Box<TimeOnly> TimeOfDay => Of(TimeOnly.MinValue, TimeOnly.MaxValue, TimeOnly.FromDateTime(Clock(DateTimeKind.Utc)));
    public Box<TimeSpan> Span => Of(TimeSpan.Zero, TimeSpan.MinValue, TimeSpan.MaxValue, new(Bits()));
    public Box<Version> Version => Of<Version>(null, new(0, 0), new(1, 2, 0), new(1, 0, 0, int.MaxValue));
    public Box<Uri> Uri => Of<Uri>(
        null, new("", UriKind.Relative), new("../a b", UriKind.Relative), new("HTTP://Example.com:80/%7e/../é?a=+#b"),
        new("file:///var/a.txt"), new(OperatingSystem.IsWindows() ? @"C:\a.txt" : "/var/a.txt"));
    public Box<int?> NullableInt32 => Of<int?>(null, 0, (int)Bits());
    public Box<decimal?> NullableDecimal => Of<decimal?>(null, 0.00m, Amount());
    public Box<DateTime?> NullableTime => Of<DateTime?>(null, new(0, DateTimeKind.Utc), Clock(DateTimeKind.Utc).ToLocalTime());

    public NullableBytes NullableBytes => new() { Value = Pick(null, [], Bytes()) };
    public UnannotatedBytes UnannotatedBytes => new() { Value = Pick(null, [], Bytes()) };
    public Box<List<byte[]?>> BytesAsItems => Of<List<byte[]?>>(null, [[], Bytes()], [Bytes(), null]);
    public Box<Dictionary<string, byte[]?>> BytesAsValues =>
        Of<Dictionary<string, byte[]?>>(new() { ["a"] = [] }, new() { ["a"] = null });
    public Box<Memory<byte>> ByteMemory => Of<Memory<byte>>(Memory<byte>.Empty, Bytes());
    public Box<ReadOnlyMemory<byte>> ReadOnlyByteMemory => Of(ReadOnlyMemory<byte>.Empty, Bytes().AsMemory(1));
    public Box<Memory<int>> Memory => Of<Memory<int>>(Memory<int>.Empty, Numbers());
    public Box<ReadOnlyMemory<int>> ReadOnlyMemory => Of<ReadOnlyMemory<int>>(ReadOnlyMemory<int>.Empty, Numbers());

    public Box<JsonElement> Element => Of(default, JsonElement.Parse("null"), JsonElement.Parse("{}"), JsonElement.Parse(Json()));
    public Box<JsonElement?> NullableElement => Of<JsonElement?>(null, JsonElement.Parse("null"), JsonElement.Parse(Json()));
    public Box<JsonDocument> Document => Of(null, JsonDocument.Parse("null"), JsonDocument.Parse(Json()));
    public Box<JsonNode> Node => Of(null, JsonNode.Parse("[]"), JsonNode.Parse(Json()));
    public Box<JsonObject> NodeObject => Of<JsonObject>(null, [], new() { ["at"] = DateTimeOffset.UnixEpoch, ["b"] = null });
    public Box<JsonArray> NodeArray => Of<JsonArray>(null, [], new(Amount(), null, Text()));
    public Box<JsonValue> NodeValue => Of(null, JsonValue.Create(Amount()), JsonValue.Create(Text()));

    public Box<int[]> Array => Of(null, [], Numbers());
    public Box<int[]?[]> JaggedArray => Of<int[]?[]>([[]], [Numbers(), [], Numbers()], [null]);
    public Box<List<string?>> List => Of<List<string?>>(null, [], ["", Text()], [Text(), null]);
    public Box<List<int?>> NullableItems => Of<List<int?>>([0], [null, (int)Bits()]);
    public Box<LinkedList<int>> LinkedList => Of<LinkedList<int>>(null, [], new(Numbers()));
    public Box<Queue<int>> Queue => Of<Queue<int>>(null, [], new(Numbers()));
    public Box<Stack<int>> Stack => Of<Stack<int>>(null, [], new(Numbers()));
    public Box<Collection<int>> Collection => Of<Collection<int>>(null, [], [.. Numbers()]);
    public Box<ObservableCollection<int>> Observable => Of<ObservableCollection<int>>(null, [], [.. Numbers()]);
    public Box<HashSet<string>> Set => Of<HashSet<string>>(null, [], ["a", "A", Text()], new(StringComparer.OrdinalIgnoreCase));
    public Box<SortedSet<decimal>> SortedSet => Of<SortedSet<decimal>>(null, [], [1, Amount()], new(_byScale) { 1.0m, 1.00m });
    public Box<ConcurrentQueue<int>> ConcurrentQueue => Of<ConcurrentQueue<int>>(null, [], new(Numbers()));
    public Box<ConcurrentStack<int>> ConcurrentStack => Of<ConcurrentStack<int>>(null, [], new(Numbers()));
    public Box<ImmutableArray<int>> ImmutableArray => Of<ImmutableArray<int>>(default, [], [.. Numbers()]);
    public Box<ImmutableList<int>> ImmutableList => Of<ImmutableList<int>>(null, [], [.. Numbers()]);
    public Box<ImmutableQueue<int>> ImmutableQueue => Of<ImmutableQueue<int>>(null, [], [.. Numbers()]);
    public Box<ImmutableHashSet<int>> ImmutableSet => Of<ImmutableHashSet<int>>(null, [], [.. Numbers()]);
    public Box<ImmutableSortedSet<int>> ImmutableSortedSet => Of<ImmutableSortedSet<int>>(null, [], [.. Numbers()]);
    public Box<IEnumerable<int>> AsEnumerable => Of<IEnumerable<int>>(null, Numbers(), new Stack<int>(Numbers()));
    public Box<ICollection<int>> AsCollection => Of<ICollection<int>>(null, [], Numbers());
    public Box<IList<int>> AsList => Of<IList<int>>(null, [], Numbers());
    public Box<IReadOnlyCollection<int>> AsReadOnlyCollection => Of<IReadOnlyCollection<int>>(null, [], Numbers());
    public Box<IReadOnlyList<int>> AsReadOnlyList => Of<IReadOnlyList<int>>(null, [], Numbers());
    public Box<ISet<int>> AsSet => Of<ISet<int>>(null, new HashSet<int>(), Numbers().ToHashSet());
    public Box<IImmutableList<int>> AsImmutableList => Of<IImmutableList<int>>(null, [], [.. Numbers()]);
    public Box<IImmutableQueue<int>> AsImmutableQueue => Of<IImmutableQueue<int>>(null, [], [.. Numbers()]);
    public Box<IImmutableSet<int>> AsImmutableSet => Of<IImmutableSet<int>>(null, [], [.. Numbers()]);

    public Box<Dictionary<string, int>> Dictionary => Of<Dictionary<string, int>>(
        null, [], Pairs(), new() { ["a\uD83D"] = 1 }, new(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 });
    public Box<SortedDictionary<string, int>> SortedDictionary => Of<SortedDictionary<string, int>>(null, [], new(Pairs()));
    public Box<SortedList<string, int>> SortedList => Of<SortedList<string, int>>(null, [], new(Pairs()));
    public Box<OrderedDictionary<string, int>> Ordered => Of<OrderedDictionary<string, int>>(null, [], new(Pairs()));
    public Box<ConcurrentDictionary<string, int>> Concurrent => Of<ConcurrentDictionary<string, int>>(null, [], new(Pairs()));
    public Box<ImmutableDictionary<string, int>> Immutable => Of(null, Pairs().ToImmutableDictionary());
    public Box<ImmutableSortedDictionary<string, int>> ImmutableSorted => Of(null, Pairs().ToImmutableSortedDictionary());
    public Box<IDictionary<string, int>> AsDictionary => Of<IDictionary<string, int>>(null, Pairs());
    public Box<IReadOnlyDictionary<string, int>> AsReadOnlyDictionary => Of<IReadOnlyDictionary<string, int>>(null, Pairs());
    public Box<IImmutableDictionary<string, int>> AsImmutableDictionary =>
        Of<IImmutableDictionary<string, int>>(null, Pairs().ToImmutableDictionary());
    public Box<Dictionary<decimal, int>> DecimalKeys => KeyOf(Decimal);
    public Box<Dictionary<double, int>> Float64Keys => KeyOf(Float64);
    public Box<Dictionary<DateTime, int>> TimeKeys => KeyOf(Time);
    public Box<Dictionary<DayOfWeek, int>> EnumKeys => KeyOf(Enum);
    public Box<Dictionary<Guid, int>> IdKeys => KeyOf(Id);

    public Box<KeyValuePair<string, int>> Pair => Of(KeyValuePair.Create("", 0), KeyValuePair.Create(Text(), (int)Bits()));
    public Box<Tuple<int, string>> Tuple => Of<Tuple<int, string>>(null, new(0, ""), new((int)Bits(), Text()));
    public Box<Point> Struct => Of(default, new Point(0, 1), new Point((int)Bits(), (int)Bits()));
    public Box<Figure> Derived => Of<Figure>(null, new Label(Text(), null), new Label("", new Label("a", null)));
    public Tags InitializedComparer => new() { Names = { "a", Text() } };

    public static bool IsCustomComparer(object? fact) => Equals(fact, _byScale) || Equals(fact, StringComparer.OrdinalIgnoreCase);

    private static Box<Dictionary<T, int>> KeyOf<T>(Box<T> key) where T : struct => new() { Value = new() { [key.Value] = 1 } };

    private T Pick<T>(params T[] choices)
    {
        Assert.InRange(choices.Length, 2, Rounds);
        return choices[round % choices.Length];
    }

    private Box<T> Of<T>(params T?[] choices) => new() { Value = Pick(choices) };

    private long Bits() => (long)prng.NextUInt64();

    private int[] Numbers() => [.. Enumerable.Range(0, 2 + (int)prng.Below(4)).Select(_ => (int)Bits())];

    private byte[] Bytes() => [.. Numbers().Select(static number => (byte)number)];

    private string Text() => string.Concat(Numbers().Select(_ => (char)prng.Below(prng.Chance(1, 2) ? 0x80ul : 0xD800)));

    private decimal Amount() => new((int)Bits(), (int)Bits(), (int)Bits(), prng.Chance(1, 2), (byte)prng.Below(29));

    // A local time near the limits of DateTime would depend on the machine's time zone.
    private DateTime Clock(DateTimeKind kind) => new(DateTime.UnixEpoch.Ticks + (long)prng.Below(1ul << 55), kind);

    private DateTimeOffset Moment() => new(Clock(DateTimeKind.Unspecified), TimeSpan.FromMinutes((int)prng.Below(1681) - 840));

    private string Json() => $$"""{ "b": [1.10, -0, 1e999, null, "+\u00e9"], "a": {{(ulong)Bits()}} }""";

    private Dictionary<string, int> Pairs() => new() { ["b"] = 0, [""] = 1, ["B"] = 2, ["$type"] = 3, [Text()] = (int)Bits() };
}
