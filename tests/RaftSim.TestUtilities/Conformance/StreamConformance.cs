using RaftSim.Runtime;

namespace RaftSim.Conformance;

/// <summary>
/// The requirements of <see cref="IStreamTransport"/> for every transport. Derive a test class that opens transports.
/// </summary>
public abstract class StreamConformance
{
    private static readonly TimeSpan SafetyNet = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Bytes_arrive_in_order_both_ways()
    {
        await using Opened a = await OpenAsync();
        await using Opened b = await OpenAsync();
        Task<Stream> taken = TakeOneAsync(b);
        await using Stream near = await a.Streams.OpenStreamAsync(b.Address).WaitAsync(SafetyNet);
        await using Stream far = await taken.WaitAsync(SafetyNet);
        byte[] there = Bytes(1, 700_000);
        byte[] back = Bytes(2, 900_000);

        Task<byte[]> atFar = ReadAsync(far, there.Length);
        Task<byte[]> atNear = ReadAsync(near, back.Length);
        await Task.WhenAll(WriteAsync(near, there), WriteAsync(far, back)).WaitAsync(SafetyNet);

        Assert.Equal(there, await atFar.WaitAsync(SafetyNet));
        Assert.Equal(back, await atNear.WaitAsync(SafetyNet));
    }

    [Fact]
    public async Task Streams_do_not_mix()
    {
        await using Opened a = await OpenAsync();
        await using Opened b = await OpenAsync();
        for (int i = 1; i <= 3; i++)
        {
            Task<Stream> taken = TakeOneAsync(b);
            Stream near = await a.Streams.OpenStreamAsync(b.Address).WaitAsync(SafetyNet);
            Stream far = await taken.WaitAsync(SafetyNet);
            await near.WriteAsync(Bytes(i, 100));
            Assert.Equal(Bytes(i, 100), await ReadAsync(far, 100).WaitAsync(SafetyNet));
        }
    }

    [Fact]
    public async Task Streams_are_refused_without_a_listener()
    {
        await using Opened a = await OpenAsync();
        await using Opened b = await OpenAsync();
        await Assert.ThrowsAsync<IOException>(() => a.Streams.OpenStreamAsync(b.Address).WaitAsync(SafetyNet));
        b.Streams.TakeStreams(static _ => { });
        await using Stream stream = await a.Streams.OpenStreamAsync(b.Address).WaitAsync(SafetyNet);
        b.Streams.TakeStreams(null);
        await Assert.ThrowsAsync<IOException>(() => a.Streams.OpenStreamAsync(b.Address).WaitAsync(SafetyNet));
    }

    [Fact]
    public async Task Connecting_to_an_unused_address_is_an_error()
    {
        await using Opened a = await OpenAsync();
        ServerAddress gone;
        await using (Opened b = await OpenAsync())
        {
            gone = b.Address;
        }

        await Assert.ThrowsAsync<IOException>(() => a.Streams.OpenStreamAsync(gone).WaitAsync(SafetyNet));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_close_by_the_other_side_is_detected(bool withTransport)
    {
        await using Opened a = await OpenAsync();
        Opened b = await OpenAsync();
        Task<Stream> taken = TakeOneAsync(b);
        await using Stream near = await a.Streams.OpenStreamAsync(b.Address).WaitAsync(SafetyNet);
        Stream far = await taken.WaitAsync(SafetyNet);
        Task<int> reading = near.ReadAsync(new byte[10]).AsTask();
        if (!withTransport)
        {
            await far.DisposeAsync();
        }
        else
        {
            await b.DisposeAsync();
        }

        int count = 0;
        Exception? fault = await Record.ExceptionAsync(async () => count = await reading.WaitAsync(SafetyNet));
        Assert.Equal(0, count);
        Assert.True(fault is null or IOException, $"{fault}");
        await b.DisposeAsync();
    }

    /// <summary>Opens another transport that can reach the others of this test.</summary>
    protected abstract Task<Opened> OpenAsync();

    private static Task<Stream> TakeOneAsync(Opened server)
    {
        TaskCompletionSource<Stream> taken = new(TaskCreationOptions.RunContinuationsAsynchronously);
        server.Streams.TakeStreams(stream => taken.TrySetResult(stream));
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

    /// <summary>An open transport.</summary>
    /// <param name="Streams">The transport.</param>
    /// <param name="Address">The address at which other servers reach it.</param>
    protected sealed record Opened(IStreamTransport Streams, ServerAddress Address) : IAsyncDisposable
    {
        /// <inheritdoc/>
        public ValueTask DisposeAsync() => ((IAsyncDisposable)Streams).DisposeAsync();
    }
}
