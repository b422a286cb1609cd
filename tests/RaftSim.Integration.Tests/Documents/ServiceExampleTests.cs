namespace RaftSim.Integration.Tests.Documents;

/// <summary>Runs the examples of the pages on services and on typed state, and checks what the pages say about them.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class ServiceExampleTests
{
    private const string Services = "docs/guides/SERVICES.md";
    private const string TypedState = "docs/reference/TYPED_STATE.md";

    // The checks use the types of the page, so they are compiled with it. They may call this function.
    private const string ApplyFunction = """
        static string Apply(IStateMachine machine, string command)
        {
            ArrayBufferWriter<byte> result = new();
            machine.Apply(new AppliedEntry(default, default, default, Encoding.UTF8.GetBytes(command)), result);
            return Encoding.UTF8.GetString(result.WrittenSpan);
        }
        """;

    [Fact]
    public Task A_lower_fencing_token_is_rejected() => RunAsync(Services, "class Billing", """
        Billing billing = new();
        Assert.Equal(
            ["1", "2", "3", "null", "4"],
            new[] { 5, 5, 9, 5, 9 }.Select(fence => Apply(billing, $"{{\"Fence\":{fence}}}")).ToArray());
        """);

    [Fact]
    public Task Wake_frees_only_the_seats_that_are_due() => RunAsync(Services, "class Seats", """
        Seats seats = new();
        Assert.Null(seats.WakeAt);
        Assert.Equal("true", Apply(seats, "{\"Seat\":1,\"Seconds\":20}"));
        Assert.Equal("true", Apply(seats, "{\"Seat\":2,\"Seconds\":10}"));
        Assert.Equal("false", Apply(seats, "{\"Seat\":2,\"Seconds\":30}"));
        Assert.Equal(TimeSpan.FromSeconds(10), seats.WakeAt);

        seats.Wake(new AppliedEntry { ClusterTime = TimeSpan.FromSeconds(10) });

        Assert.Equal(TimeSpan.FromSeconds(20), seats.WakeAt);
        Assert.Equal("true", Apply(seats, "{\"Seat\":2,\"Seconds\":30}"));
        """);

    // The example ends when its watch has returned an event.
    [Fact]
    public Task A_watch_returns_the_published_value() => RunAsync(Services, "WatchAsync<Put>", "Assert.Equal(\"blue\", sky);");

    [Fact]
    public Task Only_a_command_that_sets_the_optional_member_requires_the_version() => RunAsync(TypedState, "class Shipping", """
        IStateMachine shipping = new Shipping();
        RaftSerializer json = ShippingJson.Default;
        Assert.Equal(0, shipping.RequiredVersion(json.ToBytes(new Ship("ann"))));
        Assert.Equal(1, shipping.RequiredVersion(json.ToBytes(new Ship("ann", IsExpress: true))));
        Assert.Equal(1, shipping.CodeVersion);
        Assert.Equal("5", Apply(shipping, "{\"Customer\":\"ann\"}"));
        Assert.Equal("15", Apply(shipping, "{\"Customer\":\"bob\",\"IsExpress\":true}"));
        """);

    [Fact]
    public Task A_renamed_member_keeps_its_json_name() => RunAsync(TypedState, "record Yard", """
        RaftSerializer json = YardJson.Default;
        byte[] stored = "{\"Depot\":\"north\"}"u8.ToArray();
        Assert.Equal("north", json.Read<Yard>(stored).Site);
        Assert.Equal(stored, json.ToBytes(new Yard("north")));

        [JsonSerializable(typeof(Yard))]
        public sealed partial class YardJson : JsonSerializerContext;
        """);

    // Runs the one block that contains the marker, and then the checks.
    private static Task RunAsync(string page, string marker, string checks)
    {
        (int index, string example) = Assert.Single(
            PageCode.Texts(page, "csharp").Index(), block => block.Item.Contains(marker, StringComparison.Ordinal));
        PageCode code = new(page, text => text == example ? $"{text}\n{ApplyFunction}\n{checks}" : text);
        return code.RunAsync(index).WaitAsync(TimeSpan.FromMinutes(2));
    }
}
