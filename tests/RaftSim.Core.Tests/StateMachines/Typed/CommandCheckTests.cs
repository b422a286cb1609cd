using System.Buffers;
using System.Collections;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which commands and queries a strict client or server refuses.</summary>
public sealed partial class CommandCheckTests
{
    [Fact]
    public void An_undeclared_subclass_is_refused_at_any_depth()
    {
        AssertRefused<Order>(new RushOrder<int>(), "Order is a RushOrder");
        AssertRefused(new Batch([new(), new RushOrder<int>()]), "Batch.Orders is a RushOrder");
        AssertSent(new Batch([new() { Item = "a" }]));
    }

    [Fact]
    public void A_type_with_a_member_that_is_not_loaded_is_refused_whatever_its_value()
    {
        AssertRefused(new Payment(""), "Payment.AccountId is saved but not loaded");
        Assert.Throws<ArgumentException>(static () => new Machine<Payment>(strict: true));
    }

    [Fact]
    public void A_value_that_a_setter_changes_again_is_refused() =>
        AssertRefused(new Prefixed { Name = "a" }, "Prefixed.Name loads as another value");

    [Fact]
    public void Half_of_a_surrogate_pair_is_refused()
    {
        AssertRefused(new Order { Item = "a\uD83D" }, "Order.Item has half of a surrogate pair");
        AssertSent(new Order { Item = "a\U0001F600\uFFFD" });
    }

    [Fact]
    public void Normalizing_setters_and_clocks_pass() => AssertSent(new Signup { Email = " A@B ", Orders = { new() } });

    [Theory]
    [InlineData(DateTimeKind.Utc)]
    [InlineData(DateTimeKind.Unspecified)]
    public void A_time_that_is_not_local_passes(DateTimeKind kind) => new Machine<Signup>(strict: true).ValidateCommand(
        SerializerOf(strict: true).RequestToBytes(new Signup { At = new DateTime(2030, 1, 2, 3, 4, 5, kind).AddTicks(7) }));

    [Fact]
    public void A_server_refuses_a_local_time_from_any_client_but_applies_a_logged_one()
    {
        byte[] request = """{"At":"2030-01-02T03:04:05+00:00"}"""u8.ToArray();
        Machine<Signup> machine = new(strict: true);

        Exception command = Assert.Throws<AmbiguousValueException>(() => machine.ValidateCommand(request));
        Assert.Throws<AmbiguousValueException>(() => machine.Query(request, new ArrayBufferWriter<byte>()));
        Assert.Throws<AmbiguousValueException>(() => machine.BeginQuery(request));

        Assert.StartsWith("Signup.At is a local time", command.Message, StringComparison.Ordinal);
        new Machine<Signup>(strict: false).ValidateCommand(request);
        ApplyResult applied = new SessionMachine(machine).Apply(new(new(1), new(1), default, default, request));
        Assert.Equal("0"u8, applied.Result.Span);
    }

    [Fact]
    public void Collection_types_comparers_and_hash_order_do_not_count()
    {
        string[] names = [.. Enumerable.Range(0, 50).Select(static number => $"n{number}")];

        AssertSent(new Tagged(
            new SortedSet<string>(names, StringComparer.OrdinalIgnoreCase),
            names.ToImmutableHashSet(StringComparer.OrdinalIgnoreCase),
            names.ToImmutableDictionary(static name => name, static name => name.Length, StringComparer.OrdinalIgnoreCase),
            new Queue<string>(names)));
    }

    [Fact]
    public void A_lazy_sequence_is_sent_with_its_first_items()
    {
        int next = 0;
        IEnumerable<int> numbers = Enumerable.Range(0, 2).Select(_ => next++);

        Assert.Equal("[0,1]"u8.ToArray(), SerializerOf(strict: true).RequestToBytes(numbers));
    }

    [Fact]
    public void Each_sequence_is_enumerated_once_and_sent_as_without_the_checks()
    {
        AssertEnumeratedOnce<int, IEnumerable<int>>(7, static items => items);
        AssertEnumeratedOnce<int, Upload<IReadOnlyCollection<int>>>(7, static items => new(items, null));
        AssertEnumeratedOnce<Order, IEnumerable<Order>>(new(), static items => items);
        AssertEnumeratedOnce<Order, Import>(new(), static items => new(items));
        AssertEnumeratedOnce<Order, Upload<List<IReadOnlyCollection<Order>>>>(
            new(), static items => new([items], null));
        AssertEnumeratedOnce<int, Summed>(7, static items => new(items, new()));
    }

    [Fact]
    public void A_subclass_counts_in_a_lazy_sequence_and_beside_one_but_not_in_an_unloaded_member()
    {
        AssertRefused(new Import(new Counted<Order>(new RushOrder<int>())), "Import.Orders is a RushOrder");
        AssertRefused(new Summed([1], new RushOrder<int>()), "Summed.Order is a RushOrder");
        AssertRefused(new Upload<Order>(new RushOrder<int>(), null), ".Content is a RushOrder");
        AssertSent(new Import([new()]));
    }

