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
        Task<Stream> accepted = AcceptOneAsync(b);
        await using Stream local = await StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Timeout);
        await using Stream remote = await accepted.WaitAsync(TransportHarness.Timeout);
        byte[] outbound = Bytes(1, 700_000);
        byte[] inbound = Bytes(2, 900_000);

        Task<byte[]> atRemote = ReadAsync(remote, outbound.Length);
        Task<byte[]> atLocal = ReadAsync(local, inbound.Length);
        await Task.WhenAll(WriteAsync(local, outbound), WriteAsync(remote, inbound)).WaitAsync(TransportHarness.Timeout);

        Assert.Equal(outbound, await atRemote.WaitAsync(TransportHarness.Timeout));
        Assert.Equal(inbound, await atLocal.WaitAsync(TransportHarness.Timeout));
    }

    [Fact]
    public async Task Streams_do_not_mix()
    {
        TransportEndpoint a = await Harness.StartAsync();
        TransportEndpoint b = await Harness.StartAsync();
        for (int i = 1; i <= 3; i++)
        {
            Task<Stream> accepted = AcceptOneAsync(b);
            await using Stream local = await StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Timeout);
            await using Stream remote = await accepted.WaitAsync(TransportHarness.Timeout);
            await local.WriteAsync(Bytes(i, 100));
            Assert.Equal(Bytes(i, 100), await ReadAsync(remote, 100).WaitAsync(TransportHarness.Timeout));
        }
    }

    [Fact]
    public async Task Streams_are_refused_without_a_listener()
    {
        TransportEndpoint a = await Harness.StartAsync();
        TransportEndpoint b = await Harness.StartAsync();
        await Assert.ThrowsAsync<IOException>(() => StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Timeout));
        StreamsOf(b).TakeStreams(static _ => { });
        await using Stream stream = await StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Timeout);
        StreamsOf(b).TakeStreams(null);
        await Assert.ThrowsAsync<IOException>(() => StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Timeout));
    }

    [Fact]
    public async Task Connecting_to_an_unused_address_is_an_error()
    {
        TransportEndpoint a = await Harness.StartAsync();
        ServerAddress unused = NewAddress();
        await Assert.ThrowsAsync<IOException>(() => StreamsOf(a).OpenStreamAsync(unused).WaitAsync(TransportHarness.Timeout));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_close_by_the_other_side_is_detected(bool withTransport)
    {
        TransportEndpoint a = await Harness.StartAsync();
        TransportEndpoint b = await Harness.StartAsync();
        Task<Stream> accepted = AcceptOneAsync(b);
        await using Stream local = await StreamsOf(a).OpenStreamAsync(b.Address).WaitAsync(TransportHarness.Timeout);
        Stream remote = await accepted.WaitAsync(TransportHarness.Timeout);
        Task<int> reading = local.ReadAsync(new byte[10]).AsTask();
        if (!withTransport)
        {
            await remote.DisposeAsync();
        }
        else
        {
            await TransportHarness.CloseAsync(b);
        }

        int count = 0;
        Exception? fault = await Record.ExceptionAsync(async () => count = await reading.WaitAsync(TransportHarness.Timeout));
        Assert.Equal(0, count);
        Assert.True(fault is null or IOException, $"{fault}");
    }

    private static IStreamTransport StreamsOf(TransportEndpoint endpoint) =>
        Assert.IsType<IStreamTransport>(endpoint.Transport, exactMatch: false);

    private static Task<Stream> AcceptOneAsync(TransportEndpoint server)
    {
        TaskCompletionSource<Stream> accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        StreamsOf(server).TakeStreams(stream => accepted.TrySetResult(stream));
        return accepted.Task;
    }

    private static byte[] Bytes(int seed, int count) =>
        [.. Enumerable.Range(0, count).Select(i => (byte)((i * 31 * seed) + (i >> 8)))];

    private static async Task WriteAsync(Stream stream, byte[] bytes)
    {
        int chunk = 1;
        for (int at = 0; at < bytes.Length; at += chunk)
        {
            chunk = Math.Min((chunk * 3) + 1, Math.Min(bytes.Length - at, 100_000));
            await stream.WriteAsync(bytes.AsMemory(at, chunk));
        }
    }

    private static async Task<byte[]> ReadAsync(Stream stream, int count)
    {
        byte[] bytes = new byte[count];
        await stream.ReadExactlyAsync(bytes);
        return bytes;
    }
}
