using RaftSim.Runtime;

namespace RaftSim.Testing;

/// <summary>
/// The contract of <see cref="IStreamTransport"/> as xunit tests, in addition to that of every transport. The DotNext engine
/// needs streams.
/// </summary>
public abstract class StreamTransportConformance : TransportConformance
{
    [Fact]
    public async Task Bytes_arrive_in_order_both_ways()
    {
        TransportEndpoint a = await Harness.StartAsync();
        TransportEndpoint b = await Harness.StartAsync();
        Task<Stream> taken = TakeOneAsync(b);
        await using Stream near = await StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Limit);
        await using Stream far = await taken.WaitAsync(TransportHarness.Limit);
        byte[] there = Bytes(1, 700_000);
        byte[] back = Bytes(2, 900_000);

        Task<byte[]> atFar = ReadAsync(far, there.Length);
        Task<byte[]> atNear = ReadAsync(near, back.Length);
        await Task.WhenAll(WriteAsync(near, there), WriteAsync(far, back)).WaitAsync(TransportHarness.Limit);

        Assert.Equal(there, await atFar.WaitAsync(TransportHarness.Limit));
        Assert.Equal(back, await atNear.WaitAsync(TransportHarness.Limit));
    }

    [Fact]
    public async Task Streams_do_not_mix()
    {
        TransportEndpoint a = await Harness.StartAsync();
        TransportEndpoint b = await Harness.StartAsync();
        for (int i = 1; i <= 3; i++)
        {
            Task<Stream> taken = TakeOneAsync(b);
            await using Stream near = await StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Limit);
            await using Stream far = await taken.WaitAsync(TransportHarness.Limit);
            await near.WriteAsync(Bytes(i, 100));
            Assert.Equal(Bytes(i, 100), await ReadAsync(far, 100).WaitAsync(TransportHarness.Limit));
        }
    }

    [Fact]
    public async Task Streams_are_refused_without_a_listener()
    {
        TransportEndpoint a = await Harness.StartAsync();
        TransportEndpoint b = await Harness.StartAsync();
        await Assert.ThrowsAsync<IOException>(() => StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Limit));
        StreamsOf(b).TakeStreams(static _ => { });
        await using Stream stream = await StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Limit);
        StreamsOf(b).TakeStreams(null);
        await Assert.ThrowsAsync<IOException>(() => StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Limit));
    }

    [Fact]
    public async Task Connecting_to_an_unused_address_is_an_error()
    {
        TransportEndpoint a = await Harness.StartAsync();
        ServerAddress gone = NewAddress();
        await Assert.ThrowsAsync<IOException>(() => StreamsOf(a).OpenStreamAsync(gone).WaitAsync(TransportHarness.Limit));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_close_by_the_other_side_is_detected(bool withTransport)
    {
        TransportEndpoint a = await Harness.StartAsync();
        TransportEndpoint b = await Harness.StartAsync();
        Task<Stream> taken = TakeOneAsync(b);
        await using Stream near = await StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Limit);
        Stream far = await taken.WaitAsync(TransportHarness.Limit);
        Task<int> reading = near.ReadAsync(new byte[10]).AsTask();
        if (!withTransport)
        {
            await far.DisposeAsync();
        }
        else
        {
            await TransportHarness.CloseAsync(b);
        }

        int count = 0;
        Exception? fault = await Record.ExceptionAsync(async () => count = await reading.WaitAsync(TransportHarness.Limit));
        Assert.Equal(0, count);
        Assert.True(fault is null or IOException, $"{fault}");
    }

    private static IStreamTransport StreamsOf(TransportEndpoint endpoint) =>
        Assert.IsType<IStreamTransport>(endpoint.Transport, exactMatch: false);

    private static Task<Stream> TakeOneAsync(TransportEndpoint server)
    {
        TaskCompletionSource<Stream> taken = new(TaskCreationOptions.RunContinuationsAsynchronously);
        StreamsOf(server).TakeStreams(stream => taken.TrySetResult(stream));
        return taken.Task;
    }

    private static byte[] Bytes(int seed, int count) =>
        [.. Enumerable.Range(0, count).Select(i => (byte)((i * 31 * seed) + (i >> 8)))];

    private static async Task WriteAsync(Stream stream, byte[] bytes)
    {
        int piece = 1;
        for (int at = 0; at < bytes.Length; at += piece)
        {
            piece = Math.Min((piece * 3) + 1, Math.Min(bytes.Length - at, 100_000));
            await stream.WriteAsync(bytes.AsMemory(at, piece));
        }
    }

    private static async Task<byte[]> ReadAsync(Stream stream, int count)
    {
        byte[] bytes = new byte[count];
        await stream.ReadExactlyAsync(bytes);
        return bytes;
    }
}
