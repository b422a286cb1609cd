using System.Buffers;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server.Values;

[Flags]
internal enum Routes
{
    None = 0,
    Command = 1,
    Result = 2,
    Event = 4,
    Query = 8,
    QueryResult = 16,
    Snapshot = 32,
    All = Command | Result | Event | Query | QueryResult | Snapshot,
}

/// <summary>Carries a value between a <see cref="RaftClient"/> and a typed state machine, or through a snapshot.</summary>
/// <param name="Json">The context of both sides.</param>
/// <param name="IsStrict">Whether the state machine and its client are strict.</param>
/// <param name="CrossesZones">Whether the writer is in another time zone than the reader.</param>
internal sealed partial record Courier(JsonSerializerContext Json, bool IsStrict, bool CrossesZones)
{
    public bool OmitsDefaults => Json.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingDefault;

    /// <summary>Returns what the receiver gets, or throws if the value is refused.</summary>
    /// <typeparam name="T">The declared type of the value.</typeparam>
    public async Task<object?> CarryAsync<T>(T value, Routes route)
        where T : class, new()
    {
        if (route == Routes.Snapshot)
        {
            Machine<T, string, string> restored = new(this, new(), "");
            restored.Restore(Transmit(new Machine<T, string, string>(this, new(), "").Snapshot(value)));
            return restored.CurrentState;
        }

        if (route is Routes.Command or Routes.Query)
        {
            Machine<string, T, string> receiver = new(this, "", "");
            await (route == Routes.Command
                ? receiver.Client.ApplyAsync<T, string>(value, receiver.TypedSerializer)
                : receiver.Client.QueryAsync<T, string>(value, receiver.TypedSerializer));
            return receiver.Received;
        }

        Machine<string, string, T> sender = new(this, "", value);
        if (route == Routes.QueryResult)
        {
            return await sender.Client.QueryAsync<string, T>("", sender.TypedSerializer);
        }

        if (route == Routes.Result)
        {
            return await sender.Client.ApplyAsync<string, T>("", sender.TypedSerializer);
        }

        await sender.Client.ApplyAsync("\"\""u8.ToArray());
        return Assert.Single((await sender.Client.WatchAsync<T>(default, sender.TypedSerializer).FirstAsync()).Events);
    }

    // The time zone belongs to the process, so other tests would see a change. A writer elsewhere differs only in the offset that
    // follows a local time, and no machine has this one.
    private byte[] Transmit(ReadOnlyMemory<byte> json) =>
        CrossesZones ? Encoding.UTF8.GetBytes(Offset().Replace(Encoding.UTF8.GetString(json.Span), "+13:17")) : json.ToArray();

    [GeneratedRegex(@"(?<=T\d\d:\d\d:[\d.]+)[+-]\d\d:\d\d")]
    private static partial Regex Offset();

    // It is also its own server, which calls it as a leader does.
    private sealed class Machine<TState, TRequest, TReply>(Courier courier, TState initial, TReply reply)
        : TypedStateMachine<TState, TRequest, TReply, TRequest, TReply>(courier.Json, initial, courier.IsStrict), IOperator
    {
        private EventBatch? _events;

        public string Name => "server";

        public string Region => "global";

        public RaftClient Client => new(this);

        [JsonIgnore]
        public TRequest? Received { get; private set; }

        public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default) =>
            Task.FromResult<ServerReply>(request switch
            {
                ProposeRequest propose => new CommandReply(new(1), courier.Transmit(Commit(courier.Transmit(propose.Payload)))),
                QueryRequest query => new QueryReply(new(1), courier.Transmit(Answer(courier.Transmit(query.Query)))),
                _ => new WatchReply(new(1), [new(new(1), [courier.Transmit(Assert.Single(_events!.Events))])]),
            });

        public byte[] Snapshot(TState state)
        {
            State = state;
            using ISnapshotSource source = ((IStateMachine)this).Capture()!;
            return [.. source.ReadAll(1000)];
        }

        public void Restore(byte[] snapshot)
        {
            using ISnapshotSink sink = ((IStateMachine)this).BeginRestore();
            sink.Write(snapshot);
            sink.Commit();
        }

        protected override TReply Apply(TRequest command, in AppliedEntry entry)
        {
            entry.Publish(reply, Serializer);
            return Query(command);
        }

        protected override TReply Query(TRequest query)
        {
            Received = query;
            return reply;
        }

        private ReadOnlyMemory<byte> Commit(byte[] command)
        {
            ValidateCommand(command);
            ShortenedCommand? parts = Shorten(command);
            AppliedEntry entry = new(new(1), new(1), default, default, parts?.Payload ?? command) { Shortened = parts };
            ApplyResult applied = new SessionMachine(this).Apply(entry);
            _events = applied.Events;
            return applied.Result;
        }

        private ReadOnlyMemory<byte> Answer(byte[] query)
        {
            ArrayBufferWriter<byte> result = new();
            Query(query, result);
            return result.WrittenMemory;
        }
    }
}
