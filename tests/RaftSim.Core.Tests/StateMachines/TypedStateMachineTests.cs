using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the base class for typed state machines, with JSON and with another serializer.</summary>
public sealed partial class TypedStateMachineTests
{
    [Theory]
    [InlineData("", "JSON")]
    [InlineData("{\"$type\":\"put\",", "end of data")]
    [InlineData("null", "Command must not be null")]
    [InlineData("[]", "converted")]
    [InlineData("{}", "derived types")]
    [InlineData("""{"$type":"drop"}""", "drop")]
    [InlineData("""{"$type":"put","Key":"a"}""", "Count")]
    [InlineData("""{"$type":"put","Count":1}""", "Key")]
    [InlineData("""{"$type":"put","Key":null,"Count":1}""", "Key must not be null")]
    [InlineData("""{"$type":"put","Key":"a","Count":"1"}""", "Count")]
    [InlineData("""{"$type":"put","Key":"a","Count":1,"Count":2}""", "Count")]
    [InlineData("""{"$type":"put","Key":"a","Count":1,"Later":2}""", "Later")]
    [InlineData("""{"$type":"put","Key":"a","Count":1,"Day":9}""", "DayOfWeek does not define")]
    [InlineData("""{"$type":"put","Key":"a","Count":-1}""", "negative")]
    [InlineData("""{"$type":"put","Key":"a","Count":1} 1""", "JSON")]
    [InlineData("""{"$type":"all"}""", "Parts must not be null or missing")]
    [InlineData("""{"$type":"all","Parts":[null]}""", "an item of Parts")]
    [InlineData("""{"$type":"all","Parts":[{"$type":"put","Key":null,"Count":1}]}""", "Key must not be null")]
    [InlineData("""{"$type":"all","Parts":[],"Tags":{"a":null}}""", "an item of Tags")]
    [InlineData("""{"$type":"all","Parts":[],"Price":1e999}""", "infinity")]
    [InlineData("""{"$type":"all","Parts":[],"Weights":[1,-1e39]}""", "infinity")]
    public void A_malformed_command_is_refused(string command, string reason) => Assert.Contains(
        reason,
        Assert.ThrowsAny<Exception>(() => new Stock().ValidateCommand(Encoding.UTF8.GetBytes(command))).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("""{"$type":"put","Key":"a","Count":2}""")]
    [InlineData("""{"Count":2,"Note":null,"Day":1,"Key":"a","$type":"put"}""")]
    [InlineData("""{"$type":"all","Parts":[{"$type":"put","Key":"a","Count":2}],"Tags":{"a":"b"}}""")]
    [InlineData("""{"$type":"all","Parts":[{"$type":"put","Key":"a","Count":2}],"Price":1e308,"Limit":"Infinity"}""")]
    public void A_well_formed_command_is_applied_and_saved(string command)
    {
        Stock stock = new();
        stock.ValidateCommand(Encoding.UTF8.GetBytes(command));
        Assert.Equal("2", Apply(stock, command));
        Assert.Equal("2", Ask(Copy(stock, new Stock()), "\"a\""));
        Assert.Equal("null", Ask(stock, "\"b\""));
        Assert.Contains("must not be null", Ask(stock, "null"), StringComparison.Ordinal);
    }

    [Fact]
    public void Members_that_a_context_omits_may_be_missing()
    {
        byte[] command = RaftSerializer.Json(Terse.Default).ToBytes<Command>(new Put("a", 0, null));
        Assert.Equal("""{"$type":"put","key":"a"}""", Encoding.UTF8.GetString(command));
        new Stock(Terse.Default).ValidateCommand(command);
    }

    [Fact]
    public void A_missing_type_is_named_at_once() =>
        Assert.Contains("Int64", Assert.Throws<ArgumentException>(() => new Sum(Json.Default)).Message, StringComparison.Ordinal);

