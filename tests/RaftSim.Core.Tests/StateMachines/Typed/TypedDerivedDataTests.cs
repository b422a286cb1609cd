using System.Text.Json.Serialization;
using RaftSim.Server;
using static RaftSim.Core.Tests.Server.Shapes;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests that reading get-only members does not corrupt the data that a program derives by itself.</summary>
public sealed partial class TypedDerivedDataTests
{
    [Fact]
    public void An_alias_is_not_loaded_into_the_member_that_it_returns_at_first()
    {
        StateHolder<Buffers> machine = new(new() { Back = { 1 }, IsFlipped = true }, DerivedJson.Default);
        Assert.Empty(machine.LoadSnapshot(machine.TakeSnapshot()).Front);
        Assert.Equal([1], machine.Value.Current);
    }

    [Fact]
    public void A_getter_that_varies_does_not_change_how_a_value_is_read()
    {
        const string Json = """{"ById":{"1":{"Value":1}},"Items":[{"Value":1}],"Now":-1}""";
        StateHolder<Catalog> machine = new(new(), DerivedJson.Default);
        Assert.Same(machine.LoadSnapshot(Json).Items[0], machine.Value.ById[1]);
        Assert.Same(machine.ApplyJson(Json).Items[0], machine.Value.ById[1]);
    }

    [Fact]
    public void An_index_that_Restored_fills_is_not_filled_twice()
    {
        Assert.Equal([1], Restore("""{"Items":[1],"Copy":[1]}""", state => state.Copy.AddRange(state.Items)).Copy);
        Assert.Single(Restore("""{"Items":[1],"Index":{"1":0}}""", state => state.Index.Add(state.Items[0], 0)).Index);
    }

    [Fact]
    public void A_Restored_that_changes_other_members_gets_the_items()
    {
        Ledger ledger = Restore("""{"Items":[],"Copy":[1]}""", state => state.Items.Add(2));
        Assert.Equal((1, 2), (ledger.Copy.Single(), ledger.Items.Single()));
    }

    [Fact]
    public void A_Restored_that_changes_nothing_runs_once()
    {
        List<int> counts = [];
        Restore("""{"Copy":[1]}""", state => counts.Add(state.Copy.Count));
        Assert.Equal([1], counts);
    }

    [Fact]
    public void A_Restored_that_rejects_the_items_does_not_drop_them() => Assert.Throws<ArgumentException>(
        () => Restore("""{"Copy":[1,1]}""", state => state.Copy.ForEach(item => state.Index.Add(item, 0))));

    [Fact]
    public void A_constant_keeps_what_JSON_lacks()
    {
        StateHolder<Zoo> machine = new(new(), DerivedJson.Default);
        Assert.Equal(1, machine.LoadSnapshot(machine.TakeSnapshot()).Animals.Single().Tricks);
    }

    private static Ledger Restore(string snapshot, Action<Ledger> restored)
    {
        Rebuilding machine = new(restored);
        machine.LoadSnapshot(snapshot);
        ((IStateMachine)machine).Restored(default, RestoreReason.Start);
        return machine.Value;
    }

    private sealed class Rebuilding(Action<Ledger> restored) : StateHolder<Ledger>(new(), DerivedJson.Default)
    {
        public override void Restored(LogIndex index, RestoreReason reason) => restored(State);
    }

    private sealed class Ledger
    {
        public List<int> Items { get; set; } = [];

        public List<int> Copy { get; } = [];

        public Dictionary<int, int> Index { get; } = [];
    }

    private sealed class Zoo
    {
        public List<Pet> Animals { get; } = [new("a") { Tricks = 1 }];
    }

    private sealed record Pet(string Name)
    {
        [JsonIgnore]
        public int Tricks { get; init; }
    }

    private sealed class Buffers
    {
        public List<int> Front { get; } = [];

        public List<int> Back { get; } = [];

        public List<int> Current => IsFlipped ? Back : Front;

        public bool IsFlipped { get; set; }
    }

    private sealed class Catalog : IJsonOnDeserialized
    {
        private static int _ticks;

        public Dictionary<int, Box<int>> ById { get; } = [];

        public List<Box<int>> Items { get; set; } = [];

        public int Now => Items.Count + Interlocked.Increment(ref _ticks);

        public void OnDeserialized() => Items.ForEach(item => ById.TryAdd(item.Value, item));
    }

    [JsonSerializable(typeof(Ledger)), JsonSerializable(typeof(Buffers)), JsonSerializable(typeof(Catalog))]
    [JsonSerializable(typeof(Zoo))]
    private sealed partial class DerivedJson : JsonSerializerContext;
}
