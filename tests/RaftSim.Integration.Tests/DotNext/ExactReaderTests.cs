using System.Buffers;
using System.IO.Pipelines;
using RaftSim.DotNext;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests that a connection gives DotNext only the bytes that it needs.</summary>
[Deterministic]
public sealed class ExactReaderTests
{
    // A type, a header of three bytes, a frame of two, an empty last frame, and the next type.
    private static readonly byte[] _message = [4, 11, 12, 13, 2, 0, 0, 0, 21, 22, 0, 0, 0, 0x80, 7];

    [Fact]
    public async Task Each_read_ends_with_its_header_or_frame()
    {
        RpcTimeouts timeouts = new(TimeSpan.FromHours(1));
        await using StreamConnection connection = new(new(new MemoryStream(_message), timeouts, isClient: true));
        PipeReader reader = connection.Input;

        Assert.Equal([4], Consume(await reader.ReadAsync(), 1));
        Assert.Equal([11, 12, 13], Consume(await reader.ReadAtLeastAsync(3), 3));
        Assert.Equal([2, 0, 0, 0], Consume(await reader.ReadAtLeastAsync(4), 4));
        Assert.Equal([21, 22], Consume(await reader.ReadAsync(), 1));
        Assert.True(reader.TryRead(out ReadResult rest));
        Assert.Equal([22], Consume(rest, 1));
        Assert.Equal([0, 0, 0, 0x80], Consume(await reader.ReadAtLeastAsync(4), 4));
        Assert.Equal([7], Consume(await reader.ReadAsync(), 1));
        await Assert.ThrowsAnyAsync<IOException>(() => reader.ReadAsync().AsTask());

        byte[] Consume(ReadResult read, int bytes)
        {
            byte[] offered = read.Buffer.ToArray();
            reader.AdvanceTo(read.Buffer.GetPosition(bytes));
            return offered;
        }
    }
}
