using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests optional members of commands whose converter does not reproduce their default.</summary>
public sealed partial class ConvertedMemberTests
{
    [Fact]
    public void A_default_that_reads_as_another_value_stays_in_the_payload_and_is_unset()
    {
        const string Sent = """{"Id":1,"Text":null,"Fee":null,"Title":"","Rank":null,"Raw":null}""";
        Memo expected = new(1, Text: "none", Title: "none", Rank: -1);

        AppliedEntry entry = MachineFor<Memo>().Log(Sent);

        string payload = Encoding.UTF8.GetString(entry.Payload.Span);
        Assert.Equal("""{"Id":1,"Text":null,"Title":"","Rank":null}""", payload);
        Assert.Equal(expected, MachineFor<Memo>().ApplyJson(payload));
        Assert.Equal(expected, MachineFor<Memo>().ApplyEntry(entry));
        Assert.Equal(new Older(1), MachineFor<Older>().ApplyEntry(entry));
    }

    [Theory]
    [InlineData("""{"Id":1,"Fee":0}""", null)]
    [InlineData("""{"Id":1,"Limit":5,"Fee":0}""", 5)]
    public void A_converter_may_write_nothing_for_an_omitted_default(string command, int? limit)
    {
        AppliedEntry entry = MachineFor<Patch>().Log(command);

        Assert.Equal(new Patch(1, new(limit)), MachineFor<Patch>().ApplyEntry(entry));
        Assert.DoesNotContain("Fee", Encoding.UTF8.GetString(entry.Payload.Span), StringComparison.Ordinal);
    }

    private static StateHolder<T> MachineFor<T>() => new(default!, MemoJson.Default);

    [JsonConverter(typeof(OptionalConverter))]
    private readonly record struct Optional(int? Value);

    private readonly record struct Bounds(Optional Low);

    private sealed record Older(int Id);

    private sealed record Memo(
        int Id,
        [property: JsonConverter(typeof(PlaceholderConverter))] string? Text = null,
        int? Fee = null,
        [property: JsonConverter(typeof(PlaceholderConverter))] string Title = "",
        long? Rank = null,
        JsonElement? Raw = null);

    private sealed record Patch(
        int Id,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] Optional Limit = default,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] Bounds Bounds = default,
        int Fee = 0);

    // It delegates to the serializer, which must not call it again.
    private sealed class PlaceholderConverter : JsonConverter<string>
    {
        public override bool HandleNull => true;

        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<string>(ref reader, options) is { Length: > 0 } text ? text : "none";

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, options);
    }

    private sealed class RankConverter : JsonConverter<long?>
    {
        public override bool HandleNull => true;

        public override long? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.Null ? -1 : reader.GetInt64();

        public override void Write(Utf8JsonWriter writer, long? value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value);
    }

    private sealed class OptionalConverter : JsonConverter<Optional>
    {
        public override Optional Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.GetInt32());

        public override void Write(Utf8JsonWriter writer, Optional value, JsonSerializerOptions options)
        {
            if (value.Value is { } number)
            {
                writer.WriteNumberValue(number);
            }
        }
    }

    [JsonSourceGenerationOptions(Converters = [typeof(RankConverter)])]
    [JsonSerializable(typeof(Memo)), JsonSerializable(typeof(Older)), JsonSerializable(typeof(Patch))]
    private sealed partial class MemoJson : JsonSerializerContext;
}
