using System.Buffers;
using System.Text.Json.Serialization;
using RaftSim.Server;
using static RaftSim.Core.Tests.Server.Shapes;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests that a snapshot is taken, with one warning, where a loss is possible but not certain.</summary>
public sealed partial class TypedSnapshotWarningTests
{
    [Fact]
    public void A_shared_object_is_reported_once_per_member()
    {
        Node leaf = new();
        Node root = new() { Next = leaf, Children = { leaf, leaf, new() { Children = { leaf } } } };
        AssertWarns(new StateHolder<Node>(root), "State.Children .*shared.*Preserve");
        List<int> list = [];
        AssertWarns(new StateHolder<List<List<int>>>([list, list]), "State .*shared");
    }

    [Fact]
    public void A_shared_object_does_not_hide_a_loss()
    {
        List<int> list = [1];
        StateHolder<Tally> machine = new(new() { Items = list, Index = list }, WarningJson.Default);
        Assert.Throws<LossySnapshotException>(machine.TakeSnapshot);
    }

    [Fact]
    public void A_computed_member_may_depend_on_an_ignored_one() =>
        AssertWarns(new StateHolder<Tally>(new() { Hits = 1 }, WarningJson.Default), "State.Score");

    [Fact]
    public void Restored_may_rebuild_a_field_or_a_comparer()
    {
        AssertWarns(new CustomRestored<Tally>(new() { Index = [1] }), "State.Index");
        AssertWarns(new CustomRestored<List<HashSet<string>>>([new(StringComparer.OrdinalIgnoreCase)]), "comparer");
    }

    [Fact]
    public void Restored_cannot_rebuild_an_object_that_loads_nothing() =>
        Assert.Throws<LossySnapshotException>(new CustomRestored<PublicField>(new() { Count = 1 }).TakeSnapshot);

    [Fact]
    public void An_overridden_Load_may_make_up_for_a_difference() => AssertWarns(new CustomLoad(), "State.Count.*Load");

    [Fact]
    public void An_overridden_Save_may_write_another_value()
    {
        AssertWarns(new SortingSave(new() { Items = [2, 1], Index = [1] }), "State.Index.*Save");
        Assert.Throws<LossySnapshotException>(new DelegatingSave(new() { Index = [1] }).TakeSnapshot);
    }

    private static void AssertWarns<T>(StateHolder<T> machine, string pattern)
    {
        List<string> warnings = [];
        new SessionMachine(machine).ReportTypeProblems(warnings.Add);
        warnings.Clear();
        machine.TakeSnapshot();
        machine.TakeSnapshot();
        Assert.Matches(pattern, Assert.Single(warnings));
    }

    private sealed class CustomRestored<T>(T initial) : StateHolder<T>(initial, WarningJson.Default)
    {
        public override void Restored(LogIndex index, RestoreReason reason) { }
    }

    private sealed class CustomLoad() : StateHolder<PublicField>(new() { Count = 1 })
    {
        protected override void Load(ReadOnlyMemory<byte> state) => State = Serializer.Read<PublicField>(state);
    }

    private sealed class SortingSave(Tally initial) : StateHolder<Tally>(initial, WarningJson.Default)
    {
        protected override void Save(IBufferWriter<byte> state) =>
            Serializer.Write(new Tally { Items = [.. State.Items.Order()] }, state);
    }

    private sealed class DelegatingSave(Tally initial) : StateHolder<Tally>(initial, WarningJson.Default)
    {
        protected override void Save(IBufferWriter<byte> state)
        {
            base.Save(state);
            State.Hits = 0;
        }
    }

    private sealed class Tally
    {
        public List<int> Index = [];
        private int? _sum;

        public List<int> Items { get; set; } = [];

        [JsonIgnore]
        public int Hits { get; set; }

        public int Score => Hits + (_sum ??= Items.Sum());
    }

    [JsonSerializable(typeof(Tally)), JsonSerializable(typeof(PublicField)), JsonSerializable(typeof(List<HashSet<string>>))]
    private sealed partial class WarningJson : JsonSerializerContext;
}
