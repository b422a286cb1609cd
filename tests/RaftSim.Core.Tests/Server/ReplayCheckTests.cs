using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests when the replay of a log stops a server, and what a server records for its next start.</summary>
public sealed partial class ReplayCheckTests
{
    private const long Value = 2027010901;
    private const int Last = 3;

    private static readonly WallTime _today = WallTime.FromDateTimeOffset(new(2027, 1, 9, 12, 0, 0, TimeSpan.Zero));

    private AppliedState? _stored;
    private string? _acceptance;

    [Fact]
    public void A_replay_that_changes_a_member_stops_and_the_previous_build_still_starts()
    {
        Run(new Bank(fee: 1));
        AppliedState before = _stored!;

        string error = Assert.Throws<InvariantException>(() => Run(new Bank(fee: 2))).Message;

        Assert.StartsWith("the replay of the log up to index 3 has changed State.Balance,", error, StringComparison.Ordinal);
        Assert.Contains($"AcceptReplay={Value};", error, StringComparison.Ordinal);
        Assert.Same(before, _stored);
        Run(new Bank(fee: 1));
    }

    [Fact]
    public void Neither_the_version_nor_the_results_count()
    {
        Run(new Bank(fee: 1));
        Run(new Bank(fee: 1, version: 1));
        Assert.Throws<InvariantException>(() => Run(new Bank(fee: 2, version: 2)));
    }

    [Fact]
    public void The_value_accepts_one_change_even_if_it_is_removed_and_given_again()
    {
        Run(new Bank(fee: 1));
        Run(new Bank(fee: 2), Value);
        Assert.EndsWith("State.Balance, which the setting AcceptReplay accepts", _acceptance, StringComparison.Ordinal);

        string error = Assert.Throws<InvariantException>(() => Run(new Bank(fee: 3), Value)).Message;
        Assert.Contains($"AcceptReplay={Value + 1};", error, StringComparison.Ordinal);
        Run(new Bank(fee: 2));
        Assert.Throws<InvariantException>(() => Run(new Bank(fee: 3), Value));
        Run(new Bank(fee: 3), Value + 1);
    }

    [Fact]
    public void A_diverged_server_may_change_its_state_once()
    {
        Run(new Bank(fee: 1));
        Apply(Start(new Bank(fee: 2), hasDiverged: true), 1, Last);
        Assert.Throws<InvariantException>(() => Run(new Bank(fee: 1)));
    }

    [Fact]
    public void A_class_with_its_own_checksum_or_format_is_not_checked()
    {
        Assert.Null(new OwnChecksum().CheckedState);
        Assert.Null(new OwnFormat().CheckedState);
    }

    [Theory]
    [InlineData(100, false)]
    [InlineData(1, true)]
    public void Only_a_Load_that_converts_the_snapshot_is_exempt(int factor, bool stops)
    {
        Run(new Bank(fee: 1));
        SessionMachine machine = Start(new Loading(factor));
        Restore(machine, """{"Balance":9,"Commands":1}""", through: 1);

        Assert.Equal(stops, Record.Exception(() => Apply(machine, 2, Last)) is InvariantException);
    }

    [Fact]
    public void The_rollback_of_a_conversion_is_exempt_once()
    {
        Run(new Loading(factor: 100), hasSnapshot: true);
        Run(new Bank(fee: 2), hasSnapshot: true);
        Assert.Throws<InvariantException>(() => Run(new Bank(fee: 3), hasSnapshot: true));
    }

    // An entry lists a skip only if that is in its batch, and a replay has larger batches.
    [Fact]
    public void A_command_that_both_runs_skip_does_not_end_the_check()
    {
        Skip[] skips = [Skip.Of(Entry(2), null)];
        SessionMachine first = Start(new Bank(fee: 1));
        Array.ForEach([Entry(1), Entry(2) with { Skips = skips }, Entry(3)], entry => new StateMachineRunner(first).Apply(entry));
        first.Replay!.RecordAtStop();
        StateMachineRunner replay = new(Start(new Bank(fee: 2)));

        Assert.Throws<InvariantException>(() => Array.ForEach([1, 2, 3], at => replay.Apply(Entry(at) with { Skips = skips })));
    }

