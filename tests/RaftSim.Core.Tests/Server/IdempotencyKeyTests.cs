using System.Text;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests how entries with idempotency keys are applied, stored and restored.</summary>
public sealed class IdempotencyKeyTests
{
    private const int Hour = 3_600;

    private static readonly SnapshotManifest _manifest = new(new(1), new byte[] { 9 }, null, default, default, default);

    private readonly ServerOptions _options = new PartsRig().Self.Options;
    private readonly ByteMachine _state = new();
    private readonly SessionMachine _machine;
    private ulong _index;

    public IdempotencyKeyTests() => _machine = new(_state);

    [Fact]
    public void A_repeat_gets_the_first_result_until_the_key_expires()
    {
        ApplyResult first = _machine.Apply(Entry("a", at: 1) with { RestoreIndexOffset = 100 });
        _machine.Apply(Entry("b", at: 2));

        ApplyResult repeat = _machine.Apply(Entry("a", at: 1 + Hour));
        ApplyResult late = _machine.Apply(Entry("a", at: 2 + Hour));

        Assert.Equal((ApplyOutcome.Repeated, first.Index + 100, 1), (repeat.Outcome, repeat.RepeatOf, repeat.Result.Span[0]));
        Assert.Equal((ApplyOutcome.Applied, 3), (late.Outcome, late.Result.Span[0]));
    }

    [Fact]
    public void Another_command_is_told_that_the_first_has_been_executed()
    {
        _machine.Apply(Entry("a"));

        ErrorReply error = ErrorOf(_machine.Apply(Entry("a") with { Payload = new byte[] { 8 } }));

        Assert.Equal(ServerErrorKind.KeyReused, error.Kind);
        Assert.Contains("has been executed at index 1", error.Text, StringComparison.Ordinal);
        Assert.Equal([7], _state.State);
    }

    [Fact]
    public void A_command_is_the_same_with_an_unset_member_and_however_it_is_shortened()
    {
        AppliedEntry whole = Entry("a") with { Payload = new byte[] { 7, 8 } };
        AppliedEntry shortened = Entry("a") with { Shortened = new(new byte[] { 7 }, new byte[] { 1, 1, 8 }) };
        _machine.Apply(shortened);

        Assert.Equal(ApplyOutcome.Repeated, _machine.Apply(whole).Outcome);
        Assert.Equal(ApplyOutcome.Repeated, _machine.Apply(Entry("a")).Outcome);
    }

    [Fact]
    public void A_full_table_refuses_new_keys_and_forgets_none()
    {
        _machine.Apply(Entry("a", at: 1, keysMax: 2));
        _machine.Apply(Entry("b", at: 5, keysMax: 2));

        Assert.Equal(ServerErrorKind.Busy, ErrorOf(_machine.Apply(Entry("c", at: 6, keysMax: 2))).Kind);
        Assert.Equal(ApplyOutcome.Repeated, _machine.Apply(Entry("a", at: 7, keysMax: 1)).Outcome);
        Assert.Equal(ApplyOutcome.Applied, _machine.Apply(Entry("c", at: 2 + Hour, keysMax: 2)).Outcome);
    }

    [Fact]
    public void The_default_limit_sustains_100_keys_a_second()
    {
        KeyUse use = KeyUse.Of(new("a"), _options.IdempotencyKeysMax, _options.StateLimits);

        Assert.True(use.KeysMax >= 100 * use.Lifetime.ToTimeSpan().TotalSeconds);
    }

    [Theory]
    [InlineData(Hour)]
    [InlineData(24 * Hour)]
    public void The_last_retry_of_a_repeat_that_began_in_time_finds_the_key(int lifetime)
    {
        KeyUse use =
            KeyUse.Of(new("a") { Lifetime = Duration.Seconds(lifetime) }, _options.IdempotencyKeysMax, _options.StateLimits);
        Duration longestCall = KeyedCall.RetryTimeout + (_options.RequestTimeout * 2);
        _machine.Apply(Entry("a", at: 0) with { Key = use });

        AppliedEntry retry = Entry("a", at: lifetime + (int)longestCall.ToTimeSpan().TotalSeconds) with { Key = use };

        Assert.Equal(ApplyOutcome.Repeated, Loaded(Saved(_machine)).Apply(retry).Outcome);
    }

    [Fact]
    public void The_fullest_table_admits_keys_by_their_number_and_is_loaded_again()
    {
        KeyTable table = new();
        StoredKey largest = new(0, default, default, default, KeyOutcome.Applied, new byte[Limits.IdempotencyResultBytesMax]);
        for (uint id = 1; id < KeyTable.CountMax; id++)
        {
            table.Add(largest with { Id = id });
        }

        AppliedEntry last = Entry("a", keysMax: KeyTable.CountMax);
        Assert.Null(table.Check(last, last.Key!));
        Decode(largest);

        Assert.Equal(ApplyOutcome.TooManyKeys, table.Check(last, last.Key!)?.Outcome);
        Assert.InRange(KeyBlocks.SizeOf(table), 0, 900_000_000);
        Assert.Throws<InvariantException>(() => Decode(largest with { Id = KeyTable.CountMax }));

        void Decode(StoredKey key) => KeyBlocks.Decode(KeyBlocks.Encode(new(default, [key])).Single().Span[sizeof(int)..], table);
    }

