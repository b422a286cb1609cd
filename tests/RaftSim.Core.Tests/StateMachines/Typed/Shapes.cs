using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftSim.Core.Tests.Server;

/// <summary>The types that the tests of typed state machines serialize.</summary>
internal static partial class Shapes
{
    internal sealed class Box<T>
    {
        public T? Value { get; set; }
    }

    internal sealed class Basket
    {
        public List<string> Items { get; } = [];
    }

    internal sealed record Shop(string Name)
    {
        private readonly List<int> _sales = [];

        public List<string> Tags { get; } = ["new", "open"];

        public Dictionary<string, Basket> Baskets { get; } = new(StringComparer.OrdinalIgnoreCase) { ["first"] = new() };

        public ISet<int> Set { get; } = new HashSet<int>();

        public SortedSet<long> Sorted { get; } = [];

        public Queue<int> Queue { get; } = new();

        public LinkedList<int> Linked { get; } = new();

        public Stack<int> Undo { get; } = new();

        public int[] Slots { get; } = new int[2];

        public byte[] Flags { get; } = new byte[2];

        public Counter Counter { get; } = new();

        public IReadOnlyList<int> Sales => _sales;

        public IEnumerable<string> View => Tags;

        public void Sell(int price) => _sales.Add(price);
    }

    internal sealed class Counter
    {
        public int Count { get; private set; }

        public Point? At { get; internal set; }

        public Stack<int> History { get; } = new();

        public void Increment() => History.Push(Count++);
    }

    internal record struct Point
    {
        public int X { get; internal set; }
    }

    internal sealed class Comparers
    {
        public Dictionary<string, int> Names { get; set; } = new(StringComparer.OrdinalIgnoreCase);

        public SortedSet<int> Descending { get; init; } = new(Comparer<int>.Create((a, b) => b.CompareTo(a)));

        public ImmutableDictionary<string, int> Frozen { get; set; } =
            ImmutableDictionary.Create<string, int>(StringComparer.OrdinalIgnoreCase);
    }

    internal sealed class Indexed : IJsonOnDeserialized
    {
        public List<int> Items { get; } = [];

        [JsonIgnore]
        public int Sum { get; set; }

        public void OnDeserialized() => Sum += Items.Sum();
    }

    // Makes up for the serializer by itself.
    internal sealed class SelfRepairing : IJsonOnDeserialized
    {
        public Stack<int> Stack { get; set; } = new();

        public List<int> Copy { get; } = [];

        public int Sum { get; private set; }

        public void OnDeserialized()
        {
            Stack = new(Stack);
            Copy.AddRange(Stack);
            Sum += Stack.Sum();
        }
    }

    internal sealed class Correct
    {
        private static readonly List<string> _allUnits = ["kg"];
        private readonly Lock _gate = new();
        private int _backed;

        [JsonIgnore]
        private List<int>? _sorted;

        public List<int> Items { get; set; } = [];

        public int Backed
        {
            get => _backed;
            set
            {
                lock (_gate)
                {
                    _backed = value;
                }
            }
        }

#pragma warning disable CA1822 // Static members are not written.
        public int Version => 2;

        public List<string> Units => _allUnits;
#pragma warning restore CA1822

        public IReadOnlyList<int> View => Items;

        public IEnumerable<int> Even => Items.Where(item => item % 2 == 0);

        public BigInteger Total => Items.Sum();

        [JsonIgnore]
        public List<int> Sorted => _sorted ??= [.. Items.Order()];

        [JsonIgnore]
        public int Hits { get; set; }

        [JsonConverter(typeof(BigConverter))]
        public BigInteger Big { get; set; }

        public IReadOnlyList<Result> Results { get; set; } = [];

        public ConcurrentDictionary<string, byte[]> Blobs { get; set; } = new(StringComparer.Ordinal);

        public ImmutableHashSet<Box<int>> Unordered { get; set; } = [];

        public KeyValuePair<int, DateTimeOffset>? Pair { get; set; }

        public IReadOnlyDictionary<int, DayOfWeek> Days { get; set; } = ImmutableSortedDictionary<int, DayOfWeek>.Empty;

        public Memory<int> Memory { get; set; }

        public JsonElement? Element { get; set; }
    }

    internal sealed class BigConverter : JsonConverter<BigInteger>
    {
        public override BigInteger Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.GetBytesFromBase64());

