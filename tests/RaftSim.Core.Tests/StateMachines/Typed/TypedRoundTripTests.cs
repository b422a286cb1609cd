using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using RaftSim.Server;
using static RaftSim.Core.Tests.Server.Shapes;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the shapes that survive as a state, a command and a result.</summary>
public sealed class TypedRoundTripTests
{
    [Fact]
    public void Members_without_a_public_setter_survive()
    {
        Shop shop = new("a");
        shop.Tags.Remove("new");
        shop.Baskets.Clear();
        shop.Baskets["b"] = new() { Items = { "tea" } };
        foreach (int number in Enumerable.Range(1, 3))
        {
            shop.Set.Add(number);
            shop.Sorted.Add(number);
            shop.Queue.Enqueue(number);
            shop.Linked.AddFirst(number);
            shop.Undo.Push(number);
            shop.Sell(number);
            shop.Counter.Increment();
        }

        shop.Slots[1] = 4;
        shop.Flags[1] = 5;
        shop.Counter.At = new() { X = 6 };
        AssertSurvives(shop, copy => Assert.Equal(["tea"], copy.Baskets["B"].Items));
    }

    [Fact]
    public void Stacks_keep_their_order()
    {
        AssertSurvives(new Stack<int>([1, 2, 3]), copy => Assert.Equal(3, copy.Peek()));
        AssertSurvives<List<ConcurrentStack<int>>>([new([1, 2])], copy => Assert.Equal([2, 1], copy[0]));
    }

    [Fact]
    public void A_struct_of_the_framework_with_setters_survives() =>
        AssertSurvives<List<System.Drawing.Size>>([new(1, 2)], copy => Assert.Equal(2, copy[0].Height));

    [Fact]
    public void The_comparers_of_initializers_survive()
    {
        Comparers value = new() { Names = { ["a"] = 1 }, Descending = { 1, 2 } };
        value.Frozen = value.Frozen.Add("b", 2);
        AssertSurvives<List<Comparers>>([value], copy => Assert.Equal((1, 2), (copy[0].Names["A"], copy[0].Frozen["B"])));
    }

    [Fact]
    public void The_comparers_of_the_initial_state_survive()
    {
        StateHolder<Dictionary<string, int>> root = new(new(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 });
        Assert.Equal(1, root.LoadSnapshot(root.TakeSnapshot())["A"]);
        StateHolder<Box<Dictionary<string, int>>> nested = new(new() { Value = root.Value });
        Assert.Equal(1, nested.LoadSnapshot(nested.TakeSnapshot()).Value!["A"]);
    }

    [Fact]
    public void Keys_that_were_stored_without_their_comparer_are_all_kept()
    {
        StateHolder<Dictionary<string, int>> machine = new(new(StringComparer.OrdinalIgnoreCase));
        Assert.Equal(2, machine.LoadSnapshot("""{"a":1,"A":2}""").Count);
    }

    [Fact]
    public void A_callback_sees_the_items() =>
        AssertSurvives(new Indexed { Items = { 1, 2 } }, copy => Assert.Equal(3, copy.Sum));

    [Theory]
    [InlineData("""{"Stack":[2,1],"Copy":[2,1],"Sum":3}""")]
    [InlineData("""{"Stack":[2,1],"Copy":[2,1],"Sum":3,"Removed":3}""")]
    public void A_type_that_repairs_itself_is_not_repaired_twice(string snapshot)
    {
        StateHolder<SelfRepairing> machine = new(new());
        machine.LoadSnapshot(snapshot);
        Assert.Equal("""{"Stack":[2,1],"Copy":[2,1],"Sum":3}""", machine.TakeSnapshot());
    }

    [Fact]
    public void A_snapshot_of_another_version_is_loaded()
    {
        Assert.Equal(["a"], new StateHolder<Basket>(new()).LoadSnapshot("""{"Items":["a"],"Removed":1}""").Items);
        Assert.Empty(new StateHolder<Shop>(new("")).LoadSnapshot("""{"Name":"a","Tags":[]}""").Tags);
        Assert.Equal(["new", "open"], new StateHolder<Shop>(new("")).LoadSnapshot("""{"Name":"a"}""").Tags);
        Correct constants = new StateHolder<Correct>(new()).LoadSnapshot("""{"Version":1,"Units":["lb"]}""");
        Assert.Equal((2, "kg"), (constants.Version, constants.Units.Single()));
    }

    [Fact]
    public void An_overridden_Load_gets_what_it_does_not_repair()
    {
        Assert.Equal([2, 1], new CustomLoad<Stack<int>>(new(), stack => stack).LoadSnapshot("[2,1]"));
        Assert.Equal([2, 1], new CustomLoad<Stack<int>>(new(), stack => new(stack)).LoadSnapshot("[2,1]"));
    }

    [Fact]
    public void Computed_ignored_and_converted_members_raise_no_alarm()
    {
        Ticket shared = new(1, "a");
        Correct state = new()
        {
            Items = [3, 2], Backed = 1, Hits = 7, Big = 12, Results = [shared, shared], Pair = new(1, default),
            Unordered = [.. Enumerable.Range(0, 50).Select(number => new Box<int> { Value = number })],
            Blobs = { ["a"] = [1], ["b"] = [] }, Memory = new int[2], Element = JsonElement.Parse("[1, 2]"),
        };
        Assert.Equal([2, 3], state.Sorted);
        StateHolder<Correct> machine = new(state);
        ulong? checksum = machine.GetStateChecksum();
        Assert.NotNull(checksum);
        machine.LoadSnapshot(machine.TakeSnapshot());
        Assert.Equal(checksum, machine.GetStateChecksum());
    }

    [Fact]
    public void An_ignored_cache_and_an_ignored_constant_do_not_prevent_snapshots()
    {
        StateHolder<Cached> machine = new(new() { Items = [1, 2] });
        Assert.Equal(3, machine.Value.Sum());
        Assert.Equal(3, machine.LoadSnapshot(machine.TakeSnapshot()).Sum());
    }

    [Fact]
    public void The_remedies_for_fields_and_cycles_work()
    {
        StateHolder<Box<(int, int)>> tuple = new(new() { Value = (1, 2) }, RemedyJson.Default);
        Assert.Equal((1, 2), tuple.LoadSnapshot(tuple.TakeSnapshot()).Value);
        StateHolder<Node> tree = new(new(), RemedyJson.Default);
        tree.Value.Children.Add(new() { Next = tree.Value });
        Node root = tree.LoadSnapshot(tree.TakeSnapshot());
        Assert.Same(root, Assert.Single(root.Children).Next);
    }

    private static void AssertSurvives<T>(T value, Action<T> check)
    {
        string json = JsonSerializer.Serialize(value, typeof(T), ShapeJson.Default);
        StateHolder<T> machine = new(value);
        Assert.Equal(json, machine.TakeSnapshot());
        machine.ValidateCommand(Encoding.UTF8.GetBytes(json));
        T result = RaftSerializer.Json(ShapeJson.Default).ReadResult<T>(Encoding.UTF8.GetBytes(json));
        foreach (T copy in new[] { machine.LoadSnapshot(json), machine.ApplyJson(json), result })
        {
            Assert.Equal(json, JsonSerializer.Serialize(copy, typeof(T), ShapeJson.Default));
            check(copy);
        }
    }

    private sealed class CustomLoad<T>(T initial, Func<T, T> repair) : StateHolder<T>(initial)
    {
        protected override void Load(ReadOnlyMemory<byte> state)
        {
            base.Load(state);
            State = repair(State);
        }
    }
}