    [Fact]
    public void Commands_that_arrive_whole_are_sent()
    {
        AssertSent(new JsonObject { ["at"] = DateTimeOffset.UnixEpoch });
        AssertSent(new Upload<int>(1, null));
        AssertSent(Enumerable.Range(0, 3).Select(static _ => Guid.NewGuid()));
        AssertSent(new Upload<Salted>(new("pin"), []));
        AssertSent(new Guarded(3));
        AssertSent(new Form { Title = "a", Tags = { "b" }, Rest = new() { ["c"] = JsonElement.Parse("1") } });
        AssertSent(Enumerable.Range(0, 30).Select(static number => new Signup { Email = $"{number}" }).ToImmutableHashSet());
    }

    [Fact]
    public void A_get_only_member_is_refused_even_if_it_is_converted_or_free_JSON()
    {
        AssertRefused(new Login(new Salted("pin")), "Login.Pin ");
        AssertRefused(new Noted(JsonElement.Parse("[1]")), "Noted.Note ");
    }

    [Fact]
    public void An_error_has_the_path_and_a_remedy_but_neither_keys_nor_values()
    {
        Dictionary<string, Prefixed> names = new() { ["secret key"] = new() { Name = "secret value" } };
        Dictionary<string, Order> orders = new() { ["secret key"] = new RushOrder<int> { Item = "secret value" } };

        string lost = AssertRefused(names, "[*].Name loads as another value: give the member a setter");
        string undeclared = AssertRefused(orders, "is a RushOrder");

        Assert.DoesNotContain("secret", lost + undeclared, StringComparison.Ordinal);
    }

    [Fact]
    public void A_time_with_an_offset_in_free_JSON_blocks_no_snapshot()
    {
        Upload<JsonObject> state = new(new() { ["at"] = DateTimeOffset.UnixEpoch }, []);

        string snapshot = new StateHolder<Upload<JsonObject>>(state, CommandJson.Default).TakeSnapshot();

        Assert.Contains("1970-01-01T00:00:00+00:00", snapshot, StringComparison.Ordinal);
    }

    [Fact]
    public void A_command_that_cannot_be_read_is_left_to_the_leader() => AssertSent(new Batch(null!));

    [Fact]
    public void Members_that_are_never_read_may_have_any_type() => AssertSent(new Search());

    [Fact]
    public void A_cycle_of_preserved_references_is_sent_and_read()
    {
        Link link = new();
        link.Next.Add(link);
        RaftSerializer serializer = new Machine<Link>(strict: true, LinkJson.Default).TypedSerializer;

        Link copy = serializer.ReadRequest<Link>(serializer.RequestToBytes(link));

        Assert.Same(copy, Assert.Single(copy.Next));
    }

    private static void AssertSent<T>(T command) => Assert.NotEmpty(SerializerOf(strict: true).RequestToBytes(command));

    private static void AssertEnumeratedOnce<TItem, T>(TItem item, Func<Counted<TItem>, T> create)
    {
        Counted<TItem> items = new(item);

        byte[] bytes = SerializerOf(strict: true).RequestToBytes(create(items));

        Assert.Equal(1, items.Enumerations);
        Assert.Equal(SerializerOf(strict: false).RequestToBytes(create(new(item))), bytes);
    }

    private static string AssertRefused<T>(T command, string difference)
    {
        ArgumentException error = Assert.Throws<ArgumentException>(() => SerializerOf(strict: true).RequestToBytes(command));

        Assert.Contains(difference, error.Message, StringComparison.Ordinal);
        Assert.NotEmpty(SerializerOf(strict: false).RequestToBytes(command));
        return error.ToString();
    }

    private static RaftSerializer SerializerOf(bool strict) => RaftSerializer.Json(CommandJson.Default, strict);

    private sealed class Machine<TCommand>(bool strict, JsonSerializerContext? json = null)
        : TypedStateMachine<int, TCommand, int, TCommand, int>(json ?? CommandJson.Default, 0, strict)
    {
        protected override int Apply(TCommand command, in AppliedEntry entry) => 0;
    }

    private class Order
    {
        public string Item { get; set; } = "";
    }

    // The check of a type finds every other subclass.
    private sealed class RushOrder<T> : Order;

    private sealed record Batch(Order[] Orders);

    private sealed class Payment
    {
        [JsonConstructor]
        public Payment()
        {
        }

        public Payment(string account) => AccountId = account;

        public string AccountId { get; } = "";
    }

    private sealed class Prefixed
    {
        public string Name
        {
            get;
            set => field = $"Dr. {value}";
        } = "";
    }

    private sealed class Signup
    {
        [JsonIgnore]
        private int _reads;

