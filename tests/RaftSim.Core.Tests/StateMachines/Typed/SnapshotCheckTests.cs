using System.Buffers;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests that no override lets a lossy snapshot pass, and that the remedies for a comparer work.</summary>
public sealed partial class SnapshotCheckTests
{
    [Fact]
    public void An_override_does_not_excuse_a_lost_comparer()
    {
        StateHolder<Team>[] machines = [new CustomRestored(), new CustomLoad(), new SortingSave()];

        AssertEach(machines, machine =>
        {
            machine.Value.Names = new(StringComparer.OrdinalIgnoreCase);
            Assert.Matches(
                @"HashSet<String> in Team\.Names .* another comparer.*initializer.*OnDeserialized",
                Assert.Throws<LossySnapshotException>(machine.TakeSnapshot).Message);
        });
    }

    [Fact]
    public void A_cycle_is_refused_with_a_remedy()
    {
        StateHolder<Folder> machine = new(new(), CheckJson.Default);
        machine.Value.Children.Add(new() { Parent = machine.Value });

        Assert.Matches("State cannot be saved.*store an id", Assert.Throws<LossySnapshotException>(machine.TakeSnapshot).Message);
    }

    [Fact]
    public void An_overridden_Save_may_write_another_value()
    {
        SortingSave machine = new() { Value = { Scores = [2, 1] } };

        Assert.Equal([1, 2], machine.LoadSnapshot(machine.TakeSnapshot()).Scores);
    }

    [Fact]
    public void A_computed_member_may_depend_on_an_ignored_one()
    {
        StateHolder<Team> machine = new(new() { Hits = 1 }, CheckJson.Default);

        Assert.Equal("""{"Names":[],"Scores":[],"Rank":1}""", machine.TakeSnapshot());
    }

    [Fact]
    public void A_callback_may_set_the_comparers_of_inner_collections()
    {
        StateHolder<League> machine = new(new([new(["ann"], StringComparer.OrdinalIgnoreCase)]), CheckJson.Default);

        Assert.Contains("ANN", machine.LoadSnapshot(machine.TakeSnapshot()).Teams[0]);
    }

    private sealed class CustomRestored() : StateHolder<Team>(new(), CheckJson.Default)
    {
        public override void Restored(LogIndex index, RestoreReason reason) => State.Hits = 0;
    }

    private sealed class CustomLoad() : StateHolder<Team>(new(), CheckJson.Default)
    {
        protected override void Load(ReadOnlyMemory<byte> state) => State = Serializer.Read<Team>(state);
    }

    private sealed class SortingSave() : StateHolder<Team>(new(), CheckJson.Default)
    {
        protected override void Save(IBufferWriter<byte> state) =>
            Serializer.Write(new Team { Names = State.Names, Scores = [.. State.Scores.Order()] }, state);
    }

    private sealed class Team
    {
        public HashSet<string> Names { get; set; } = [];

        public List<int> Scores { get; set; } = [];

        [JsonIgnore]
        public int Hits { get; set; }

        public int Rank => Hits + Scores.Count;
    }

    private sealed class League(List<HashSet<string>> teams) : IJsonOnDeserialized
    {
        public List<HashSet<string>> Teams { get; set; } = teams;

        public void OnDeserialized() => Teams = Teams.ConvertAll(team => team.ToHashSet(StringComparer.OrdinalIgnoreCase));
    }

    private sealed class Folder
    {
        public Folder? Parent { get; set; }

        public List<Folder> Children { get; set; } = [];
    }

    [JsonSerializable(typeof(Team)), JsonSerializable(typeof(League)), JsonSerializable(typeof(Folder))]
    private sealed partial class CheckJson : JsonSerializerContext;
}
