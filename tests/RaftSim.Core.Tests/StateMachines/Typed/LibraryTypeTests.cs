using System.Text.Json;
using System.Text.Json.Serialization;
using Google.Protobuf.WellKnownTypes;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the refusal of a library's type, which the user cannot change.</summary>
public sealed partial class LibraryTypeTests
{
    [Fact]
    public void The_refusal_first_names_the_member_of_the_user_and_a_converter()
    {
        string error = Assert.Throws<ArgumentException>(static () => new StateHolder<Diary>(new([]), DiaryJson.Default)).Message;

        Assert.StartsWith(
            "  Visit.Times: the type Timestamp is from the assembly Google.Protobuf. If that is a library, add a JsonConverter",
            error.Split('\n')[1],
            StringComparison.Ordinal);
        Assert.Single(error.Split('\n'), static line => line.Contains("is from the assembly", StringComparison.Ordinal));
    }

    [Fact]
    public void That_converter_is_enough()
    {
        StateHolder<Diary> machine = new(new([new([new() { Seconds = 5 }])]), SecondsJson.Default);

        Assert.Equal(5, machine.LoadSnapshot(machine.TakeSnapshot()).Visits[0].Times[0].Seconds);
    }

    internal sealed record Diary(List<Visit> Visits);

    internal sealed record Visit(Timestamp[] Times);

    internal sealed class AsSeconds : JsonConverter<Timestamp>
    {
        public override Timestamp Read(ref Utf8JsonReader reader, System.Type typeToConvert, JsonSerializerOptions options) =>
            new() { Seconds = reader.GetInt64() };

        public override void Write(Utf8JsonWriter writer, Timestamp value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(value.Seconds);
    }

    [JsonSerializable(typeof(Diary)), JsonSerializable(typeof(int))]
    private sealed partial class DiaryJson : JsonSerializerContext;

    [JsonSourceGenerationOptions(Converters = [typeof(AsSeconds)])]
    [JsonSerializable(typeof(Diary)), JsonSerializable(typeof(int))]
    private sealed partial class SecondsJson : JsonSerializerContext;
}
