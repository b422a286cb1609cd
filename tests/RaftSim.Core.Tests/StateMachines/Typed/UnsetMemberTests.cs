using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using FsCheck.Xunit;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which members of a command leave its payload, and what each version of its type reads.</summary>
public sealed partial class UnsetMemberTests
{
    [Theory]
    [InlineData("""{"Amount":1,"Note":null,"Fee":0,"Limit":10,"Day":"Monday"}""", """{"Amount":1}""")]
    [InlineData("""{"Note":null, "Fee":0, "Amount":1, "Limit":11}""", """{"Amount":1, "Limit":11}""")]
    [InlineData("""{"Amount":0,"Tags":[],"IsUrgent":false,"IsLarge":false}""", """{"Amount":0}""")]
    [InlineData("""{"Amount":1,"Next":{"Amount":2,"Next":null}}""", """{"Amount":1,"Next":{"Amount":2}}""")]
    public void Unset_and_computed_members_are_removed(string command, string logged) => Assert.Equal(logged, PayloadOf(command));

    [Theory]
    [InlineData("""{"Amount":1,"Note":"","Fee":1,"Limit":0,"Tags":["a"]}""")]
    [InlineData("""{"Amount":1,"Year":2000}""")]
    [InlineData("""{"Amount":1,"Retries":0}""")]
    [InlineData("""{"Amount":1,"Retries":3}""")]
    [InlineData("""{"Amount":1,"Patched":null}""")]
    [InlineData("""{"Amount":1,"At":{"X":1,"Y":2}}""")]
    [InlineData("""{"Amount":500,"Tax":0}""")]
    public void A_member_stays_unless_every_release_reads_the_same_without_it(string command) =>
        Assert.Equal(command, PayloadOf(command));

    [Property(Replay = "1,7", QuietOnSuccess = true)]
    public void The_editor_removes_exactly_the_chosen_properties(bool[] isRemoved, bool isIndented)
    {
        JsonObject all = new(isRemoved.Select((_, at) => KeyValuePair.Create<string, JsonNode?>($"{at}", new JsonArray(",\"}"))));
        byte[] json = Encoding.UTF8.GetBytes(all.ToJsonString(new() { WriteIndented = isIndented }));
        string[] kept = [.. all.Select(property => property.Key).Where((_, at) => !isRemoved[at])];
        using JsonDocument document = JsonDocument.Parse(json.AsMemory());
        JsonEditor editor = new(json);

        editor.Remove(document.RootElement, property => !kept.Contains(property.Name));

        Assert.Equal(kept, JsonElement.Parse(editor.ToBytes().Span).EnumerateObject().Select(property => property.Name));
        Assert.Equal(json, ShortenedCommand.Split(json, editor).Join(out _).ToArray());
    }

