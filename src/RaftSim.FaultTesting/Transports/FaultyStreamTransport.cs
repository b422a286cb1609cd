using RaftSim.Runtime;

namespace RaftSim.Testing;

/// <summary>Also relays the streams that a server opens, in both directions, through the links.</summary>
internal sealed class FaultyStreamTransport : FaultyTransport, IStreamTransport
{
    private const int SegmentBytes = 16 << 10;

    private readonly IStreamTransport _inner;

    public FaultyStreamTransport(FaultyNetwork network, ServerAddress address, IStreamTransport inner)
        : base(network, address, inner) => _inner = inner;

    public void TakeStreams(Action<Stream>? opened) => _inner.TakeStreams(opened);

    public async Task<Stream> OpenStreamAsync(ServerAddress address, CancellationToken cancellationToken = default)
    {
        FaultyLink outbound = Network.Link(Address, address);
        FaultyLink inbound = Network.Link(address, Address);
        if (outbound.IsRefusing)
        {
            throw new IOException($"{address} refuses connections");
        }

        for (int trip = 0; trip < outbound.HandshakeTrips; trip++)
        {
            await outbound.TransmitAsync(isPipelined: false).WaitAsync(cancellationToken);
        }

        Stream remote = await _inner.OpenStreamAsync(address, cancellationToken);
        (LoopbackStream local, LoopbackStream relay) = LoopbackStream.Connect();
        int number = outbound.Add(remote);
        _ = RelayBothWaysAsync();
        return local;

        async Task RelayBothWaysAsync()
        {
            await Task.WhenAll(RelayAsync(relay, remote, outbound, SendAsync), RelayAsync(remote, relay, inbound, RespondAsync));
            outbound.Remove(remote);
        }

        Task SendAsync(bool isPipelined) => outbound.Interceptor is { } interceptor && interceptor.Holds(number)
            ? interceptor.Released
            : outbound.TransmitAsync(isPipelined);

        Task RespondAsync(bool isPipelined)
        {
            outbound.Interceptor?.Responded(number);
            return inbound.TransmitAsync(isPipelined);
        }
    }

    private static async Task RelayAsync(Stream source, Stream sink, FaultyLink link, Func<bool, Task> transmit)
    {
        byte[] buffer = new byte[SegmentBytes];
        try
        {
            for (bool isFirst = true; ; isFirst = false)
            {
                ValueTask<int> read = source.ReadAsync(buffer);
                bool isPipelined = read.IsCompleted && !isFirst;
                int count = await read;
                if (count == 0)
                {
                    return;
                }

                await transmit(isPipelined);
                int passing = link.Pass(count);
                await sink.WriteAsync(buffer.AsMemory(0, passing));
                await sink.FlushAsync();
                if (passing < count)
                {
                    return;
                }
            }
        }
        catch (Exception e) when (e is IOException or InvalidOperationException or OperationCanceledException)
        {
            // One end has closed the stream.
        }
        finally
        {
            await sink.DisposeAsync();
        }
    }
}