        public string Email
        {
            get;
            set => field = value.Trim().ToUpperInvariant();
        } = "";

        public DateTime At { get; init; }

        public List<Order> Orders { get; } = [];

        public DateTime Now => At.AddTicks(++_reads);

        public string Receipt => $"{Guid.NewGuid()} {Email}";

        public Order Preview => new RushOrder<int> { Item = Email };
    }

    private sealed class Search
    {
        public string Text { get; init; } = "";

        public StringComparer Comparer => Text.Length > 0 ? StringComparer.Ordinal : StringComparer.OrdinalIgnoreCase;

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenReading)]
        public Order Preview => new RushOrder<int> { Item = Text };
    }

    private sealed class Counted<T>(T item) : IReadOnlyCollection<T>
    {
        public int Count => 1;

        public int Enumerations { get; private set; }

        public IEnumerator<T> GetEnumerator()
        {
            Enumerations++;
            yield return item;
        }

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

    private sealed record Upload<T>(T Content, byte[]? Hash)
    {
        public bool HasContent => Content is not null;
    }

    private sealed record Import(IEnumerable<Order> Orders)
    {
        public Order Preview => new RushOrder<int> { Item = Orders is null ? "" : "a+b" };

        public IReadOnlyList<IRule> Rules => [new Limit(Preview.Item.Length)];

        public KeyValuePair<int, Order>? First => new(1, Preview);

        public KeyValuePair<int, Order>? Last => Orders is null ? First : null;
    }

    private sealed class Form
    {
        [JsonRequired]
        public string Title { get; set; } = "";

        public Order Order { get; set; } = new();

        [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
        public List<string> Tags { get; } = [];

        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    private sealed record Summed([property: JsonConverter(typeof(SumConverter))] IEnumerable<int> Parts, Order Order);

    private sealed class SumConverter : JsonConverter<IEnumerable<int>>
    {
        public override IEnumerable<int> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            [reader.GetInt32()];

        public override void Write(Utf8JsonWriter writer, IEnumerable<int> value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(value.Sum());
    }

    [JsonConverter(typeof(SaltConverter))]
    private sealed record Salted(string Text);

    private sealed class SaltConverter : JsonConverter<Salted>
    {
        public override Salted Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.GetString()![32..]);

        public override void Write(Utf8JsonWriter writer, Salted value, JsonSerializerOptions options) =>
            writer.WriteStringValue($"{Guid.NewGuid():N}{value.Text}");
    }

    private interface IRule
    {
        int Most { get; }
    }

    private sealed record Limit(int Most) : IRule;

    private sealed record Guarded(int Most)
    {
        public IReadOnlyList<IRule> Rules => [new Limit(Most)];
    }

    private sealed class Login
    {
        public Login()
        {
        }

        public Login(Salted value) => Pin = value;

        public Salted Pin { get; } = new("");
    }

    private sealed class Noted
    {
        public Noted()
        {
        }

        public Noted(JsonElement value) => Note = value;

        public JsonElement Note { get; } = JsonElement.Parse("[]");
    }

    private sealed class Link
    {
        public List<Link> Next { get; set; } = [];
    }

    private sealed record Tagged(
        ISet<string> Sorted, ImmutableHashSet<string> Hashed, ImmutableDictionary<string, int> Keys,
        IReadOnlyCollection<string> Queued);

    [JsonSerializable(typeof(Batch)), JsonSerializable(typeof(Payment)), JsonSerializable(typeof(Signup))]
    [JsonSerializable(typeof(Tagged)), JsonSerializable(typeof(IEnumerable<int>)), JsonSerializable(typeof(Search))]
    [JsonSerializable(typeof(Upload<IReadOnlyCollection<int>>)), JsonSerializable(typeof(Upload<int>))]
    [JsonSerializable(typeof(Upload<List<IReadOnlyCollection<Order>>>)), JsonSerializable(typeof(Upload<Order>))]
    [JsonSerializable(typeof(Upload<Salted>)), JsonSerializable(typeof(Upload<JsonObject>)), JsonSerializable(typeof(Import))]
    [JsonSerializable(typeof(Summed)), JsonSerializable(typeof(Guarded)), JsonSerializable(typeof(IEnumerable<Guid>))]
    [JsonSerializable(typeof(Login)), JsonSerializable(typeof(Noted)), JsonSerializable(typeof(ImmutableHashSet<Signup>))]
    [JsonSerializable(typeof(Dictionary<string, Prefixed>)), JsonSerializable(typeof(Dictionary<string, Order>))]
    [JsonSerializable(typeof(Form))]
    private sealed partial class CommandJson : JsonSerializerContext;

    [JsonSourceGenerationOptions(ReferenceHandler = JsonKnownReferenceHandler.Preserve)]
    [JsonSerializable(typeof(Link)), JsonSerializable(typeof(int))]
    private sealed partial class LinkJson : JsonSerializerContext;
}
