using System.Buffers;
using System.Text.Json.Serialization;
using BenchmarkDotNet.Attributes;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Benchmarks;

/// <summary>
/// Compares a typed command with the same JSON for a state machine of bytes, which does not read it. Three servers in memory
/// admit, replicate and apply it. The clients also serialize it, and the strict one reads it back. Each row also prints the size
/// of the command's log entry.
/// </summary>
public partial class TypedCommandBenchmarks : IAsyncDisposable
{
    private const int Concurrency = 256;

    private LocalCluster _cluster = null!;
    private LocalServer _leader = null!;
    private byte[] _command = [];
    private Func<Task> _applyTyped = null!;
    private int _entryBytes;

    public enum OptionalMembers { None, Set, Unset }

    [ParamsAllValues]
    public OptionalMembers Optional { get; set; }

    [GlobalSetup(Target = nameof(BytesAsync))]
    public Task StartBytesAsync() => StartAsync(static _ => new ByteCounter());

    [GlobalSetup(Target = nameof(TypedAsync))]
    public Task StartTypedAsync() =>
        StartAsync(_ => Optional == OptionalMembers.None ? new Counter<RequiredOrder>() : new Counter<Order>());

    [GlobalSetup(Target = nameof(ClientAsync))]
    public Task StartClientAsync() => StartClientAsync(strict: false);

    [GlobalSetup(Target = nameof(StrictClientAsync))]
    public Task StartStrictClientAsync() => StartClientAsync(strict: true);

    [GlobalCleanup]
    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        Console.WriteLine($"// A command of {_command.Length} bytes has a log entry of {_entryBytes} bytes");
        GC.SuppressFinalize(this);
    }

    [Benchmark(Description = "bytes", Baseline = true, OperationsPerInvoke = Concurrency)]
    public Task BytesAsync() => SendAsync();

    [Benchmark(Description = "typed", OperationsPerInvoke = Concurrency)]
    public Task TypedAsync() => SendAsync();

    [Benchmark(Description = "unchecked client", OperationsPerInvoke = Concurrency)]
    public Task ClientAsync() => Task.WhenAll(Enumerable.Range(0, Concurrency).Select(_ => _applyTyped()));

    [Benchmark(Description = "typed client", OperationsPerInvoke = Concurrency)]
    public Task StrictClientAsync() => ClientAsync();

    private Task StartClientAsync(bool strict) =>
        Optional == OptionalMembers.None ? StartClientAsync<RequiredOrder>(strict) : StartClientAsync<Order>(strict);

    private async Task StartClientAsync<TCommand>(bool strict)
    {
        await StartAsync(_ => new Counter<TCommand>(strict));
        IRaftClient<Counter<TCommand>> client = new RaftClient(_leader).For(new Counter<TCommand>(strict));
        TCommand command = client.Serializer.Read<TCommand>(_command);
        _applyTyped = () => client.ApplyAsync(command);
    }

    private async Task StartAsync(Func<string, IStateMachine> stateMachine)
    {
        Order order = new("customer-123456", [new("sku-0001", 2, 19.99m), new("sku-0002", 1, 5.25m)]);
        order = Optional == OptionalMembers.Unset ? order : order with { Vat = 0.07m, Discount = 5, Note = "hi", IsGift = true };
        _command = RaftSerializer.Json(OrderJson.Default).ToBytes(order);
        LoopbackHub hub = new();
        _cluster = new(new LocalClusterOptions
        {
            StateMachine = stateMachine,
            Configure = options =>
            {
                options.Address = new($"{options.Name}:1");
                options.Transport = received => hub.Connect(options.Address, RecordEntrySize + received);
            },
        });
        await _cluster.StartAsync();
        _leader = await _cluster.WaitForLeaderAsync();
    }

    private void RecordEntrySize(Envelope envelope)
    {
        if (envelope.Message.Raft.Entries.Span is [{ Kind: EntryKind.Command } entry, ..])
        {
            _entryBytes = Math.Max(_entryBytes, entry.Payload.Length);
        }
    }

    private async Task SendAsync()
    {
        ServerReply[] replies =
            await Task.WhenAll(Enumerable.Range(0, Concurrency).Select(_ => _leader.RequestAsync(new ProposeRequest(_command))));
        if (replies.OfType<ErrorReply>().FirstOrDefault() is { } error)
        {
            throw new InvalidOperationException(error.Text);
        }
    }

    private sealed record Line(string Sku, int Count, decimal Price);

    private sealed record RequiredOrder(string Customer, Line[] Lines, decimal Vat, decimal Discount, string Note, bool IsGift);

    private sealed record Order(
        string Customer, Line[] Lines, decimal Vat = 0.19m, decimal Discount = 0, string? Note = null, bool IsGift = false);

    private sealed class Counter<TCommand>(bool strict = true)
        : TypedStateMachine<int, TCommand, int, int, int>(OrderJson.Default, 0, strict)
    {
        protected override int Apply(TCommand command, in AppliedEntry entry) => ++State;
    }

    private sealed class ByteCounter : SimpleStateMachine
    {
        private int _count;

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            _count++;
            Save(result);
        }

        protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(_count));

        protected override void Load(ReadOnlyMemory<byte> state) => _count = BitConverter.ToInt32(state.Span);
    }

    [JsonSerializable(typeof(Order)), JsonSerializable(typeof(RequiredOrder))]
    private sealed partial class OrderJson : JsonSerializerContext;
}
