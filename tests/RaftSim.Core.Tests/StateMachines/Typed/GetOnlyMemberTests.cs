using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Server;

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
    public void A_member_that_loses_data_is_refused()
    {
        Assert.Equal(["Lossy.Sizes", "Lossy.Open"], NamesIn<Lossy>());
        Assert.Equal(["Populating.List:", "PromotedLine.Promotion:"], NamesIn<Populating>());
    }

    [Fact]
    public void A_member_that_another_constructor_sets_is_refused_only_if_it_can_arrive_changed()
    {
        Assert.Equal(["Checkout.Payment", "Checkout.Tags", "Checkout.Slots", "Checkout.Price"], NamesIn<Checkout>());

        byte[] sent = [.. """
            {"Payment":{"$type":"card"},"Tags":null,"Slots":[1,2,3],"Price":{"Id":4},"Lines":[5],"Note":{"Text":"a"}}
            """u8];
        Checkout read = RaftSerializer.Json(GetOnlyJson.Default).ReadRequest<Checkout>(sent);

        Assert.Equal((typeof(Cash), 0, 2, 0), (read.Payment.GetType(), read.Tags?.Count, read.Slots.Length, read.Price.Id));
        Assert.Equal((5, "a"), (Assert.Single(read.Lines), read.Note.Text));
    }

    [Fact]
    public void A_shared_initial_value_is_refused_and_a_list_without_annotations_is_not() =>
        Assert.Equal(["Batch.Ids"], NamesIn<Batch>());

    private static IEnumerable<string> NamesIn<T>() =>
        Assert.Throws<ArgumentException>(MachineFor<T>).Message.Split("\n  ")[1..].Select(problem => problem.Split(' ')[0]);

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

    private sealed class Checkout(Payment paidBy, List<int>? tags, int[] slots, Immutable price, List<int> lines, Remark note)
    {
        public Checkout()
            : this(new Cash(), [], new int[2], new(0), [], new(""))
        {
        }

        public Payment Payment { get; } = paidBy;

        public List<int>? Tags { get; } = tags;

        public int[] Slots { get; } = slots;

        public Immutable Price { get; } = price;

        public List<int> Lines { get; } = lines;

        public Remark Note { get; } = note;

        public long[] Counters { get; } = new long[2];
    }

    [JsonDerivedType(typeof(Cash), "cash"), JsonDerivedType(typeof(Card), "card")]
    private abstract record Payment;

    private sealed record Cash : Payment;

    private sealed record Card : Payment;

#nullable disable
    private sealed class Batch
    {
        public Batch() { }

        public Batch(IEnumerable<int> numbers, IEnumerable<string> lines)
        {
            Ids = [.. numbers];
            Lines.AddRange(lines);
        }

        public ImmutableList<int> Ids { get; } = [];

        public List<string> Lines { get; } = [];
    }
#nullable restore

    private sealed record Remark(string Text);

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

    [JsonSerializable(typeof(Indexed)), JsonSerializable(typeof(Immutable)), JsonSerializable(typeof(Batch))]
    [JsonSerializable(typeof(Lossy)), JsonSerializable(typeof(Populating)), JsonSerializable(typeof(Checkout))]
    private sealed partial class GetOnlyJson : JsonSerializerContext;
}
