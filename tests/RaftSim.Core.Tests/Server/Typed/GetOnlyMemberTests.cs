using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests rare get-only members of commands: each is read whole, or is named.</summary>
public sealed partial class GetOnlyMemberTests
{
    [Fact]
    public void An_index_that_a_callback_rebuilds_is_no_loss()
    {
        Assert.Equal(1, MachineFor<Indexed>().ApplyJson("""{"Items":["a"],"Index":{"a":1}}""").Index["a"]);
        Assert.ThrowsAny<JsonException>(() => MachineFor<Indexed>().ApplyJson("""{"Items":["a"],"Index":{"a":1,"b":1}}"""));
    }

    [Fact]
    public void A_property_that_only_the_constructor_sets_is_read_and_required()
    {
        Assert.Equal(4, MachineFor<Immutable>().ApplyJson("""{"Id":4}""").Id);
        Assert.Throws<JsonException>(() => MachineFor<Immutable>().Log("{}"));
    }

    [Fact]
    public void A_member_that_loses_data_gets_a_warning()
    {
        Assert.Equal(["Lossy.Sizes", "Lossy.Open"], NamesIn<Lossy>());
        Assert.Equal(["PromotedLine.Promotion:", "Populating.Array"], NamesIn<Populating>());

        static IEnumerable<string> NamesIn<T>() => MachineFor<T>().FindTypeProblems().Select(problem => problem.Split(' ')[0]);
    }

    private static StateHolder<T> MachineFor<T>() => new(default!, GetOnlyJson.Default);

    private sealed class Indexed : IJsonOnDeserialized
    {
        public List<string> Items { get; set; } = [];

        public Dictionary<string, int> Index { get; } = [];

        public string? AddedLater { get; set; }

        public void OnDeserialized() => Items.ForEach(item => Index.Add(item, 1));
    }

    private sealed class Immutable(int id)
    {
        public int Id { get; } = id;
    }

    [method: JsonConstructor]
    private sealed record Lossy(int Id)
    {
        public Lossy(List<int> sizes)
            : this(0) => Sizes = sizes;

        public List<int>? Sizes { get; }

        public Extensible Open { get; } = new();
    }

    private sealed class Extensible
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
    private sealed class Populating
    {
        public List<Parcels.PromotedLine> List { get; } = [];

        public Parcels.PromotedLine[] Array { get; internal set; } = [];
    }

    [JsonSerializable(typeof(Indexed)), JsonSerializable(typeof(Immutable))]
    [JsonSerializable(typeof(Lossy)), JsonSerializable(typeof(Populating))]
    private sealed partial class GetOnlyJson : JsonSerializerContext;
}
