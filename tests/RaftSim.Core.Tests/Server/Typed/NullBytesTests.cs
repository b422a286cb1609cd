using System.Buffers;
using System.Text;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests where a null array of bytes is kept, and where it must be written as in release 0.11.0.</summary>
public sealed partial class NullBytesTests
{
    private const string WithNull = """{"Data":null}""";
    private const string WithEmpty = """{"Data":""}""";

    // What release 0.11.0 computes for a Blob without data.
    private const ulong Checksum = 5734950200453664865;

    private static RaftSerializer Json => BytesJson.Default;

    [Fact]
    public void A_snapshot_keeps_null_members_and_items_apart_from_empty_ones()
    {
        const string Saved = """{"Blobs":[{"Data":null},{"Data":""}],"Rows":{"a":null},"Items":[null,""],"Cell":{"Data":null}}""";
        Store store = new([new(null), new([])], new(StringComparer.Ordinal) { ["a"] = null }, [null, []], new Cell(null));
        StateHolder<Store> machine = new(store, Json);

        Assert.Equal(Saved, machine.TakeSnapshot());
        Assert.Null(machine.LoadSnapshot(Saved).Blobs[0].Data);
        Assert.Equal(Saved, machine.TakeSnapshot());
    }

    [Fact]
    public void A_Save_and_a_Load_that_call_the_base_class_keep_null_even_through_a_rejected_archive()
    {
        Delegating machine = new();

        Assert.Throws<System.Text.Json.JsonException>(() => machine.LoadSnapshot("[]"));
        Assert.Equal(WithNull, machine.TakeSnapshot());
    }

    [Fact]
    public void A_query_and_its_result_keep_null()
    {
        byte[] query = Json.QueryToBytes(new Blob(null));
        Mirror machine = new();

        Assert.Equal(WithNull, Written(result => machine.Query(query, result)));
        Assert.Equal(WithNull, Written(machine.BeginQuery(query)!));
    }

    [Fact]
    public void A_query_has_no_null_item_because_servers_refuse_it()
    {
        byte[] query = Json.QueryToBytes(new Store([new(null)], [], [null], null));

        Assert.Equal("""{"Blobs":[{"Data":null}],"Rows":{},"Items":[""],"Cell":null}""", Encoding.UTF8.GetString(query));
        Assert.Empty(Json.ReadRequest<Store>(query).Items[0]!);
    }

    [Fact]
    public void Commands_results_events_and_public_methods_have_the_bytes_of_earlier_releases()
    {
        Blob blob = new(null);
        ApplyResult applied = new SessionMachine(new Mirror()).Apply(Entry(1, WithNull));

        Assert.Equal(WithEmpty, Encoding.UTF8.GetString(Json.CommandToBytes(blob)));
        Assert.Equal(WithEmpty, Encoding.UTF8.GetString(Json.Strict.CommandToBytes(blob)));
        Assert.Equal(WithEmpty, Encoding.UTF8.GetString(Json.ToBytes(blob)));
        Assert.Equal(WithEmpty, Written(bytes => Json.Write(blob, bytes)));
        Assert.Equal(WithEmpty, Written(result => new Mirror().Apply(Entry(1, WithNull), result)));
        Assert.Equal("""{"Body":""}""", Encoding.UTF8.GetString(Assert.Single(applied.Events!.Events).Span));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(WithNull)]
    [InlineData(WithEmpty)]
    public void Checksums_are_those_of_earlier_releases_after_a_snapshot_of_any_release(string? snapshot)
    {
        Checksummed machine = new();
        if (snapshot is not null)
        {
            machine.LoadSnapshot(snapshot);
        }

        Assert.Equal(snapshot ?? WithNull, machine.TakeSnapshot());
        Assert.Equal((Checksum, Checksum), (machine.GetStateChecksum()!.Value, machine.SavedChecksum));
        Assert.Equal(WithEmpty, machine.SavedByProgram);
    }

    [Fact]
    public void Members_that_are_not_declared_nullable_stay_empty_beside_one_that_is()
    {
        Assert.Equal("""{"Data":null,"Key":""}""", SnapshotOf(new Keyed(null, null!), Json));
        Assert.Equal("""{"Inner":{"Data":null},"Key":""}""", SnapshotOf(new Unannotated { Inner = new(null) }, Json));
    }

    // An empty array would give the restored state another checksum.
    [Fact]
    public void Members_that_are_not_declared_nullable_stay_null_where_the_context_writes_null()
    {
        Assert.Equal("""{"Data":null,"Key":null}""", SnapshotOf(new Keyed(null, null!), MetadataJson.Default));
        Assert.Equal("""{"$type":"kind","Key":null,"Data":null}""", SnapshotOf<Base>(new Kind(null!), Json));
    }

    [Fact]
    public void A_context_that_ignores_read_only_members_writes_as_before() =>
        Assert.Equal(WithEmpty, SnapshotOf(new Blob(null), ReadOnlyJson.Default));

    [Fact]
    public void The_snapshot_check_accepts_a_null_that_loads_as_an_empty_array() =>
        Assert.Equal(WithNull, SnapshotOf(new Defaulted(), Json));