    [Fact]
    public void A_limit_that_a_checkpoint_could_not_hold_is_refused()
    {
        (_options with { IdempotencyKeysMax = KeyTable.CountMax }).Validate();

        Assert.ThrowsAny<ArgumentException>((_options with { IdempotencyKeysMax = KeyTable.CountMax + 1 }).Validate);
    }

    [Fact]
    public void A_large_result_is_returned_once()
    {
        Assert.Equal(1, _machine.Apply(Entry("a", resultBytesMax: 0)).Result.Length);

        Assert.Equal(ServerErrorKind.AlreadyApplied, ErrorOf(_machine.Apply(Entry("a"))).Kind);
        Assert.Equal([7], _state.State);
    }

    [Fact]
    public void A_command_that_throws_leaves_no_key_until_it_is_skipped()
    {
        AppliedEntry fatal = Entry("a");
        _state.FailsIn = "apply";
        Assert.Throws<InvalidOperationException>(() => _machine.Apply(fatal));
        Assert.Equal(0, _machine.KeyCount);

        _machine.Apply(fatal with { Skips = [Skip.Of(fatal, null)] });

        SessionMachine restarted = Loaded(Saved(_machine));
        Assert.Equal(ReasonCode.CommandSkipped, ErrorOf(restarted.Apply(Entry("a"))).Reason);
        ErrorReply other = ErrorOf(restarted.Apply(Entry("a") with { Payload = new byte[] { 8 } }));
        Assert.Equal(ServerErrorKind.KeyReused, other.Kind);
        Assert.Contains("has failed", other.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_snapshot_replaces_the_keys_with_those_at_its_capture()
    {
        string[] keys = [.. Enumerable.Range(0, 200).Select(static number => $"key {number}")];
        Array.ForEach(keys, key => _machine.Apply(Entry(key)));
        using ISnapshotSource captured = _machine.Capture()!;
        _machine.Apply(Entry("later"));

        Load(_machine, ReadAll(captured));

        AssertEach(keys, key => Assert.Equal(ApplyOutcome.Repeated, _machine.Apply(Entry(key, at: 1 + Hour)).Outcome));
        Assert.Equal(ApplyOutcome.Applied, _machine.Apply(Entry("later", at: 1 + Hour)).Outcome);
        Assert.Equal(ApplyOutcome.Applied, _machine.Apply(Entry(keys[0], at: 2 + Hour)).Outcome);
    }

    [Fact]
    public void A_restore_gives_each_key_the_lifetime_that_it_had_left()
    {
        const int restoredAt = 10 * Hour;
        _machine.Apply(Entry("old", at: 1));
        _machine.Apply(Entry("new", at: Hour - 9));
        byte[] archive = Saved(_machine);
        _machine.Apply(Entry("undone", at: restoredAt));

        Restore(RestoreVerb.Begin, Encoding.UTF8.GetBytes(((IStateMachine)_state).SnapshotName));
        Restore(RestoreVerb.Write, archive);
        Restore(RestoreVerb.Verify, []);
        Restore(RestoreVerb.Commit, []);

        Assert.Equal(ApplyOutcome.Applied, _machine.Apply(Entry("undone", at: restoredAt)).Outcome);
        Assert.Equal(ApplyOutcome.Repeated, _machine.Apply(Entry("old", at: restoredAt + 10)).Outcome);
        Assert.Equal(ApplyOutcome.Applied, _machine.Apply(Entry("old", at: restoredAt + 11)).Outcome);

        void Restore(RestoreVerb verb, byte[] payload) => Assert.Equal(
            ApplyOutcome.Applied,
            _machine.Apply(Entry("", restoredAt) with { Key = null, Restore = new(verb), Payload = payload }).Outcome);
    }

    [Fact]
    public void An_invalid_block_is_refused_before_the_commit()
    {
        _machine.Apply(Entry("a"));
        byte[] saved = Saved(_machine);
        byte[] block = saved[..(sizeof(int) + saved[0])];

        AssertEach<byte[]>(
            [[.. block, .. saved], Changed(5, 2), Changed(14 + 47, 0x7f), Changed(14 + 48, 9), Changed(14 + 49, 200)],
            bytes =>
            {
                using ISnapshotSink sink = _machine.BeginRestore();
                Assert.Throws<InvariantException>(() => sink.Write(bytes));
            });

        byte[] Changed(int offset, byte value) => [.. saved[..offset], value, .. saved[(offset + 1)..]];
    }

    // Release 0.13.0 knows the kinds of content 1 to 5, and no command 40.
    [Theory]
    [InlineData(false, 1, 40)]
    [InlineData(true, 3, 41)]
    public void Only_a_cluster_that_has_used_a_key_stores_what_releases_without_keys_refuse(bool isStub, uint before, uint after)
    {
        ReplicatedState state = new();
        UserCommand plain = new(new byte[] { 7 }) { Id = new(new("s1"), 1, 2), Time = default };
        state.Apply(plain, new(1), new(1), out _);
        Assert.Equal(before, KindOf(state));

        ReadOnlyMemory<byte> keyed = WireCodec.EncodeCommand(plain with { Key = Entry("a").Key, RequiresNullBytes = true });
        ClusterCommand read = WireCodec.DecodeCommand(keyed);
        state.Apply(read, new(2), new(1), out AppliedEntry entry);

        Assert.Equal(40, (int)RaftSim.Wire.Proto.ClusterCommand.Parser.ParseFrom(keyed.Span[1..]).CommandCase);
        Assert.Equal((Entry("a").Key, true), (entry.Key, read.RequiresNullBytes));
        Assert.Equal(after, KindOf(state));

        uint KindOf(ReplicatedState one)
        {
            byte[] bytes = SnapshotMap.Encode(one.CaptureManifest(new(1), default, null) with { IsMetadataOnly = isStub });
            ClusterState restarted = new();
            restarted.Restore(SnapshotMap.Decode(bytes));
            Assert.Equal(one.Cluster.HasUsedKeys, restarted.HasUsedKeys);
            return RaftSim.Wire.Proto.SnapshotManifest.Parser.ParseFrom(bytes).Content;
        }
    }

    [Fact]
    public void A_restored_state_with_keys_counts_as_their_use()
    {
        ClusterState state = new();
        state.ImportSaved(_manifest with { HasUsedKeys = true }, new(RestoreVerb.Commit), new(5));
        state.ImportSaved(_manifest, new(RestoreVerb.Commit), new(9));

        Assert.True(state.HasUsedKeys);
    }

    [Fact]
    public void A_state_without_keys_has_no_block() => Assert.Equal([0, 0, 0, 0], Saved(_machine));

    [Fact]
    public void A_key_is_forwarded_in_a_request_of_its_own_kind()
    {
        ProposeRequest request = new(default)
        {
            Key = new("a") { Lifetime = Duration.Seconds(2 * Hour) }, RequiredVersion = 3, Refusal = "invalid",
        };

        RaftSim.Wire.Proto.ForwardedRequest sent =
            RequestMap.To(new ForwardedRequest(new(new("s1"), 1, 2), request) { Term = new(1) });

        Assert.Equal(40, (int)sent.RequestCase);
        ProposeRequest read = Assert.IsType<ProposeRequest>(RequestMap.From(sent).Request);
        Assert.Equal((request.Key, 3, "invalid"), (read.Key, read.RequiredVersion, read.Refusal));
    }

    [Fact]
    public void An_invalid_key_is_refused()
    {
        Duration day = Duration.Seconds(24 * Hour);
        IdempotencyKey valid = new(new string('k', Limits.IdempotencyKeyBytesMax)) { Lifetime = day };
        IdempotencyKey[] invalid =
        [
            new(""), new(null!), new("\ud800"), new(valid.Value + "k"), valid with { Lifetime = day + new Duration(1) },
            valid with { Lifetime = Duration.Seconds(Hour - 1) },
        ];

        Assert.Null(valid.Problem());
        AssertEach(invalid, static key => Assert.NotNull(key.Problem()));
    }

    private static ErrorReply ErrorOf(ApplyResult result) =>
        Assert.IsType<ErrorReply>(CommandReplies.Of(new ProposeRequest(default), result, 0));

    private static byte[] Saved(SessionMachine machine)
    {
        using ISnapshotSource source = machine.Capture()!;
        return ReadAll(source);
    }

    private static byte[] ReadAll(ISnapshotSource source)
    {
        byte[] buffer = new byte[1 << 16];
        return buffer[..new SnapshotOp(1, SnapshotOpKind.Read, Buffer: buffer).Fill(source)];
    }

    private static SessionMachine Loaded(byte[] saved) => Load(new(new ByteMachine()), saved);

    private static SessionMachine Load(SessionMachine machine, byte[] saved)
    {
        using ISnapshotSink sink = machine.BeginRestore();
        Array.ForEach([.. saved.Chunk(7)], chunk => sink.Write(chunk));
        sink.Commit();
        return machine;
    }

    private AppliedEntry Entry(string key, int at = 1, int keysMax = 1_000, int resultBytesMax = 8) =>
        new(new(++_index), new(1), default, new byte[] { 7 })
        {
            ClusterTime = TimeSpan.FromSeconds(at),
            Key = new(KeyUse.IdOf(new(key)), Duration.Seconds(Hour), keysMax, resultBytesMax),
        };
}
