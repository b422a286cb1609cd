using System.Text.Json;
using System.Text.Json.Serialization;
using static RaftSim.Core.Tests.Server.Shapes;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests that a snapshot of a refused type, as release 0.12.0 has saved it, loads once its remedy is applied.</summary>
public sealed partial class TypeRemedyTests
{
    [Fact]
    public void A_private_field_gets_its_value_from_the_property_that_showed_it()
    {
        PrivateField before = new() { Prefix = "a" };
        before.Issue();

        Assert.Equal(1, Upgrade<PrivateField, Issuer>(before).Issued);
    }

    [Fact]
    public void A_private_field_under_a_new_name_is_refused_until_it_has_the_stored_one()
    {
        PrivateField before = new();
        before.Issue();

        string error = Assert.Throws<JsonException>(() => Upgrade<PrivateField, RenamedIssuer>(before)).Message;

        Assert.Matches(@"\.Issued, .*\.Next\. .*JsonPropertyName.*\[JsonIgnore\] to a computed property", error);
        Assert.Equal(1, Upgrade<PrivateField, AliasedIssuer>(before).Issued);
    }

    [Fact]
    public void A_private_field_that_no_snapshot_has_can_be_derived_once()
    {
        Tickets before = new();
        before.Issue();
        before.Issue();

        Assert.Equal(2, Upgrade<Tickets, CountedTickets>(before).Last);
        Assert.Equal(5, Upgrade<CountedTickets, CountedTickets>(new() { Open = [1], Last = 5 }).Last);
    }

    [Fact]
    public void A_read_only_view_gets_its_items()
    {
        Wrapped before = new();
        before.Add(1);

        Assert.Equal([1], Upgrade<Wrapped, Unwrapped>(before).Items);
    }

    [Fact]
    public void A_public_field_gets_its_initial_value() =>
        Assert.Equal(3, Upgrade<PublicField, IncludedField>(new()).Count);

    [Fact]
    public void Members_that_the_context_omits_are_refused_until_it_saves_them()
    {
        string getOnly = Assert.Throws<ArgumentException>(() => new StateHolder<Basket>(new(), LeanJson.Default)).Message;
        string bound = Assert.Throws<ArgumentException>(() => new StateHolder<Price>(new(1), LeanJson.Default)).Message;

        Assert.Matches(@"Basket\.Items is not saved.*remove IgnoreReadOnlyProperties", getOnly);
        Assert.Matches(@"Price\.Amount is not saved.*remove IgnoreReadOnlyProperties", bound);
        Assert.Empty(new StateHolder<Basket>(new()).LoadSnapshot(JsonSerializer.Serialize(new(), LeanJson.Default.Basket)).Items);
    }

    private static TAfter Upgrade<TBefore, TAfter>(TBefore before)
        where TAfter : new()
    {
        StateHolder<TAfter> machine = new(new(), UpgradeJson.Default);
        machine.LoadSnapshot(JsonSerializer.Serialize(before, typeof(TBefore), UpgradeJson.Default));
        return machine.LoadSnapshot(machine.TakeSnapshot());
    }

    private sealed class Issuer
    {
        public string Prefix { get; set; } = "";

        public int Issued { get; private set; }

        public void Issue() => Issued++;
    }

    private sealed class RenamedIssuer
    {
        public string Prefix { get; set; } = "";

        public int Next { get; set; }

        public int Issued => Next;
    }

    private sealed class AliasedIssuer
    {
        public string Prefix { get; set; } = "";

        [JsonPropertyName("Issued")]
        public int Next { get; set; }

        [JsonIgnore]
        public int Issued => Next;
    }

    private sealed class Tickets
    {
        private int _last;

        public List<int> Open { get; set; } = [];

        public void Issue() => Open.Add(++_last);
    }

    private sealed class CountedTickets : IJsonOnDeserialized
    {
        public List<int> Open { get; set; } = [];

        public int? Last { get; set; }

        public void OnDeserialized() => Last ??= Open.DefaultIfEmpty().Max();
    }

    private sealed class Unwrapped
    {
        public List<int> Items { get; } = [];
    }

    private sealed class IncludedField
    {
        [JsonInclude]
        public int Count = 3;
    }

    private sealed class Price(int amount)
    {
        public int Amount { get; } = amount;
    }

    [JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true)]
    [JsonSerializable(typeof(Basket)), JsonSerializable(typeof(Price))]
    private sealed partial class LeanJson : JsonSerializerContext;

    [JsonSerializable(typeof(PrivateField)), JsonSerializable(typeof(Issuer)), JsonSerializable(typeof(RenamedIssuer))]
    [JsonSerializable(typeof(AliasedIssuer)), JsonSerializable(typeof(Tickets)), JsonSerializable(typeof(CountedTickets))]
    [JsonSerializable(typeof(Wrapped)), JsonSerializable(typeof(Unwrapped))]
    [JsonSerializable(typeof(PublicField)), JsonSerializable(typeof(IncludedField))]
    private sealed partial class UpgradeJson : JsonSerializerContext;
}
