using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests where a null array of bytes is kept, and where it must be written as in release 0.12.0.</summary>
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

        Assert.Throws<JsonException>(() => machine.LoadSnapshot("[]"));
        Assert.Equal(WithNull, machine.TakeSnapshot());
    }

    [Fact]
    public void A_query_and_its_result_keep_null()
    {
        byte[] query = Json.RequestToBytes(new Blob(null));
        Mirror machine = new();

        Assert.Equal(WithNull, Written(result => machine.Query(query, result)));
        Assert.Equal(WithNull, Written(machine.BeginQuery(query)!));
    }

    [Fact]
    public void A_null_item_of_a_request_is_refused_by_the_server() => Assert.Throws<JsonException>(
        static () => Json.ReadRequest<Store>(Json.RequestToBytes(new Store([], [], [null], null))));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_request_keeps_null_only_in_a_nullable_member(bool strict)
    {
        RaftSerializer json = RaftSerializer.Json(BytesJson.Default, strict);

        Assert.Null(json.ReadRequest<Keyed>(json.RequestToBytes(new Keyed(null, []))).Data);
        Assert.Throws<JsonException>(() => json.ReadRequest<Keyed>(json.RequestToBytes(new Keyed([], null!))));
    }

    [Fact]
    public void Null_in_a_member_without_annotations_never_reaches_Apply()
    {
        RaftSerializer lenient = RaftSerializer.Json(BytesJson.Default, strict: false);

        Exception property = Assert.Throws<ArgumentException>(() => Json.RequestToBytes(new Unannotated { Field = [] }));
        Exception field = Assert.Throws<ArgumentException>(() => Json.RequestToBytes(new Unannotated { Key = [] }));

        Assert.Contains("Unannotated.Key is null: send an empty array", property.Message, StringComparison.Ordinal);
        Assert.Contains("Unannotated.Field is null", field.Message, StringComparison.Ordinal);
        Assert.Equal("""{"Key":"","Field":""}""", Encoding.UTF8.GetString(lenient.RequestToBytes(new Unannotated())));
    }

    [Theory]
    [InlineData(0, false, WithEmpty)]
    [InlineData(ClusterCommand.NullBytesLevel - 1, false, WithEmpty)]
    [InlineData(ClusterCommand.NullBytesLevel - 1, true, WithNull)]
    [InlineData(ClusterCommand.NullBytesLevel, false, WithNull)]
    public void Results_and_events_keep_null_once_the_log_says_that_all_servers_do(int level, bool isRequired, string expected)
    {
        ReplicatedState state = new();
        InitializeAutopilotCommand record = new(new()) { Id = default, Time = default, CommonVersion = new(level, 0) };
        state.Apply(record, new(1), new(1), out _);
        ReplicatedState restarted = new();
        restarted.Cluster.Restore(state.CaptureManifest(default, default, null));
        UserCommand command = new(Encoding.UTF8.GetBytes(WithNull)) { Id = default, Time = default };

        AssertEach([state, restarted], server =>
        {
            server.Apply(command with { RequiresNullBytes = isRequired }, new(2), new(1), out AppliedEntry entry);
            ApplyResult applied = new SessionMachine(new Mirror()).Apply(entry);

            Assert.Equal(expected, Encoding.UTF8.GetString(applied.Result.Span));
            Assert.Equal(expected, Encoding.UTF8.GetString(Assert.Single(applied.Events!.Events).Span));
        });
    }

    [Fact]
    public void Public_methods_have_the_bytes_of_earlier_releases()
    {
        Assert.Equal(WithEmpty, Encoding.UTF8.GetString(Json.ToBytes(new Blob(null))));
        Assert.Equal(WithEmpty, Written(static bytes => Json.Write(new Blob(null), bytes)));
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
        Assert.Equal(Checksum, UnorderedChecksum.Of(machine).Checksum);
        Assert.Equal(new Checksummed().GetStateChecksum(), machine.GetStateChecksum());
        Assert.Equal(machine.GetStateChecksum(), machine.SavedChecksum);
        Assert.Equal(WithEmpty, machine.SavedByProgram);
    }

    [Fact]
    public void A_snapshot_keeps_null_in_members_that_are_not_declared_nullable()
    {
        Assert.Equal("""{"Data":null,"Key":null}""", SnapshotOf(new Keyed(null, null!), Json));
        Assert.Equal("""{"Key":null,"Field":null}""", SnapshotOf(new Unannotated(), Json));
        Assert.Equal("""{"$type":"kind","Key":null,"Data":null}""", SnapshotOf<Base>(new Kind(null!), Json));
    }

    [Fact]
    public void A_context_that_ignores_read_only_members_keeps_null() =>
        Assert.Equal(WithNull, SnapshotOf(new Blob(null), ReadOnlyJson.Default));

    [Fact]
    public void The_snapshot_check_accepts_a_null_that_loads_as_an_empty_array() =>
        Assert.Equal(WithNull, SnapshotOf(new Defaulted(), Json));

    private static string SnapshotOf<T>(T state, RaftSerializer json) => new StateHolder<T>(state, json).TakeSnapshot();

    private static string Written(Action<IBufferWriter<byte>> write)
    {
        ArrayBufferWriter<byte> bytes = new();
        write(bytes);
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    internal sealed record Blob(byte[]? Data);

    internal sealed record Keyed(byte[]? Data, byte[] Key);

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
        [JsonInclude]
        public byte[] Field;

        public byte[] Key { get; set; }
    }
#nullable restore

    private sealed class Mirror() : TypedStateMachine<int, Blob, Blob, Blob, Blob>(Json, 0)
    {
        protected override Blob Apply(Blob command, in AppliedEntry entry)
        {
            entry.Publish(command, Serializer);
            return command;
        }

        protected override Blob Query(Blob query) => query;

        protected override Func<Blob> BeginQuery(Blob query) => () => query;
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

    [JsonSerializable(typeof(Store)), JsonSerializable(typeof(Keyed))]
    [JsonSerializable(typeof(Base)), JsonSerializable(typeof(Defaulted))]
    [JsonSerializable(typeof(Unannotated)), JsonSerializable(typeof(int))]
    private sealed partial class BytesJson : JsonSerializerContext;

    [JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true)]
    [JsonSerializable(typeof(Blob)), JsonSerializable(typeof(int))]
    private sealed partial class ReadOnlyJson : JsonSerializerContext;
}