    [Fact]
    public void Without_a_snapshot_an_override_of_Load_is_exempt_only_with_another_type()
    {
        Run(new Bank(fee: 1));
        Assert.Throws<InvariantException>(() => Run(new Loading(factor: 100)));
        Run(new Migrating());
    }

    [Fact]
    public void A_sample_records_the_state_for_a_start_after_a_crash()
    {
        SessionMachine machine = Start(new Bank(fee: 1));
        Apply(machine, 1, Last);
        Sample(machine);

        Assert.Throws<InvariantException>(() => Run(new Bank(fee: 2)));
    }

    [Fact]
    public void A_sample_serializes_the_state_once()
    {
        StateHolder<Watched> holder = new(new(), BankJson.Default);
        SessionMachine machine = Start(holder);
        new StateMachineRunner(machine).Apply(holder.Log("{}"));
        int before = holder.Value.Writes;

        Sample(machine);

        Assert.Equal(before + 1, holder.Value.Writes);
        Assert.Equal(holder.CheckedState!.TryGetChecksums()!.Members, _stored!.Members);
    }

    [Fact]
    public void A_stop_records_a_state_that_is_too_large_for_a_sample()
    {
        SessionMachine machine = Start(new Bank(fee: 1, padding: 2 << 20));
        Apply(machine, 1, Last);
        Sample(machine);
        Assert.Null(_stored);
        machine.Replay!.RecordAtStop();

        Assert.Throws<InvariantException>(() => Run(new Bank(fee: 2, padding: 2 << 20)));
    }

    [Fact]
    public void An_unfinished_replay_records_nothing()
    {
        Run(new Bank(fee: 1));
        SessionMachine machine = Start(new Bank(fee: 2));
        Apply(machine, 1, Last - 1);
        Sample(machine);
        machine.Replay!.RecordAtStop();

        Assert.Throws<InvariantException>(() => Run(new Bank(fee: 2)));
    }

    [Fact]
    public void A_state_that_an_exception_has_left_is_not_recorded()
    {
        SessionMachine machine = Start(new Bank(fee: 1));
        Apply(machine, 1, Last);
        Assert.Throws<InvariantException>(() => new StateMachineRunner(machine).Apply(Entry(Last + 1, amount: -5)));
        machine.Replay!.RecordAtStop();

        Run(new Bank(fee: 1));
    }

