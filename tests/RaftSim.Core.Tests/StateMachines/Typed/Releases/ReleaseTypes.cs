using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftSim.Core.Tests.Server.Releases;

internal sealed record Blob(byte[]? Data);

internal record struct Cell(byte[]? Data);

internal sealed record Nested(Blob Blob, Cell? Cell, List<Blob?> Blobs, KeyValuePair<int, byte[]?> Pair)
{
    public byte[]? Computed => Blob.Data;
}

internal sealed record Items(
    byte[]?[] Array, ImmutableList<byte[]?> List, Dictionary<string, byte[]?> ByName, Dictionary<int, byte[]?> ByNumber);

[JsonDerivedType(typeof(Kind), "kind")]
internal record Base(byte[]? Data);

internal sealed record Kind(Blob Blob) : Base(Data: null);

internal sealed record Kinds(Base Plain, Base Derived, Kind Declared);

internal sealed record Converted(
    byte[]? Data, Blob Blob, [property: JsonConverter(typeof(JsonStringEnumConverter<DayOfWeek>))] DayOfWeek Day);

internal sealed record Omitting(
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] byte[]? Gone, string? Text);

internal sealed record Scalars(double Real, float Small, decimal Money, Half Half, Int128 Big, char Letter, string Text);

internal sealed record Times(
    DateTime? Time = null, DateTimeOffset? Instant = null, TimeOnly? Clock = null, TimeSpan? Span = null);

internal sealed record Texts(Uri? Uri = null, Version? Version = null)
{
    public string? Shown => Uri?.ToString();
}

internal sealed class Tree
{
    [JsonPropertyName("a b/$")]
    public List<Tree> Left { get; set; } = [];

    public List<Tree> Right { get; set; } = [];

    [Obsolete("Its schema says so.")]
    public int Old { get; set; }

    [Obsolete("Its schema says nothing else.")]
    public JsonElement? Free { get; set; }
}

internal sealed record Initialized
{
    public int Limit { get; init; } = 10;

    public string? Name { get; init; } = "x";

    public int Settable { get; set; } = 3;

    public int Private { get; private init; } = 4;

    public List<int> Numbers { get; set; } = [1];
}

internal sealed record Terse
{
    public int Limit { get; init; } = 10;

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public List<int> Numbers { get; set; } = [1];
}

internal sealed record Mixed(int Id)
{
    public int Twice { get; init; } = 2 * Id;

    public required int Needed { get; init; }
}

internal record struct Valued()
{
    public int Limit { get; init; } = 10;
}

internal sealed record Listed
{
    public int[] Parts { get; init; } = [];
}

/// <summary>Records the calls that reading makes.</summary>
internal sealed class Traced : IJsonOnDeserializing, IJsonOnDeserialized
{
    [JsonIgnore]
    private string _calls = "";

    public int Settable { get; set => field = Record("S", value); }

    public int First { get; init => field = Record("A", value); } = 7;

    public int Second { get; init => field = Record("B", value); }

    public string Calls => _calls;

    public void OnDeserializing() => Record("(", First);

    public void OnDeserialized() => Record(")", Settable);

    private int Record(string call, int value)
    {
        _calls += FormattableString.Invariant($"{call}{value} ");
        return value;
    }
}

[JsonSerializable(typeof(Nested)), JsonSerializable(typeof(Items)), JsonSerializable(typeof(Kinds))]
[JsonSerializable(typeof(Converted)), JsonSerializable(typeof(Omitting)), JsonSerializable(typeof(Scalars))]
[JsonSerializable(typeof(Times)), JsonSerializable(typeof(Texts)), JsonSerializable(typeof(Tree))]
[JsonSerializable(typeof(Initialized)), JsonSerializable(typeof(Mixed)), JsonSerializable(typeof(Valued))]
[JsonSerializable(typeof(Listed)), JsonSerializable(typeof(Traced)), JsonSerializable(typeof(object))]
internal sealed partial class DefaultJson : JsonSerializerContext;

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(Blob)), JsonSerializable(typeof(int))]
internal sealed partial class MetadataJson : JsonSerializerContext;

[JsonSourceGenerationOptions(Converters = [typeof(JsonStringEnumConverter<DayOfWeek>)])]
[JsonSerializable(typeof(Blob)), JsonSerializable(typeof(int))]
internal sealed partial class ConvertingJson : JsonSerializerContext;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Blob)), JsonSerializable(typeof(Scalars)), JsonSerializable(typeof(int?))]
internal sealed partial class WebJson : JsonSerializerContext;

[JsonSourceGenerationOptions(
    PreferredObjectCreationHandling = JsonObjectCreationHandling.Populate,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(Terse))]
internal sealed partial class TerseJson : JsonSerializerContext;
