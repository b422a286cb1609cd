using System.Collections.Immutable;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which values of commands the serializer of a strict state machine refuses.</summary>
public sealed partial class CommandCheckTests
{
    [Fact]
    public void An_undeclared_subclass_is_refused_at_any_depth()
    {
        AssertRefused<ContractOrder>(new RushOrder(), "ContractOrder is a RushOrder, but loads as ContractOrder");
        AssertRefused(new Batch([new(), new RushOrder()]), "Batch.Orders is a RushOrder");
        AssertSent(new Batch([new() { Item = "a" }]));
    }

    [Fact]
    public void A_get_only_member_is_refused_only_if_its_value_is_lost()
    {
        AssertRefused(new Payment("a7"), "Payment.AccountId loads as another value");
        AssertSent(new Payment(""));
    }

    [Fact]
    public void Normalizing_setters_and_clocks_pass() => AssertSent(new Signup { Email = " A@B ", Orders = { new() } });

    [Theory]
    [InlineData(DateTimeKind.Utc)]
    [InlineData(DateTimeKind.Local)]
    [InlineData(DateTimeKind.Unspecified)]
    public void Every_kind_of_time_passes(DateTimeKind kind) =>
        AssertSent(new Signup { At = new DateTime(2030, 1, 2, 3, 4, 5, kind).AddTicks(7) });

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

        Assert.Equal("[0,1]"u8.ToArray(), SerializerOf<IEnumerable<int>>(strict: true).CommandToBytes(numbers));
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

        Link copy = serializer.ReadRequest<Link>(serializer.CommandToBytes(link));

        Assert.Same(copy, Assert.Single(copy.Next));
    }

    private static void AssertSent<T>(T command) => Assert.NotEmpty(SerializerOf<T>(strict: true).CommandToBytes(command));

    private static void AssertRefused<T>(T command, string difference)
    {
        ArgumentException error = Assert.Throws<ArgumentException>(() => SerializerOf<T>(strict: true).CommandToBytes(command));

        Assert.Contains(difference, error.Message, StringComparison.Ordinal);
        Assert.NotEmpty(SerializerOf<T>(strict: false).CommandToBytes(command));
    }

    private static RaftSerializer SerializerOf<T>(bool strict) => new Machine<T>(strict).TypedSerializer;

    private sealed class Machine<TCommand>(bool strict, JsonSerializerContext? json = null)
        : TypedStateMachine<int, TCommand, int, int, int>(json ?? CommandJson.Default, 0, strict)
    {
        protected override int Apply(TCommand command, in AppliedEntry entry) => 0;
    }

    private sealed class RushOrder : ContractOrder;

    private sealed record Batch(ContractOrder[] Orders);

    private sealed class Payment
    {
        [JsonConstructor]
        public Payment()
        {
        }

        public Payment(string account) => AccountId = account;

        public string AccountId { get; } = "";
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

        public List<ContractOrder> Orders { get; } = [];

        public DateTime Now => At.AddTicks(++_reads);

        public ContractOrder Preview => new RushOrder { Item = Email };
    }

    private sealed class Search
    {
        public string Text { get; init; } = "";

        public StringComparer Comparer { get; } = StringComparer.Ordinal;

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenReading)]
        public ContractOrder Preview => new RushOrder { Item = Text };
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
    private sealed partial class CommandJson : JsonSerializerContext;

    [JsonSourceGenerationOptions(ReferenceHandler = JsonKnownReferenceHandler.Preserve)]
    [JsonSerializable(typeof(Link)), JsonSerializable(typeof(int))]
    private sealed partial class LinkJson : JsonSerializerContext;
}