    [Fact]
    public void A_record_counts_only_for_its_entry_and_its_skips()
    {
        Func<AppliedEntry, AppliedEntry>[] otherLogs =
            [static entry => entry with { Term = new(2) }, static entry => entry with { Skips = [Skip.Of(Entry(2), null)] }];
        AssertEach(otherLogs, change =>
        {
            _stored = null;
            Run(new Bank(fee: 1));
            StateMachineRunner runner = new(Start(new Bank(fee: 2)));

            Assert.Null(Record.Exception(() => Array.ForEach([1, 2, 3], index => runner.Apply(change(Entry(index))))));
        });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Recording_resumes_if_a_snapshot_covers_the_entry_or_the_log_lacks_it(bool hasSnapshot)
    {
        Run(new Bank(fee: 1));
        SessionMachine machine = Start(new Bank(fee: 2));
        int index = hasSnapshot ? Last + 1 : 1;
        if (hasSnapshot)
        {
            Restore(machine, """{"Balance":27,"Commands":3}""", Last);
        }

        machine.Checksums.Poll(new(null, default, Duration.Seconds(1)) { CancelsReplayCheck = !hasSnapshot });
        Apply(machine, index, index);
        machine.Replay!.RecordAtStop();

        Assert.Equal((ulong)index, _stored!.Index.Value);
    }

    private static AppliedEntry Entry(int index, int amount = 10) =>
        new(new((ulong)index), new(1), _today, default, Encoding.UTF8.GetBytes(amount.ToString(CultureInfo.InvariantCulture)));

    private static void Apply(SessionMachine machine, int first, int last)
    {
        StateMachineRunner runner = new(machine);
        for (int index = first; index <= last; index++)
        {
            runner.Apply(Entry(index));
        }
    }

    private static void Sample(SessionMachine machine)
    {
        machine.Checksums.Poll(new(null, default, Duration.Zero));
        Assert.Single(machine.Checksums.Poll(new(null, default, Duration.Zero)).Samples);
    }

    private static void Restore(SessionMachine machine, string state, int through)
    {
        using ISnapshotSource source = new SessionMachine(new Text(state)).Capture()!;
        using ISnapshotSink sink = machine.BeginRestore();
        sink.Write(source.ReadAll(100));
        machine.Commit(sink, new(1, SnapshotOpKind.CommitRestore) { Through = new((ulong)through) });
    }

    private SessionMachine Start(SimpleStateMachine machine, long accepted = 0, bool hasDiverged = false) =>
        new(machine, new(machine.CheckedState!, _stored, accepted, state => _stored = state)
        {
            HasDiverged = hasDiverged, OnAccepted = change => _acceptance = change,
        });

    private void Run(SimpleStateMachine build, long accepted = 0, bool hasSnapshot = false)
    {
        SessionMachine machine = Start(build, accepted);
        if (hasSnapshot)
        {
            Restore(machine, """{"Balance":9,"Commands":1}""", through: 1);
        }

        Apply(machine, hasSnapshot ? 2 : 1, Last);
        machine.Replay!.RecordAtStop();
    }

    internal sealed record Account(int Balance = 0, int Commands = 0, string Padding = "");

    internal sealed record AccountInCents(int Balance = 0, bool IsInCents = true);

    internal sealed class Watched : IJsonOnSerializing
    {
        public int Balance { get; set; } = 1;

        [JsonIgnore]
        public int Writes { get; private set; }

        void IJsonOnSerializing.OnSerializing() => Writes++;
    }

    [JsonSerializable(typeof(Account)), JsonSerializable(typeof(AccountInCents)), JsonSerializable(typeof(Watched))]
    internal sealed partial class BankJson : JsonSerializerContext;

    private class Bank(int fee, int version = 0, int padding = 0)
        : TypedStateMachine<Account, int, int, int, int>(BankJson.Default, new(Padding: new('x', padding)))
    {
        public override int CodeVersion => version;

        protected override int Apply(int command, in AppliedEntry entry)
        {
            State = State with { Balance = State.Balance + command - fee, Commands = State.Commands + 1 };
            return command >= 0 ? version : throw new ArgumentOutOfRangeException(nameof(command));
        }
    }

    private sealed class Loading(int factor) : Bank(fee: 2)
    {
        protected override void Load(ReadOnlyMemory<byte> state)
        {
            base.Load(state);
            State = State with { Balance = State.Balance * factor };
        }
    }

    private sealed class Migrating() : TypedStateMachine<AccountInCents, int, int, int, int>(BankJson.Default, new())
    {
        protected override int Apply(int command, in AppliedEntry entry) =>
            (State = new(State.Balance + (100 * command))).Balance;

        protected override void Load(ReadOnlyMemory<byte> state) => State = new(100 * Serializer.Read<Account>(state).Balance);
    }

    private sealed class OwnChecksum() : Bank(fee: 1)
    {
        public override ulong? GetStateChecksum() => 1;
    }

    private sealed class OwnFormat() : Bank(fee: 1)
    {
        protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(State.Balance));

        protected override void Load(ReadOnlyMemory<byte> state) => State = new(BitConverter.ToInt32(state.Span));
    }

    private sealed class Text(string saved) : SimpleStateMachine
    {
        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => throw new NotSupportedException();

        protected override void Save(IBufferWriter<byte> state) => state.Write(Encoding.UTF8.GetBytes(saved));

        protected override void Load(ReadOnlyMemory<byte> state) => throw new NotSupportedException();
    }
}