    [Fact]
    public void A_strict_machine_warns_at_startup_and_at_the_first_event()
    {
        List<string> warnings = [];
        SessionMachine machine = new(new Mirror());
        machine.ReportTypeProblems(warnings.Add);
        Assert.Matches(@"^Blob\.Data .*WhenWritingNull", Assert.Single(warnings));

        warnings.Clear();
        machine.Apply(Entry(1, WithNull));
        machine.Apply(Entry(2, WithNull));
        Assert.Matches(@"^Notice\.Body .*WhenWritingNull", Assert.Single(warnings));
    }

    [Fact]
    public void The_command_and_its_result_get_a_warning_but_the_state_and_queries_do_not() =>
        Assert.Equal(["Keyed.Data", "Notice.Body"], new Roles().FindNullBytes().Select(static warning => warning.Split(' ')[0]));

    [Theory]
    [InlineData(typeof(Remedied))]
    [InlineData(typeof(Base))]
    public void A_member_whose_null_arrives_gets_no_warning(Type type) => Assert.Empty(Json.FindNullBytes(type));

    [Fact]
    public void A_context_with_references_keeps_the_null_and_gets_no_warning()
    {
        RaftSerializer serializer = RaftSerializer.Json(ReferenceJson.Default);

        Assert.Null(serializer.Read<Blob>(serializer.ToBytes(new Blob(null))).Data);
        Assert.Empty(serializer.FindNullBytes(typeof(Blob)));
    }

    private static string SnapshotOf<T>(T state, RaftSerializer json) => new StateHolder<T>(state, json).TakeSnapshot();

    private static AppliedEntry Entry(ulong index, string command) =>
        new(new(index), new(1), default, default, Encoding.UTF8.GetBytes(command));

    private static string Written(Action<IBufferWriter<byte>> write)
    {
        ArrayBufferWriter<byte> bytes = new();
        write(bytes);
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    internal sealed record Blob(byte[]? Data);

    internal sealed record Notice(byte[]? Body);

    internal sealed record Keyed(byte[]? Data, byte[] Key);

    internal sealed record Remedied([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] byte[]? Data);

    internal sealed record Store(List<Blob> Blobs, Dictionary<string, byte[]?> Rows, byte[]?[] Items, Cell? Cell);

    internal record struct Cell(byte[]? Data);

    [JsonDerivedType(typeof(Kind), "kind")]
    internal abstract record Base(byte[]? Data);

    internal sealed record Kind(byte[] Key) : Base(Data: null);

    internal sealed class Defaulted : IJsonOnDeserialized
    {
        public byte[]? Data { get; set; }

        public void OnDeserialized() => Data ??= [];
    }

#nullable disable
    internal sealed class Unannotated
    {
        public Blob Inner { get; set; }

        public byte[] Key { get; set; }
    }
#nullable restore

    private sealed class Mirror() : TypedStateMachine<int, Blob, Blob, Blob, Blob>(Json, 0, strict: true)
    {
        protected override Blob Apply(Blob command, in AppliedEntry entry)
        {
            entry.Publish(new Notice(command.Data), Serializer);
            return command;
        }

        protected override Blob Query(Blob query) => query;

        protected override Func<Blob> BeginQuery(Blob query) => () => query;
    }

    private sealed class Roles() : TypedStateMachine<Blob, Keyed, Notice, Blob, Blob>(Json, new(null), strict: true)
    {
        protected override Notice Apply(Keyed command, in AppliedEntry entry) => new(null);
    }

    private sealed class Checksummed() : StateHolder<Blob>(new(null), Json)
    {
        public ulong SavedChecksum => GetSavedChecksum();

        public string SavedByProgram => Written(Save);
    }

    private sealed class Delegating() : StateHolder<Blob>(new(null), Json)
    {
#pragma warning disable RCS1132 // That these are overridden is the subject.
        protected override void Save(IBufferWriter<byte> state) => base.Save(state);

        protected override void Load(ReadOnlyMemory<byte> state) => base.Load(state);
#pragma warning restore RCS1132
    }

    [JsonSerializable(typeof(Store)), JsonSerializable(typeof(Notice)), JsonSerializable(typeof(Keyed))]
    [JsonSerializable(typeof(Remedied)), JsonSerializable(typeof(Base)), JsonSerializable(typeof(Defaulted))]
    [JsonSerializable(typeof(Unannotated)), JsonSerializable(typeof(int))]
    private sealed partial class BytesJson : JsonSerializerContext;

    [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
    [JsonSerializable(typeof(Keyed)), JsonSerializable(typeof(int))]
    private sealed partial class MetadataJson : JsonSerializerContext;

    [JsonSourceGenerationOptions(ReferenceHandler = JsonKnownReferenceHandler.IgnoreCycles)]
    [JsonSerializable(typeof(Blob))]
    private sealed partial class ReferenceJson : JsonSerializerContext;

    [JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true)]
    [JsonSerializable(typeof(Blob)), JsonSerializable(typeof(int))]
    private sealed partial class ReadOnlyJson : JsonSerializerContext;
}
