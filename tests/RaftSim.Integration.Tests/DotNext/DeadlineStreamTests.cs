using Microsoft.AspNetCore.Connections;
using RaftSim.DotNext;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the timeout of a client's request, and the end of a connection.</summary>
[Deterministic]
public sealed class DeadlineStreamTests
{
    [Fact]
    [Extended]
    public async Task A_timeout_covers_the_whole_response_and_not_the_next_request()
    {
        await using DeadlineStream client = new(new RespondingStream(), new(TimeSpan.FromMilliseconds(100)), isClient: true);
        await client.WriteAsync(new byte[1]);
        await client.ReadExactlyAsync(new byte[1]);

        await Wait.UntilAsync(() => client.Expired.IsCancellationRequested);

        // Its size gives this request two minutes.
        await client.WriteAsync(new byte[16 << 20]);
        Assert.False(client.Expired.IsCancellationRequested);
    }

    // DotNext would store the part of an entry that has arrived.
    [Fact]
    public async Task The_end_of_a_connection_is_an_error()
    {
        await using DeadlineStream server = new(new MemoryStream([7]), new(TimeSpan.FromHours(1)), isClient: false);
        Assert.Equal(1, await server.ReadAsync(new byte[2]));

        await Assert.ThrowsAsync<ConnectionResetException>(() => server.ReadAsync(new byte[1]).AsTask());
    }

    private sealed class RespondingStream : Runtime.AsyncByteStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => new(1);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            ValueTask.CompletedTask;
    }
}
