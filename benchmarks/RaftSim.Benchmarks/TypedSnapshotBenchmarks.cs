using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Json.Serialization;
using BenchmarkDotNet.Attributes;
using BenchmarkDotNet.Configs;
using RaftSim.Server;

namespace RaftSim.Benchmarks;

/// <summary>
/// Compares the time for which a snapshot of a typed state blocks commands with that of its Save alone, and the memory of a
/// checked snapshot with that of a Save and one copy of the state. Allocated memory is an upper bound of the peak.
/// </summary>
[MemoryDiagnoser(displayGenColumns: false)]
[GroupBenchmarksBy(BenchmarkLogicalGroupRule.ByCategory)]
[Iterations(warmup: 3, measured: 10)]
public partial class TypedSnapshotBenchmarks
{
    private IStore _store = null!;

    public enum EntryType { Record, RecordInHashOrder, GetOnlyMembers, MutableClass }

    private interface IStore
    {
        ReadOnlyMemory<byte> SaveOnly();

        object LoadCopy(ReadOnlyMemory<byte> snapshot);

        ulong SavedChecksum();
    }

    [Params(10_000, 100_000, 1_000_000)]
    public int Entries { get; set; }

    // The check must look at each mutable object, because JSON does not show that one is shared.
    [ParamsAllValues]
    public EntryType Type { get; set; }

    [GlobalSetup]
    public void CreateState() => _store = Type switch
    {
        EntryType.Record => StoreOf(static number => new Account($"customer {number}", number)),
        EntryType.RecordInHashOrder => ConcurrentStoreOf(static number => new Account($"customer {number}", number)),
        EntryType.GetOnlyMembers => StoreOf(static number => new Ledger { Postings = { number, 1 } }),
        _ => StoreOf(static number => new Counter { Owner = $"customer {number}", Balance = number }),
    };

    [GlobalCleanup]
    public void Cleanup() => _store = null!;

    [Benchmark(Description = "Save", Baseline = true), BenchmarkCategory("pause")]
    public int Save() => _store.SaveOnly().Length;

    [Benchmark(Description = "commands blocked"), BenchmarkCategory("pause")]
    public void Capture() => ((IStateMachine)_store).Capture()!.Dispose();

    // A graceful stop and the next start compute this once each.
    [Benchmark(Description = "replay check"), BenchmarkCategory("pause")]
    public ulong Checksum() => _store.SavedChecksum();

    [Benchmark(Description = "Save and one copy", Baseline = true), BenchmarkCategory("memory")]
    public object SaveAndCopy() => _store.LoadCopy(_store.SaveOnly());

    [Benchmark(Description = "checked snapshot"), BenchmarkCategory("memory")]
    public int CaptureAndCheck()
    {
        using ISnapshotSource snapshot = ((IStateMachine)_store).Capture()!;
        return snapshot.Read(stackalloc byte[1]);
    }

    private Dictionary<string, T> EntriesOf<T>(Func<int, T> entry) =>
        Enumerable.Range(0, Entries).ToDictionary(static number => $"account-{number}", entry, StringComparer.Ordinal);

    private Store<Dictionary<string, T>> StoreOf<T>(Func<int, T> entry) => new(EntriesOf(entry));

    // This dictionary has more buckets than its copy, which is therefore saved in another order.
    private Store<ConcurrentDictionary<string, T>> ConcurrentStoreOf<T>(Func<int, T> entry)
    {
        ConcurrentDictionary<string, T> state = new(concurrencyLevel: 1, capacity: Entries * 3, StringComparer.Ordinal);
        foreach ((string key, T value) in EntriesOf(entry))
        {
            state[key] = value;
        }

        return new(state);
    }

    private sealed record Account(string Owner, long Balance);

    private sealed class Ledger
    {
        public List<long> Postings { get; } = [];
    }

    private sealed class Counter
    {
        public string Owner { get; set; } = "";

        public long Balance { get; set; }
    }

    private sealed class Store<T>(T state) : TypedStateMachine<T, long, long, long, long>(StoreJson.Default, state), IStore
        where T : class
    {
        public ReadOnlyMemory<byte> SaveOnly()
        {
            ArrayBufferWriter<byte> bytes = new();
            Save(bytes);
            return bytes.WrittenMemory;
        }

        public object LoadCopy(ReadOnlyMemory<byte> snapshot) => Serializer.Read<T>(snapshot);

        public ulong SavedChecksum() => GetSavedChecksum();

        protected override long Apply(long command, in AppliedEntry entry) => command;
    }

    [JsonSerializable(typeof(Dictionary<string, Account>)), JsonSerializable(typeof(Dictionary<string, Ledger>))]
    [JsonSerializable(typeof(Dictionary<string, Counter>)), JsonSerializable(typeof(ConcurrentDictionary<string, Account>))]
    private sealed partial class StoreJson : JsonSerializerContext;
}
