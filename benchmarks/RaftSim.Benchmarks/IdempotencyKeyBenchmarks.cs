using System.Buffers;
using BenchmarkDotNet.Attributes;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Benchmarks;

/// <summary>Compares a command with and without an idempotency key, on three servers in memory.</summary>
public class KeyedCommandBenchmarks : IAsyncDisposable
{
    private const int Concurrency = 256;

    private readonly byte[] _command = new byte[100];
    private LocalCluster _cluster = null!;
    private RaftClient _client = null!;
    private long _keys;

    [GlobalSetup]
    public async Task StartAsync()
    {
        LoopbackHub hub = new();
        _cluster = new(new LocalClusterOptions
        {
            StateMachine = static _ => new Receipts(),
            Configure = options =>
            {
                options.Address = new($"{options.Name}:1");
                options.Transport = received => hub.Connect(options.Address, received);
                options.IdempotencyKeysMax = KeyTable.CountMax;
            },
        });
        await _cluster.StartAsync();
        _client = new(await _cluster.WaitForLeaderAsync());
    }

    [GlobalCleanup]
    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Benchmark(Description = "without a key", Baseline = true, OperationsPerInvoke = Concurrency)]
    public Task PlainAsync() => SendAsync(static _ => null);

    [Benchmark(Description = "with a new key", OperationsPerInvoke = Concurrency)]
    public async Task NewKeyAsync()
    {
        // No key expires during a run, so a full table needs a new cluster.
        if (_keys + Concurrency > KeyTable.CountMax)
        {
            await _cluster.DisposeAsync();
            await StartAsync();
            _keys = 0;
        }

        await SendAsync(_ => new($"customer\n{++_keys}"));
    }

    [Benchmark(Description = "repeat", OperationsPerInvoke = Concurrency)]
    public Task RepeatAsync() => SendAsync(static number => new($"customer\n{number}"));

    private Task<ReadOnlyMemory<byte>[]> SendAsync(Func<int, IdempotencyKey?> keyOf) =>
        Task.WhenAll(Enumerable.Range(0, Concurrency).Select(number => _client.ApplyAsync(_command, keyOf(number))));
}

/// <summary>
/// Measures the thread that applies commands, with a full table of idempotency keys: the default limit, the highest, and a
/// tenth of that.
/// </summary>
public class KeyTableBenchmarks : IDisposable
{
    private static readonly Duration _lifetime = Duration.Seconds(3_600);

    private readonly byte[] _command = new byte[100];
    private readonly Receipts.OnDisk _state = new();
    private readonly StateCheckpoint _checkpoint = new(
        new(1, 2), new(3, 4), new(new(1), new(1)), new(new(1), default, null, default, default, default) { HasUsedKeys = true });

    private SessionMachine _machine = null!;
    private ulong _index;

    [Params(KeyTable.CountMax / 10, 400_000, KeyTable.CountMax)]
    public int Keys { get; set; }

    [GlobalSetup]
    public void Fill()
    {
        long before = GC.GetTotalMemory(forceFullCollection: true);
        _machine = new(_state);
        while (_machine.KeyCount < Keys)
        {
            ApplyWithKey();
        }

        long memory = GC.GetTotalMemory(forceFullCollection: true) - before;
        Console.WriteLine($"// {Keys} keys take {memory >> 20} MiB of memory, and {_machine.KeyBytes >> 20} MiB in a checkpoint");
    }

    [GlobalCleanup]
    public void Dispose()
    {
        _state.Dispose();
        GC.SuppressFinalize(this);
    }

    [Benchmark(Description = "apply without a key")]
    public int ApplyWithoutKey() => _machine.Apply(new(new(++_index), new(1), default, _command)).Result.Length;

    // The keys arrive at the rate that fills the table, so one expires for each new one.
    [Benchmark(Description = "apply with a key")]
    public int ApplyWithKey() => _machine.Apply(new(new(++_index), new(1), default, _command)
    {
        ClusterTime = (_lifetime / Keys * (long)_index).ToTimeSpan(),
        Key = new(_index, _lifetime, 2 * Keys, Limits.IdempotencyResultBytesMax),
    }).Result.Length;

    [Benchmark(Description = "capture for a snapshot")]
    public void Capture() => _machine.Capture()!.Dispose();

    [Benchmark(Description = "checkpoint, written and synced")]
    public int Checkpoint() => _machine.Disk!.Persist(_checkpoint).Length;
}

/// <summary>A state machine without a state, whose results have 32 bytes. It takes no snapshots.</summary>
internal class Receipts : IStateMachine
{
    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => result.Write(entry.Payload.Span[..32]);

    /// <summary>The same, with its checkpoint in a temporary file.</summary>
    internal sealed class OnDisk : Receipts, IDiskStateMachine
    {
        private readonly FileStream _file =
            File.Create(Path.Combine(Path.GetTempPath(), Path.GetRandomFileName()), 1, FileOptions.DeleteOnClose);

        public byte[]? Open(string folder) => null;

        public void Persist(LogIndex index, byte[] checkpoint)
        {
            _file.Position = 0;
            _file.Write(checkpoint);
            _file.Flush(flushToDisk: true);
        }

        public ISnapshotSource Capture() => ByteSnapshot.Of(default);

        public IDiskSnapshotSink BeginRestore() => throw new NotSupportedException("nothing is restored");

        public void Dispose() => _file.Dispose();
    }
}