    [Fact]
    public void A_server_that_cannot_read_a_command_asks_for_an_upgrade()
    {
        StateMachineRunner runner = new(new SessionMachine(new StateHolder<Order>(new(0), OrderJson.Default)));
        AppliedEntry entry = new(new(7), new(1), default, default, """{"Amount":1,"Later":2}"""u8.ToArray());

        string error = Assert.Throws<InvariantException>(() => runner.Apply(entry)).Message;

        Assert.Matches("at index 7: .*'Later'.*upgrade this server", error);
        Assert.DoesNotContain("skip", error, StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData("""{"Id":1,"Discount":0.00}""")]
    [InlineData("""{"Discount":"0.0","Id":1}""")]
    [InlineData("""{"Day":"monday","Tags":[ ],"Id":1,"Discount":-0e2}""")]
    [InlineData("""{"Id":1,"Fee":0.00}""")]
    [InlineData("""{"Id":1,"Price":{"Amount":0,"Currency":null}}""")]
    [InlineData("""{"Id":1,"Price":{"Amount":0.0,"Currency":null}}""")]
    public void An_older_version_skips_any_spelling_of_a_default(string command)
    {
        Assert.Equal(new OlderSale(1), ApplySale<OlderSale>(command));
    }

    [Theory]
    [InlineData("""{"Id":1,"Fee":0,"Discount":0.01,"Tags":[]}""")]
    [InlineData("""{"Id":1,"Discount":0.00,"Day":"Friday"}""")]
    [InlineData("""{"Id":1,"Price":{"Amount":0,"Currency":"EUR"}}""")]
    [InlineData("""{"Id":1,"Fee":0.5,"Discount":0}""")]
    public void An_older_version_does_not_skip_a_member_that_is_set(string command) =>
        Assert.Throws<JsonException>(() => ApplySale<OlderSale>(command));

    [Fact]
    public void Apply_gets_the_values_that_were_sent_in_place_of_equal_defaults()
    {
        Sale sale = ApplySale<Sale>("""{"Id":1,"Discount":0.00,"Tags":[]}""");

        Assert.Equal((2, false), (sale.Discount.Scale, sale.Tags.IsReadOnly));
    }

    [Fact]
    public void The_payload_keeps_another_spelling_for_earlier_releases() => Assert.Equal(
        """{"Id":1,"Discount":0.00}""", TextOf(Shorten<Sale>("""{"Id":1,"Fee":0,"Discount":0.00}""")!.Payload));

    [Fact]
    public void Extension_data_gets_no_unset_member() => Assert.Null(ApplySale<Extensible>("""{"Id":1,"Discount":0}""").Rest);

    [Fact]
    public void An_entry_with_another_payload_loses_the_removed_parts()
    {
        AppliedEntry entry = EntryOf("""{"Id":1,"Fee":0}""") with { Payload = """{"Id":22}"""u8.ToArray() };

        Assert.Equal("""{"Id":22}""", TextOf(entry.SentCommand));
    }

    [Fact]
    public void Any_removed_parts_are_joined_or_rejected()
    {
        ShortenedCommand valid = Shorten<Sale>("""{"Fee":0,"Id":1,"Discount":0.00,"Tags":[]}""")!;

        new Fuzz(2, 16_384).Bytes([valid.RemovedParts.ToArray()], parts =>
        {
            try
            {
                ShortenedCommand.Of(valid.Payload, parts)?.Join(out _);
                return null;
            }
            catch (WireFormatException e)
            {
                return e.Message;
            }
        });
    }

    private static string TextOf(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private static string PayloadOf(string command) => Shorten<Order>(command) is { } parts ? TextOf(parts.Payload) : command;

    private static StateHolder<T> MachineFor<T>() => new(default!, OrderJson.Default);

    private static ShortenedCommand? Shorten<T>(string command) =>
        MachineFor<T>().Log(command).Shortened;

    private static AppliedEntry EntryOf(string sale) => MachineFor<Sale>().Log(sale);

    private static T ApplySale<T>(string sale) => MachineFor<T>().ApplyEntry(EntryOf(sale));

    private record struct Money(decimal Amount, string? Currency);

    private record struct OlderMoney(decimal Amount);

    private sealed record OlderSale(int Id, int Fee = 0, OlderMoney Price = default);

    private sealed record Sale(
        int Id, decimal Fee = 0, Money Price = default,
        [property: JsonNumberHandling(JsonNumberHandling.AllowReadingFromString)] decimal Discount = 0,
        [property: JsonConverter(typeof(JsonStringEnumConverter<DayOfWeek>))] DayOfWeek Day = DayOfWeek.Monday)
    {
#pragma warning disable CA1859 // The serializer creates another class than the initializer.
        public IList<string> Tags { get; set; } = Array.Empty<string>();
#pragma warning restore CA1859
    }

    private sealed record Extensible(int Id)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    private sealed record Order(
        long Amount, string? Note = null, int Fee = 0, long Limit = 10, Order? Next = null,
        [property: JsonConverter(typeof(JsonStringEnumConverter<DayOfWeek>))] DayOfWeek Day = DayOfWeek.Monday)
    {
        public List<string> Tags { get; set; } = [];

        public bool IsUrgent { get; init; }

        public System.Drawing.Point At { get; init; }

        public bool IsLarge => Amount > 100;

        // An initializer might read a clock.
        public int Year { get; set; } = 2000;

        public int Retries { get; init; } = 3;

        public long Tax { get; set; } = Amount / 100;

        public string? Patched { get; set => field = value?.Trim(); }
    }

    [JsonSerializable(typeof(Order)), JsonSerializable(typeof(Sale)), JsonSerializable(typeof(OlderSale))]
    [JsonSerializable(typeof(Extensible))]
    private sealed partial class OrderJson : JsonSerializerContext;
}