        public override void Write(Utf8JsonWriter writer, BigInteger value, JsonSerializerOptions options) =>
            writer.WriteBase64StringValue(value.ToByteArray());
    }

    internal sealed class PublicField
    {
        public int Count;
    }

    internal sealed class PrivateField
    {
        private int _next;

        public string Prefix { get; set; } = "";

        public int Issued => _next;

        public void Issue() => _next++;
    }

    internal sealed class Encapsulated
    {
        private readonly List<int> _entries = [];

        public void Add(int entry) => _entries.Add(entry);
    }

    internal sealed class Wrapped
    {
        private readonly List<int> _items = [];

        public Wrapped() => Items = _items.AsReadOnly();

        public IReadOnlyList<int> Items { get; }

        public void Add(int item) => _items.Add(item);
    }

    internal sealed class WrappedWithSetter
    {
        private readonly List<int> _items = [];

        public WrappedWithSetter() => Items = _items.AsReadOnly();

        public IReadOnlyList<int> Items { get; set; }

        public void Add(int item) => _items.Add(item);
    }

    internal readonly struct Money(int cents)
    {
        public int Amount { get; } = cents;
    }

    internal record struct Route(int Id)
    {
        public List<int> Stops { get; } = [];
    }

    internal sealed class Extensible
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement> Rest { get; } = [];
    }

    internal sealed class Cached
    {
        [JsonIgnore]
        public readonly List<short> Limits = [1];

        [JsonIgnore]
        private int? _sum;

        public List<int> Items { get; set; } = [];

        public int Sum() => _sum ??= Items.Sum();
    }

    internal sealed class Unbound
    {
        public Unbound() { }

        public Unbound(int id) => Id = id;

        public int Id { get; }
    }

    internal sealed class Omitted
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public int Lives { get; set; } = 3;
    }

    internal sealed class Page : List<int>
    {
        public int Number { get; set; }
    }

    internal sealed class Node
    {
        public Node? Next { get; set; }

        public List<Node> Children { get; } = [];
    }

    internal interface IPet;

    internal record Animal(string Name);

    internal sealed record Dog(string Name, int Tricks) : Animal(Name), IPet;

    [JsonDerivedType(typeof(Ticket), "ticket")]
    [JsonDerivedType(typeof(Waitlisted), 2)]
    [JsonDerivedType(typeof(Denied), "denied")]
    internal abstract record Result;

    internal sealed record Ticket(int Seat, string? Code) : Result;

    internal sealed record Waitlisted(int Seat, string? Code) : Result;

    internal sealed record Denied(string Reason) : Result;

    [JsonSerializable(typeof(Shop)), JsonSerializable(typeof(List<Comparers>)), JsonSerializable(typeof(Correct))]
    [JsonSerializable(typeof(Indexed)), JsonSerializable(typeof(SelfRepairing)), JsonSerializable(typeof(List<PublicField>))]
    [JsonSerializable(typeof(PrivateField)), JsonSerializable(typeof(Unbound)), JsonSerializable(typeof(Omitted))]
    [JsonSerializable(typeof(Page)), JsonSerializable(typeof(Node)), JsonSerializable(typeof(Dog))]
    [JsonSerializable(typeof(Box<Animal>)), JsonSerializable(typeof(Box<IPet>)), JsonSerializable(typeof(Box<object>))]
    [JsonSerializable(typeof(Box<(int, int)>)), JsonSerializable(typeof(Box<BigInteger>)), JsonSerializable(typeof(Box<double>))]
    [JsonSerializable(typeof(Box<StringBuilder>)), JsonSerializable(typeof(Box<PriorityQueue<int, int>>))]
    [JsonSerializable(typeof(Box<ImmutableStack<int>>)), JsonSerializable(typeof(Box<ConcurrentBag<int>>))]
    [JsonSerializable(typeof(Box<Dictionary<Point, int>>)), JsonSerializable(typeof(Box<int[,]>))]
    [JsonSerializable(typeof(Box<Dictionary<string, int>>)), JsonSerializable(typeof(Box<ICollection<int>>))]
    [JsonSerializable(typeof(List<ConcurrentStack<int>>)), JsonSerializable(typeof(List<Ticket>))]
    [JsonSerializable(typeof(List<Box<int>>)), JsonSerializable(typeof(List<List<int>>))]
    [JsonSerializable(typeof(Encapsulated)), JsonSerializable(typeof(Cached)), JsonSerializable(typeof(Wrapped))]
    [JsonSerializable(typeof(Box<Money>)), JsonSerializable(typeof(Box<Route>)), JsonSerializable(typeof(Extensible))]
    [JsonSerializable(typeof(WrappedWithSetter)), JsonSerializable(typeof(List<System.Drawing.Size>))]
    internal sealed partial class ShapeJson : JsonSerializerContext;

    [JsonSourceGenerationOptions(
        IncludeFields = true, ReferenceHandler = JsonKnownReferenceHandler.Preserve,
        PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
    [JsonSerializable(typeof(Node)), JsonSerializable(typeof(Box<(int, int)>)), JsonSerializable(typeof(Basket))]
    internal sealed partial class RemedyJson : JsonSerializerContext;
}
