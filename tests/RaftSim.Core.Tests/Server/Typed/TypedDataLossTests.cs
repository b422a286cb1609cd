using System.Buffers;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Numerics;
using System.Text;
using System.Text.Json;
using RaftSim.Server;
using static RaftSim.Core.Tests.Server.Shapes;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests that a shape which does not survive is reported, and gets no snapshot.</summary>
public sealed class TypedDataLossTests
{
    [Fact]
    public void Fields_are_reported()
    {
        AssertReported<List<PublicField>>([new() { Count = 1 }], "PublicField.Count", "IncludeFields");
        AssertMemberReported((1, 2), "IncludeFields");
    }

    [Fact]
    public void Private_fields_are_reported()
    {
        Encapsulated ledger = new();
        ledger.Add(1);
        AssertReported(ledger, "Encapsulated._entries", "public property");
        PrivateField hidden = new();
        hidden.Issue();
        AssertReported(hidden, "PrivateField._next", "[JsonIgnore]");
    }

    [Fact]
    public void Properties_that_are_not_loaded_are_reported()
    {
        AssertReported(new Unbound(1), "Unbound.Id", "setter");
        AssertReported(new Omitted { Lives = 0 }, "Omitted.Lives", "Never");
        AssertReported(new Page { Number = 1 }, "Page.Number", "class that has the collection");
    }

    [Fact]
    public void Undeclared_runtime_types_are_reported()
    {
        AssertMemberReported<Animal>(new Dog("a", 1), "JsonDerivedType");
        AssertMemberReported<IPet>(new Dog("a", 1), "JsonDerivedType");
        AssertMemberReported<object>(1, "JsonElement");
    }

    [Fact]
    public void Unsupported_framework_types_are_reported()
    {
        AssertMemberReported(new BigInteger(6), "JsonConverter");
        AssertMemberReported(new StringBuilder("a"), "JsonConverter");
        AssertMemberReported(new PriorityQueue<int, int>([(1, 1)]), "JsonConverter");
        AssertMemberReported(new ConcurrentBag<int>([1]), "JsonConverter");
        AssertMemberReported(new int[1, 1], "JsonConverter");
        AssertMemberReported(ImmutableStack.Create(1, 2), "ImmutableList");
        AssertMemberReported(new Dictionary<Point, int> { [default] = 1 }, "keys");
    }

    [Fact]
    public void Values_that_JSON_changes_get_no_snapshot()
    {
        AssertNoSnapshot(new Box<double> { Value = double.NaN }, "infinity");
        AssertNoSnapshot(new Box<Dictionary<string, int>> { Value = new(StringComparer.OrdinalIgnoreCase) }, "comparer");
        AssertNoSnapshot(new Box<ICollection<int>> { Value = new HashSet<int>() }, "State.Value loads as another type");
        AssertNoSnapshot(Enumerable.Range(0, 70).Aggregate(new Node(), (next, _) => new() { Next = next }), "depth");
    }

    [Fact]
    public void A_stored_view_of_a_private_field_is_reported()
    {
        Wrapped wrapped = new();
        wrapped.Add(1);
        AssertReported(wrapped, "Wrapped._items", "public property");
    }

    [Fact]
    public void Get_only_members_of_a_struct_are_reported()
    {
        AssertReported(new Box<Money> { Value = new(1) }, "Money.Amount", "JsonConstructor");
        AssertReported(new Box<Route> { Value = new(1) }, "Route.Stops", "JsonConstructor");
    }

    [Fact]
    public void Get_only_extension_data_is_reported() =>
        AssertReported(new Extensible { Rest = { ["a"] = JsonElement.Parse("1") } }, "Extensible.Rest", "setter");

    [Fact]
    public void The_JSON_of_a_custom_serializer_is_checked()
    {
        StateHolder<Basket> machine = new(new(), new ReflectionSerializer());
        Assert.Equal("""{"Items":[]}""", machine.TakeSnapshot());
        machine.Value.Items.Add("a");
        Assert.ThrowsAny<InvalidOperationException>(machine.TakeSnapshot);
    }

    [Fact]
    public void A_rejected_archive_leaves_the_state_alone()
    {
        StateHolder<PublicField> machine = new(new() { Count = 1 });
        Assert.Throws<JsonException>(() => machine.LoadSnapshot("[]"));
        Assert.Equal(1, machine.Value.Count);
    }

    [Fact]
    public void A_state_machine_that_was_added_later_still_starts() =>
        Assert.NotNull(new SessionMachine(new AddedLater()).Capture());

    private static void AssertMemberReported<T>(T value, string remedy) =>
        AssertReported(new Box<T> { Value = value }, ">.Value", remedy);

    private static void AssertReported<T>(T state, string member, string remedy)
        where T : class
    {
        string problem = Assert.Single(new StateHolder<T>(state).FindTypeProblems());
        Assert.Contains(member, problem, StringComparison.Ordinal);
        Assert.Contains(remedy, problem, StringComparison.Ordinal);
        AssertNoSnapshot(state, "");
    }

    private static void AssertNoSnapshot<T>(T state, string reason)
        where T : class
    {
        StateHolder<T> machine = new(default!) { Value = state };
        Assert.Contains(reason, Assert.ThrowsAny<Exception>(machine.TakeSnapshot).Message, StringComparison.Ordinal);
        Assert.Same(state, machine.Value);
    }

    private sealed class AddedLater() : StateHolder<PublicField>(new() { Count = 1 })
    {
        public override bool IsAddedLater => true;

        public override int CodeVersion => 1;
    }

    private sealed class ReflectionSerializer : RaftSerializer
    {
        public override void Write<T>(T value, IBufferWriter<byte> bytes) =>
            bytes.Write(JsonSerializer.SerializeToUtf8Bytes(value));

        public override T Read<T>(ReadOnlyMemory<byte> bytes) => JsonSerializer.Deserialize<T>(bytes.Span)!;
    }
}