    [Fact]
    public void Another_serializer_does_the_same()
    {
        Sum sum = new(new Digits());
        Assert.Throws<FormatException>(() => sum.ValidateCommand("x"u8.ToArray()));
        Assert.Equal("40", Apply(sum, "40"));
        Assert.Equal("42", Apply(Copy(sum, new Sum(new Digits())), "2"));
    }

    [Fact]
    public void A_typed_query_runs_beside_commands()
    {
        Sum sum = new(new Digits());
        Apply(sum, "40");
        Assert.Null(new StateMachineRunner(new SessionMachine(sum)).BeginQuery("2"u8.ToArray(), out Func<QueryResult>? rest));
        Apply(sum, "1");
        Assert.Equal("80"u8, rest!().Result!.Value.Span);
        Assert.StartsWith("the state machine failed the query", Ask(sum, "x"), StringComparison.Ordinal);
    }

    private static string Apply(IStateMachine machine, string command) => Encoding.UTF8.GetString(
        new SessionMachine(machine).Apply(new(new(1), new(1), default, default, Encoding.UTF8.GetBytes(command))).Result.Span);

    private static string Ask(IStateMachine machine, string query)
    {
        QueryResult reply = new StateMachineRunner(new SessionMachine(machine)).Query(Encoding.UTF8.GetBytes(query));
        return reply.Result is { } result ? Encoding.UTF8.GetString(result.Span) : reply.Error;
    }

    private static IStateMachine Copy(IStateMachine from, IStateMachine to)
    {
        using ISnapshotSource source = from.Capture()!;
        using ISnapshotSink sink = to.BeginRestore();
        sink.Write(source.ReadAll(100));
        sink.Commit();
        return to;
    }

    [JsonDerivedType(typeof(Put), "put")]
    [JsonDerivedType(typeof(All), "all")]
    internal record Command;

    internal sealed record Put(string Key, int Count, string? Note, DayOfWeek? Day = null) : Command;

    internal sealed record All : Command
    {
        public Command[] Parts { get; init; } = [];

        public Dictionary<string, string>? Tags { get; set; }

        public double? Price { get; set; }

        public float[]? Weights { get; set; }

        [JsonNumberHandling(JsonNumberHandling.AllowNamedFloatingPointLiterals)]
        public double Limit { get; set; }
    }

    [JsonSerializable(typeof(Command))]
    [JsonSerializable(typeof(Dictionary<string, int>))]
    [JsonSerializable(typeof(int?))]
    internal sealed partial class Json : JsonSerializerContext;

    [JsonSourceGenerationOptions(
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault, PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
    [JsonSerializable(typeof(Command))]
    [JsonSerializable(typeof(Dictionary<string, int>))]
    [JsonSerializable(typeof(int?))]
    internal sealed partial class Terse : JsonSerializerContext;

    private sealed class Stock(JsonSerializerContext? context = null)
        : TypedStateMachine<Dictionary<string, int>, Command, int, string, int?>(context ?? Json.Default, [])
    {
        protected override void ValidateCommand(Command command) =>
            ArgumentOutOfRangeException.ThrowIfNegative((command as Put)?.Count ?? 0, nameof(command));

        protected override int Apply(Command command, in AppliedEntry entry) =>
            command is Put put ? State[put.Key] = put.Count : Apply(((All)command).Parts[0], entry);

        protected override int? Query(string query) => State.TryGetValue(query, out int count) ? count : null;
    }

    private sealed class Sum(RaftSerializer serializer) : TypedStateMachine<long, long, long, long, long>(serializer, 0)
    {
        protected override long Apply(long command, in AppliedEntry entry) => State += command;

        protected override Func<long> BeginQuery(long query)
        {
            long sum = State;
            return () => sum * query;
        }
    }

    private sealed class Digits : RaftSerializer
    {
        public override void Write<T>(T value, IBufferWriter<byte> bytes) => Encoding.UTF8.GetBytes($"{value}", bytes);

        public override T Read<T>(ReadOnlyMemory<byte> bytes) => (T)(object)long.Parse(bytes.Span, CultureInfo.InvariantCulture);
    }
}
