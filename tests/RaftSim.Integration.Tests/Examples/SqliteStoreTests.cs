using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Data.Sqlite;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Server;
using RaftSim.Simulation;

namespace RaftSim.Integration.Tests.Examples;

/// <summary>Tests the store of the SQLite example on its own and in the simulator.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class SqliteStoreTests
{
    private static readonly Workload _puts = Workload.Of(
        static random => SqliteProcess.Put([(byte)('a' + random.Below(10))], Encoding.UTF8.GetBytes($"{random.Below(1_000)}")),
        static random => [(byte)('a' + random.Below(10))]) with
    {
        Gap = Duration.Milliseconds(200),
    };

    // The example passes under all faults, and a seed gives the same run again, although the files are real.
    [Fact]
    public void The_example_passes_in_the_simulator_and_replays()
    {
        Duration duration = Duration.Seconds(Repeats.Of(10, 30));
        ServiceTest<SqliteStore> test = new(static () => new SqliteStore(), _puts) { Duration = duration };
        int seeds = Repeats.Of(1, 200);

        Assert.Equal(test.Run(seeds, FaultSeeds.First).TraceSum, test.Run(seeds, FaultSeeds.First).TraceSum);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Slow]
    public void A_checkpoint_outside_of_the_transaction_is_found(bool commitsEveryCommand)
    {
        Violation? found = Enumerable.Range(1, 20).Select(seed => new SimScenario
        {
            Seed = (ulong)seed,
            IsSwarm = true,
            Faults = FaultPlan.Of(FaultKind.CrashAtIo),
            Duration = Duration.Seconds(20),
        }.Run(adjust: options => options with { StateMachine = () => new NonAtomicStore(commitsEveryCommand), Workload = _puts }))
            .Select(static result => result.Violation).FirstOrDefault(static violation => violation is not null);

        Assert.Equal("state-on-disk", found?.Checker);
    }

    [Fact]
    public void Snapshots_that_overlap_keep_their_states()
    {
        using TempDirectory directory = new();
        using SqliteStore store = new();
        store.Open(directory.Path);
        List<ISnapshotSource> sources = [];
        for (byte round = 0; round < 3; round++)
        {
            // This is more than SQLite keeps in its WAL if it has the choice.
            for (byte key = 0; key < 5; key++)
            {
                byte[] value = new byte[1_000_000];
                Array.Fill(value, round);
                store.Apply(new AppliedEntry { Payload = SqliteProcess.Put([key], value) }, new ArrayBufferWriter<byte>());
            }

            store.Persist(new(round), [round]);
            sources.Add(store.Capture());
        }

        foreach ((int round, ISnapshotSource source) in sources.Index())
        {
            Restore(store, source);
            ArrayBufferWriter<byte> value = new();
            store.Query(new byte[] { 4 }, value);
            Assert.Equal(1_000_000, value.WrittenSpan.Count((byte)round));
        }

        store.Dispose();
        Assert.Single(Directory.GetFiles(directory.Path));
    }

    // SQLite rolls back automatically after some errors, even in a query. No later checkpoint may hide the lost commands.
    [Fact]
    public void Nothing_is_stored_after_SQLite_has_rolled_back()
    {
        using TempDirectory directory = new();
        AppliedEntry put = new() { Payload = SqliteProcess.Put("k"u8, "v"u8) };
        ArrayBufferWriter<byte> reply = new();
        using (SqliteStore store = new())
        {
            store.Open(directory.Path);
            store.Apply(put, new ArrayBufferWriter<byte>());
            using SqliteCommand rollback = new("ROLLBACK", ConnectionOf(store));
            rollback.ExecuteNonQuery();

            Assert.Throws<IOException>(() => store.Query("k"u8.ToArray(), reply));
            Assert.Throws<IOException>(() => store.Apply(put, reply));
            Assert.Throws<IOException>(() => store.Persist(new(1), [1]));
        }

        using SqliteStore reopened = new();
        Assert.Null(reopened.Open(directory.Path));
        reopened.Query("k"u8.ToArray(), reply);
        Assert.Equal(0, reply.WrittenCount);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_db")]
    private static extern ref SqliteConnection ConnectionOf(SqliteStore store);

    private static void Restore(SqliteStore store, ISnapshotSource source)
    {
        using IDiskSnapshotSink sink = store.BeginRestore();
        using (source)
        {
            byte[] buffer = new byte[64 << 10];
            while (source.Read(buffer) is > 0 and int length)
            {
                sink.Write(buffer.AsSpan(0, length));
            }
        }

        sink.Verify();
        sink.Commit([9]);
    }

    // Commits the changes with the previous checkpoint, and stores the new one in a transaction of its own.
    private sealed class NonAtomicStore(bool commitsEveryCommand) : IDiskStateMachine
    {
        private readonly SqliteStore _store = new();
        private byte[] _stored = [];

        public byte[]? Open(string folder) => _stored = _store.Open(folder) ?? [];

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            _store.Apply(entry, result);
            if (commitsEveryCommand)
            {
                _store.Persist(entry.Index, _stored);
            }
        }

        public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => _store.Query(query, result);

        public void Persist(LogIndex index, byte[] checkpoint)
        {
            _store.Persist(index, _stored);
            _store.Persist(index, _stored = checkpoint);
        }

        public ISnapshotSource Capture() => _store.Capture();

        public IDiskSnapshotSink BeginRestore() => _store.BeginRestore();

        public void Dispose() => _store.Dispose();
    }
}
