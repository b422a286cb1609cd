using System.Buffers;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Numerics;
using System.Text;
using System.Text.Json;
using RaftSim.Server;
using static RaftSim.Core.Tests.Server.Shapes;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests that a shape which does not survive is refused, and that a value which does not gets no snapshot.</summary>
public sealed class TypedDataLossTests
{
    [Fact]
    public void Fields_are_refused()
    {
        AssertRefused<List<PublicField>>("PublicField.Count", "IncludeFields");
        AssertMemberRefused<(int, int)>("IncludeFields");
    }

    [Fact]
    public void Private_fields_are_refused()
    {
        AssertRefused<Encapsulated>("Encapsulated._entries", "public auto-property");
        AssertRefused<PrivateField>("PrivateField._next", "[JsonIgnore]");
    }

    [Fact]
    public void Properties_that_are_not_loaded_are_refused()
    {
        AssertRefused<Unbound>("Unbound.Id", "setter");
        AssertRefused<Omitted>("Omitted.Lives", "Never");
        AssertRefused<Page>("Page.Number", "move it out of the collection");
    }

    [Fact]
    public void Undeclared_runtime_types_are_refused()
    {
        AssertMemberRefused<Animal>("JsonDerivedType");
        AssertMemberRefused<IPet>("JsonDerivedType");
        AssertMemberRefused<object>("JsonElement");
    }

    [Fact]
    public void Unsupported_framework_types_are_refused()
    {
        AssertMemberRefused<BigInteger>("JsonConverter");
        AssertMemberRefused<StringBuilder>("JsonConverter");
        AssertMemberRefused<PriorityQueue<int, int>>("JsonConverter");
        AssertMemberRefused<ConcurrentBag<int>>("JsonConverter");
        AssertMemberRefused<int[,]>("JsonConverter");
        AssertMemberRefused<ImmutableStack<int>>("ImmutableList");
        AssertMemberRefused<Dictionary<Point, int>>("keys");
    }

    [Fact]
    public void Values_that_JSON_changes_get_no_snapshot()
    {
        AssertNoSnapshot(new Box<double> { Value = double.NaN }, "infinity");
        AssertNoSnapshot(new Box<Dictionary<string, int>> { Value = new(StringComparer.OrdinalIgnoreCase) }, "comparer");
        AssertNoSnapshot(new Box<ICollection<int>> { Value = new HashSet<int>() }, "declare it with its class");
        AssertNoSnapshot(Enumerable.Range(0, 70).Aggregate(new Node(), (next, _) => new() { Next = next }), "depth");
    }

    [Fact]
    public void A_stored_view_of_a_private_field_is_refused_even_with_a_setter()
    {
        Assert.Equal(["Wrapped.Items", "Wrapped._items"], ProblemsOf<Wrapped>().Select(problem => problem.Split(' ')[0]));
        AssertRefused<WrappedWithSetter>("WrappedWithSetter._items", "public auto-property");
    }

    [Fact]
    public void Get_only_members_of_a_struct_are_refused()
    {
        AssertRefused<Box<Money>>("Money.Amount", "JsonConstructor");
        AssertRefused<Box<Route>>("Route.Stops", "JsonConstructor");
    }

    [Fact]
    public void Get_only_extension_data_is_refused() => AssertRefused<Extensible>("Extensible.Rest", "setter");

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
        StateHolder<Box<double>> machine = new(new() { Value = 1 });
        Assert.Throws<JsonException>(() => machine.LoadSnapshot("[]"));
        Assert.Equal(1, machine.Value.Value);
    }

    [Fact]
    public void A_state_machine_that_was_added_later_still_starts() =>
        Assert.NotNull(new SessionMachine(new AddedLater()).Capture());

    // Even a state machine that is not strict refuses them.
    private static string[] ProblemsOf<T>() =>
        Assert.Throws<ArgumentException>(() => new StateHolder<T>(default!, strict: false)).Message.Split("\n  ")[1..];

    private static void AssertMemberRefused<T>(string remedy) => AssertRefused<Box<T>>(">.Value", remedy);

    private static void AssertRefused<T>(string member, string remedy)
    {
        string problem = Assert.Single(ProblemsOf<T>());
        Assert.Contains(member, problem, StringComparison.Ordinal);
        Assert.Contains(remedy, problem, StringComparison.Ordinal);
    }

    private static void AssertNoSnapshot<T>(T state, string reason)
        where T : class
    {
        StateHolder<T> machine = new(default!, strict: false) { Value = state };
        Assert.Contains(reason, Assert.ThrowsAny<Exception>(machine.TakeSnapshot).Message, StringComparison.Ordinal);
        Assert.Same(state, machine.Value);
    }

    private sealed class AddedLater() : StateHolder<Box<ICollection<int>>>(new() { Value = new HashSet<int>() })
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
