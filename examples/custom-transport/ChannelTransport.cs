using System.Buffers;
using System.Collections.Concurrent;
using System.Threading.Channels;
using RaftSim;
using RaftSim.Server;
using RaftSim.Wire;

/// <summary>Carries messages between the servers of one process, as bytes in bounded channels.</summary>
public sealed class ChannelTransport : ITransport, IAsyncDisposable
{
    private static readonly ConcurrentDictionary<ServerAddress, ChannelTransport> _listeners = new();

    private readonly ServerAddress _address;
    private readonly Task _delivering;

    // One queue for each Lane, so that log entries do not delay heartbeats.
    private readonly Channel<byte[]>[] _lanes = [NewLane(), NewLane(), NewLane()];

    public ChannelTransport(ServerAddress address, Action<Envelope> received)
    {
        _address = address;
        _delivering = Task.WhenAll(_lanes.Select(lane => Task.Run(() => DeliverAsync(lane.Reader, received))));
        _listeners[address] = this;
    }

    public bool TrySend(in Envelope envelope)
    {
        ArrayBufferWriter<byte> bytes = new();
        try
        {
            WireCodec.Encode(envelope, bytes);
        }
        catch (ArgumentException)
        {
            return false;   // It is too large, or empty.
        }

        return _listeners.TryGetValue(envelope.ToAddress, out ChannelTransport? receiver)
            && receiver._lanes[(int)envelope.Lane].Writer.TryWrite(bytes.WrittenSpan.ToArray());
    }

    public async ValueTask DisposeAsync()
    {
        _listeners.TryRemove(new(_address, this));
        Array.ForEach(_lanes, lane => lane.Writer.TryComplete());
        await _delivering;
    }

    private static Channel<byte[]> NewLane() => Channel.CreateBounded<byte[]>(1_024);

    private static async Task DeliverAsync(ChannelReader<byte[]> lane, Action<Envelope> received)
    {
        WireDecoder decoder = new();   // One for each reader: it caches ids and addresses.
        await foreach (byte[] bytes in lane.ReadAllAsync())
        {
            if (decoder.TryDecode(bytes, out Envelope envelope, out _))
            {
                received(envelope);
            }
        }
    }
}
