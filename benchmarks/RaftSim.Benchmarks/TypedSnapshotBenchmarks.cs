using System.Buffers;
using System.Text.Json.Serialization;
using BenchmarkDotNet.Attributes;
using RaftSim.Server;

namespace RaftSim.Benchmarks;

/// <summary>Compares the time for which a snapshot of a typed state blocks commands with that of its Save alone.</summary>
[WarmupCount(3)]
[IterationCount(10)]
public partial class TypedSnapshotBenchmarks
{
    private IStore _store = null!;

    public enum EntryType { Record, GetOnlyMembers, UnusedField }

    private interface IStore
    {
        int SaveOnly();
    }

    [Params(10_000, 100_000, 1_000_000)]
    public int Entries { get; set; }

    // The check must look at each entry that has a field, because JSON does not show its value.
    [ParamsAllValues]
    public EntryType Type { get; set; }

    [GlobalSetup]
    public void CreateState() => _store = Type switch
    {
        EntryType.Record => StoreOf(static number => new Account($"customer {number}", number)),
        EntryType.GetOnlyMembers => StoreOf(static number => new Ledger { Postings = { number, 1 } }),
        _ => StoreOf(static number => new Counter { Owner = $"customer {number}", Balance = number }),
    };

    [GlobalCleanup]
    public void Cleanup() => _store = null!;

    [Benchmark(Description = "Save", Baseline = true)]
    public int Save() => _store.SaveOnly();

    [Benchmark(Description = "commands blocked")]
    public void Capture() => ((IStateMachine)_store).Capture()!.Dispose();

    private Store<T> StoreOf<T>(Func<int, T> entry) =>
        new(Enumerable.Range(0, Entries).ToDictionary(static number => $"account-{number}", entry, StringComparer.Ordinal));

    private sealed record Account(string Owner, long Balance);

    private sealed class Ledger
    {
        public List<long> Postings { get; } = [];
    }

    private sealed class Counter
    {
#pragma warning disable CS0649 // The snapshot would be refused if it were set.
        public int Hits;
#pragma warning restore CS0649

        public string Owner { get; set; } = "";

        public long Balance { get; set; }
    }

    private sealed class Store<T>(Dictionary<string, T> state)
        : TypedStateMachine<Dictionary<string, T>, long, long, long, long>(StoreJson.Default, state), IStore
    {
        public int SaveOnly()
        {
            ArrayBufferWriter<byte> bytes = new();
            Save(bytes);
            return bytes.WrittenCount;
        }

        protected override long Apply(long command, in AppliedEntry entry) => command;
    }

    [JsonSerializable(typeof(Dictionary<string, Account>)), JsonSerializable(typeof(Dictionary<string, Ledger>))]
    [JsonSerializable(typeof(Dictionary<string, Counter>))]
    private sealed partial class StoreJson : JsonSerializerContext;
}
