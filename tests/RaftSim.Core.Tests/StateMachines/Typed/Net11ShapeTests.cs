using System.Numerics;
using System.Text.Json.Serialization;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests that each shape which only System.Text.Json 11 supports is either kept whole or refused.</summary>
public sealed partial class Net11ShapeTests
{
    [Fact]
    public void New_numbers_and_sets_are_kept() => AssertKept(
        new Measures(Decimal64.Parse("1.50", provider: null), (BFloat16)0.5f, new HashSet<int> { 1 }),
        """{"Price":1.50,"Weight":0.5,"Tags":[1]}""");

    [Fact]
    public void Included_private_members_and_a_private_constructor_are_used() =>
        AssertKept(Guarded.Of(1, 2), """{"Id":1,"_secret":2}""");

    [Fact]
    public void A_closed_hierarchy_keeps_its_kinds() => AssertKept<Figure>(new Circle(2), """{"$type":"Circle","Radius":2}""");

    [Fact]
    public void A_naming_policy_of_a_type_is_followed() => AssertKept(new Snaked(1), """{"unit_price":1}""");

    [Fact]
    public void A_union_is_refused() => AssertRefused(new Sensor(1), "Sensor.Last: the type Reading is a union");

    [Fact]
    public void An_ignore_condition_of_a_type_counts_for_its_members()
    {
        AssertRefused(new Sparse(), "Sparse.Limit is omitted when it is null or zero");
        AssertRefused(new Unsaved(), "Unsaved.Count is not both saved and loaded");
    }

    private static void AssertKept<T>(T state, string snapshot)
    {
        StateHolder<T> machine = new(state, NewJson.Default);
        Assert.Equal(snapshot, machine.TakeSnapshot());

        machine.LoadSnapshot(snapshot);
        Assert.Equal(snapshot, machine.TakeSnapshot());

        machine.ApplyEntry(machine.Log(snapshot));
        Assert.Equal(snapshot, machine.TakeSnapshot());
    }

    private static void AssertRefused<T>(T state, string reason) => Assert.Contains(
        reason, Assert.Throws<ArgumentException>(() => new StateHolder<T>(state, NewJson.Default)).Message,
        StringComparison.Ordinal);

    internal sealed record Measures(Decimal64 Price, BFloat16 Weight, IReadOnlySet<int> Tags);

    internal sealed class Guarded
    {
        [JsonInclude]
        private int _secret;

        [JsonConstructor]
        private Guarded(int id) => Id = id;

        public int Id { get; }

        public static Guarded Of(int id, int secret) => new(id) { _secret = secret };

        public int Reveal() => _secret;
    }

    [JsonPolymorphic(InferClosedTypePolymorphism = true)]
    internal closed record Figure;

    internal sealed record Circle(int Radius) : Figure;

    [JsonNamingPolicy(JsonKnownNamingPolicy.SnakeCaseLower)]
    internal sealed record Snaked(int UnitPrice);

    internal union Reading(int, string);

    internal sealed record Sensor(Reading Last);

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal sealed class Sparse
    {
        public int Limit { get; set; } = 10;
    }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)]
    internal sealed class Unsaved
    {
        public int Count { get; set; }
    }

    [JsonSerializable(typeof(Measures)), JsonSerializable(typeof(Guarded)), JsonSerializable(typeof(Figure))]
    [JsonSerializable(typeof(Snaked)), JsonSerializable(typeof(Sensor))]
    [JsonSerializable(typeof(Sparse)), JsonSerializable(typeof(Unsaved))]
    private sealed partial class NewJson : JsonSerializerContext;
}
