using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using FsCheck.Xunit;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which members of a command enter the log, and what a server says that cannot read one.</summary>
public sealed partial class UnsetMemberTests
{
    [Theory]
    [InlineData("""{"Amount":1,"Note":null,"Fee":0,"Limit":10,"Day":"Monday"}""", """{"Amount":1}""")]
    [InlineData("""{"Note":null, "Fee":0, "Amount":1, "Limit":11}""", """{"Amount":1, "Limit":11}""")]
    [InlineData("""{"Amount":0,"Tags":[],"IsUrgent":false,"IsLarge":false}""", """{"Amount":0}""")]
    [InlineData("""{"Amount":1,"Next":{"Amount":2,"Next":null}}""", """{"Amount":1,"Next":{"Amount":2}}""")]
    public void Unset_and_computed_members_are_removed(string command, string logged) => Assert.Equal(logged, Normalize(command));

    [Theory]
    [InlineData("""{"Amount":1,"Note":"","Fee":1,"Limit":0,"Tags":["a"]}""")]
    [InlineData("""{"Amount":1,"Year":2000}""")]
    [InlineData("""{"Amount":1,"Retries":0}""")]
    [InlineData("""{"Amount":1,"Retries":3}""")]
    [InlineData("""{"Amount":1,"Patched":null}""")]
    [InlineData("""{"Amount":1,"At":{"X":1,"Y":2}}""")]
    [InlineData("""{"Amount":500,"Tax":0}""")]
    public void A_member_stays_unless_every_release_reads_the_same_without_it(string command) =>
        Assert.Equal(command, Normalize(command));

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

    private static string Normalize(string command)
    {
        StateHolder<Order> machine = new(new(0), OrderJson.Default);
        machine.ValidateCommand(Encoding.UTF8.GetBytes(command));
        return Encoding.UTF8.GetString(machine.Normalize(Encoding.UTF8.GetBytes(command)).Span);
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

    [JsonSerializable(typeof(Order))]
    private sealed partial class OrderJson : JsonSerializerContext;
}
