using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests that a server admits no time that another server would read in another way, from any client.</summary>
public sealed partial class AmbiguousTextTests
{
    [Theory]
    [InlineData("""{"At":"2030-01-02T03:04:05"}""", "Booking.At has no offset")]
    [InlineData("""{"At":"2030-01-02"}""", "Booking.At has no offset")]
    [InlineData("""{"at":"2030-01-02T03:04"}""", "Booking.At has no offset")]
    [InlineData("""{"Slots":["2030-01-02T03:04Z","2030-01-02T03:04"]}""", "Booking.Slots[*] has no offset")]
    [InlineData("""{"Seats":{"2030-01-02T03:04":1}}""", "Booking.Seats[*] has no offset")]
    [InlineData("""{"Steps":{"$id":{"Until":"2030-01-02","$type":"hold"}}}""", "Booking.Steps[*].Until has no offset")]
    [InlineData("""{"Days":{"2030-01-02T03:04+01:00":1}}""", "Booking.Days[*] is a local time")]
    [InlineData("""{"Days":{"2030-01-02T24:00":1}}""", "Booking.Days[*] has the hour 24")]
    public void A_command_or_query_is_refused_with_its_member(string json, string reason)
    {
        byte[] request = Encoding.UTF8.GetBytes(json);
        Calendar calendar = new(strict: true);

        Exception command = Assert.Throws<AmbiguousValueException>(() => calendar.ValidateCommand(request));
        Exception query = Assert.Throws<AmbiguousValueException>(() => calendar.Query(request, new ArrayBufferWriter<byte>()));

        Assert.StartsWith(reason, command.Message, StringComparison.Ordinal);
        Assert.Equal(command.Message, query.Message);
        Assert.DoesNotContain("2030", command.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"At":"2030-01-02T03:04:05Z"}""")]
    [InlineData("""{"At":"2030-01-02T03:04:05.5\u002B02:00"}""")]
    [InlineData("""{"At":"2030-01-02T03:04-05","Days":{"2030-01-02":1}}""")]
    [InlineData("""{"At":null,"Note":"2030-01-02T24:00","Computed":"2030-01-02"}""")]
    [InlineData("""{"Converted":"2030-01-02"}""")]
    public void A_time_that_is_the_same_everywhere_is_admitted(string json) =>
        Assert.Null(Record.Exception(() => new Calendar(strict: true).ValidateCommand(Encoding.UTF8.GetBytes(json))));

    [Fact]
    public void A_missing_offset_is_applied_from_the_log_and_admitted_without_the_checks()
    {
        byte[] command = """{"At":"2030-01-02T03:04:05"}"""u8.ToArray();
        new Calendar(strict: false).ValidateCommand(command);

        SessionMachine server = new(new Calendar(strict: true));
        ApplyResult applied = server.Apply(new(new(1), new(1), default, default, command));

        Assert.Equal("3"u8, applied.Result.Span);
    }

    [JsonDerivedType(typeof(Hold), "hold")]
    internal abstract record Step;

    internal sealed record Hold(DateTimeOffset Until) : Step;

    internal sealed record Booking(
        DateTimeOffset? At, DateTimeOffset[]? Slots, Dictionary<DateTimeOffset, int>? Seats, Dictionary<DateTime, int>? Days,
        Dictionary<string, Step>? Steps, string? Note, [property: JsonConverter(typeof(AsUtc))] DateTimeOffset? Converted)
    {
        public DateTimeOffset? Computed => At;
    }

    internal sealed class AsUtc : JsonConverter<DateTimeOffset>
    {
        public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.GetDateTime(), TimeSpan.Zero);

        public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.UtcDateTime);
    }

    private sealed class Calendar(bool strict)
        : TypedStateMachine<int, Booking, int, Booking, int>(BookingJson.Default, 0, strict)
    {
        protected override int Apply(Booking command, in AppliedEntry entry) => command.At!.Value.Hour;
    }

    [JsonSourceGenerationOptions(PropertyNameCaseInsensitive = true)]
    [JsonSerializable(typeof(Booking))]
    private sealed partial class BookingJson : JsonSerializerContext;
}
