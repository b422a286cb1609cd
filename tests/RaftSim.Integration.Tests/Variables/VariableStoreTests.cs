using System.Buffers;
using System.Text;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>The state machine of variables, without a server.</summary>
[Deterministic]
public sealed class VariableStoreTests
{
    private static readonly RaftSerializer Json = VariableJson.Serializer;
    private static readonly Dictionary<string, string> Blue = new(StringComparer.Ordinal) { ["sky"] = "blue\n" };

    private readonly IStateMachine _store = new VariableStore();
    private ulong _index;

    [Fact]
    public void Check_and_set_needs_the_index_of_the_last_change()
    {
        Assert.Equal(new VariableResult(Outcome.Conflict), Apply(new SetVariable("a", Blue, Cas: 7)));
        Assert.Equal(Outcome.Done, Apply(new SetVariable("a", Blue, Cas: 0)).Outcome);
        Assert.Equal(Blue, Apply(new SetVariable("a", Blue, Cas: 0)).Variable!.Items);
        Variable changed = Apply(new SetVariable("a", Blue, Cas: 2)).Variable!;
        Assert.Equal((new Stamp(2, 200), new Stamp(4, 400)), (changed.Created, changed.Modified));
        Assert.Equal(Outcome.Conflict, Apply(new DeleteVariable("a", Cas: 2)).Outcome);
        Assert.Equal(new VariableResult(Outcome.Done), Apply(new DeleteVariable("a", Cas: 4)));
        Assert.Equal(new VariableResult(Outcome.Done), Apply(new DeleteVariable("a", Cas: 0)));
        Assert.Equal(6UL, Query(new ReadVariable("a")).Index);
    }

    [Fact]
    public void A_lock_excludes_all_but_its_holder()
    {
        Assert.Equal(Outcome.NotFound, Apply(new RenewLock("a", "mine")).Outcome);
        Assert.Equal(Outcome.Done, Apply(Acquire("a", "mine")).Outcome);
        VariableCommand[] others =
        [
            Acquire("a", "other"), new SetVariable("a", Blue), new SetVariable("a", Blue, LockId: "other"),
            new DeleteVariable("a"), new RenewLock("a", "other"), new ReleaseLock("a", "other"),
        ];
        AssertEach(others, command => Assert.Equal(new VariableResult(Outcome.Locked), Apply(command)));
        Assert.Equal(Outcome.Done, Apply(Acquire("a", "mine")).Outcome);
        Assert.Equal(Acquire("a", "mine").Terms, Apply(new SetVariable("a", Blue, LockId: "mine")).Variable!.Lock!.Terms);
        Assert.Null(Apply(new ReleaseLock("a", "mine")).Variable!.Lock);
        Assert.Equal(Outcome.NotLocked, Apply(new ReleaseLock("a", "mine")).Outcome);
        Assert.Equal(Blue, Query(new ReadVariable("a")).Variables.Single().Items);
        Assert.Null(_store.WakeAt);
    }

    // Logs of version 1 have this command, and its servers must be able to read it.
    [Fact]
    public void Only_an_acquisition_that_version_1_lacks_keeps_the_items()
    {
        AcquireLock clearing = Acquire("a", "x");
        AcquireLock keeping = clearing with { Items = null };
        Assert.DoesNotContain("Cas", Encoding.UTF8.GetString(Json.ToBytes<VariableCommand>(clearing)), StringComparison.Ordinal);
        Assert.Equal(
            [1, 2, 2],
            new VariableCommand[] { clearing, keeping, clearing with { Cas = 0 } }
                .Select(command => _store.RequiredVersion(Json.ToBytes(command))));

        Apply(new SetVariable("a", Blue));
        Apply(keeping);
        Assert.Equal(Blue, Query(new ReadVariable("a")).Variables.Single().Items);
        Apply(clearing);
        Assert.Empty(Query(new ReadVariable("a")).Variables.Single().Items!);
    }

    [Fact]
    public void A_holders_late_write_does_not_revive_an_expired_lock()
    {
        ulong index = Apply(Acquire("a", "x")).Variable!.Modified.Index;
        Assert.Equal(Outcome.Locked, Apply(Acquire("a", "x") with { Cas = index }, second: 20).Outcome);
    }

    [Fact]
    public void A_lock_ends_after_twice_its_TTL_and_its_delay()
    {
        Apply(Acquire("a", "x"));
        Apply(Acquire("b", "x"));
        Apply(Acquire("c", "x"));
        Assert.Equal(3UL, Apply(new RenewLock("c", "x"), second: 19).Variable!.Modified.Index);
        Assert.Equal(Outcome.Locked, Apply(new RenewLock("a", "x"), second: 20).Outcome);
        Assert.Equal(Outcome.Locked, Apply(Acquire("a", "y"), second: 24).Outcome);
        Assert.Equal((TimeSpan.FromSeconds(25), 3UL), (_store.WakeAt, Query(new ListVariables("")).Index));

        _store.Wake(Entry([], second: 25));
        Assert.Equal(
            [(false, new Stamp(7, 100)), (false, new Stamp(7, 200)), (true, new Stamp(3, 300))],
            Query(new ListVariables("")).Variables.Select(variable => (variable.Lock is not null, variable.Modified)));
        Assert.Equal(TimeSpan.FromSeconds(44), _store.WakeAt);
    }

    [Theory]
    [InlineData("", "", 9, "B a a-b a/1 a/2 b")]
    [InlineData("a/", "", 9, "a/1 a/2")]
    [InlineData("a", "a-c", 1, "a/1")]
    [InlineData("a", "b", 9, "")]
    [InlineData("c", "", 9, "")]
    public void A_list_has_a_range_of_paths(string prefix, string from, int limit, string paths)
    {
        Array.ForEach(["b", "a/2", "a", "a/1", "B", "a-b"], path => Apply(new SetVariable(path, Blue)));
        Assert.Equal(
            paths, string.Join(' ', Query(new ListVariables(prefix, from, limit)).Variables.Select(found => found.Path)));
    }

    [Fact]
    public void A_snapshot_restores_variables_locks_and_the_checksum()
    {
        byte[] empty = BytesOf(_store.Capture()!);
        Apply(new SetVariable("gone", Blue));
        Apply(new SetVariable("a", Blue));
        Apply(Acquire("b", "x"));
        Apply(new DeleteVariable("gone"));
        ulong? checksum = _store.GetStateChecksum();
        ISnapshotSource source = _store.Capture()!;
        Apply(new RenewLock("b", "x"), second: 1);
        Assert.NotEqual(checksum, _store.GetStateChecksum());

        byte[] saved = BytesOf(source);
        Restore(saved);
        Assert.Equal((checksum, TimeSpan.FromSeconds(25)), (_store.GetStateChecksum(), _store.WakeAt));
        Assert.Equal(Blue, Query(new ReadVariable("a")).Variables.Single().Items);
        AssertEach(Enumerable.Range(0, saved.Length), end => Assert.Throws<InvalidDataException>(() => Restore(saved[..end])));
        Restore(empty);
        Assert.Empty(Query(new ListVariables("")).Variables);
    }

    [Theory]
    [InlineData("null")]
    [InlineData("""{"Path":"a"}""")]
    [InlineData("""{"$type":"delete"}""")]
    [InlineData("""{"$type":"delete","Path":null}""")]
    [InlineData("""{"$type":"delete","Path":"a","Later":1}""")]
    [InlineData("""{"$type":"set","Path":"a","Items":{}}""")]
    [InlineData("""{"$type":"set","Path":"a","Items":{"k":null}}""")]
    [InlineData("""{"$type":"set","Path":"a.b","Items":{"k":"v"}}""")]
    [InlineData("""{"$type":"set","Path":"nomad/a","Items":{"k":"v"}}""")]
    [InlineData("""{"$type":"acquire","Path":"a","Items":{},"Terms":{"Id":"x","Ttl":{"Nanos":1},"Delay":{"Nanos":1}}}""")]
    public void A_malformed_command_is_refused(string command) =>
        Assert.NotNull(Record.Exception(() => _store.ValidateCommand(Encoding.UTF8.GetBytes(command))));

    private static AcquireLock Acquire(string path, string id) =>
        new(path, new Dictionary<string, string>(StringComparer.Ordinal), new(id, Duration.Seconds(10), Duration.Seconds(5)));

    private static byte[] BytesOf(ISnapshotSource source)
    {
        using (source)
        {
            List<byte> bytes = [];
            byte[] piece = new byte[7];
            for (int length; (length = source.Read(piece)) > 0;)
            {
                bytes.AddRange(piece[..length]);
            }

            return [.. bytes];
        }
    }

    private void Restore(byte[] saved)
    {
        using ISnapshotSink sink = _store.BeginRestore();
        Array.ForEach([.. saved.Chunk(11)], piece => sink.Write(piece));
        sink.Verify();
        sink.Commit();
    }

    // Servers of different releases compare their checksums.
    [Fact]
    public void The_checksum_is_that_of_earlier_releases()
    {
        Apply(new SetVariable("a", Blue));
        Apply(new SetVariable("b", Blue));
        Apply(new SetVariable("a", new Dictionary<string, string>(StringComparer.Ordinal) { ["<ä>"] = "+\"🌊", [""] = "" }));
        Apply(new AcquireLock("c", Blue, VariableRules.DefaultLock("id")));
        Apply(new DeleteVariable("b"));

        Assert.Equal(15462217997198081767UL, _store.GetStateChecksum());
    }

    // The others run on a thread that also handles heartbeats.
    [Fact]
    public void Queries_that_can_take_long_run_beside_commands()
    {
        byte[][] quick =
            [RenderedQuery.Read([.. "a"u8], withLocks: true), RenderedQuery.Page(new("", Limit: 100), withLocks: true)];
        byte[][] slow =
        [
            RenderedQuery.Page(new("", Limit: 101), withLocks: true),
            RenderedQuery.Page(new("", Limit: 1, Rules: []), withLocks: false),
            Json.ToBytes<VariableQuery>(new ListVariables("", Limit: 1)),
            Json.ToBytes<VariableQuery>(new ReadVariable(new('a', 2_000))),
        ];

        Assert.Equal([false, false, true, true, true, true], quick.Concat(slow).Select(IsSlow));

        bool IsSlow(byte[] query) => _store.BeginQuery(query) is not null;
    }

    private AppliedEntry Entry(byte[] payload, int second) =>
        new(new(++_index), default, new((long)_index * 100), default, payload) { ClusterTime = TimeSpan.FromSeconds(second) };

    private VariableResult Apply(VariableCommand command, int second = 0)
    {
        byte[] payload = Json.ToBytes(command);
        _store.ValidateCommand(payload);
        ArrayBufferWriter<byte> response = new();
        _store.Apply(Entry(payload, second), response);
        return Json.Read<VariableResult>(response.WrittenMemory);
    }

    private FoundVariables Query(VariableQuery query)
    {
        ArrayBufferWriter<byte> response = new();
        byte[] bytes = Json.ToBytes(query);
        (_store.BeginQuery(bytes) ?? (result => _store.Query(bytes, result)))(response);
        return Json.Read<FoundVariables>(response.WrittenMemory);
    }
}
