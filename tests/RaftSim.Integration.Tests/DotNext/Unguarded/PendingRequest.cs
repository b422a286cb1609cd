using System.Text;
using Microsoft.AspNetCore.Connections;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>A request that a <see cref="MemoryLink"/> holds. Each delivery completes when the receiver has handled it.</summary>
/// <param name="bytes">The request.</param>
/// <param name="serve">Passes a request to the receiver, and returns the response.</param>
internal sealed class PendingRequest(byte[] bytes, Func<Stream, Task<byte[]>> serve)
{
    private readonly TaskCompletionSource<byte[]> _response = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>What the sender waits for.</summary>
    public Task<byte[]> Response => _response.Task;

    /// <summary>Breaks the sender's connection. The request can still be delivered, as if the network had delayed it.</summary>
    public void Fail() => _response.SetException(new IOException("the connection broke"));

    /// <summary>Delivers the whole request, and its response unless the request has failed.</summary>
    public async Task DeliverAsync() => _response.TrySetResult(await serve(new MemoryStream(bytes)).DefaultTimeout());

    /// <summary>Delivers the request up to the middle of a write, and closes the connection in an orderly way.</summary>
    public Task CloseWithinAsync(string write) => DeliverPartAsync(new MemoryStream(UpToMiddleOf(write)));

    /// <summary>Delivers the request up to the middle of a write, and resets the connection.</summary>
    public Task ResetWithinAsync(string write) => DeliverPartAsync(new ResetStream(UpToMiddleOf(write)));

    private byte[] UpToMiddleOf(string write)
    {
        int start = bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(write));
        Assert.True(start >= 0, $"the request lacks \"{write}\"");
        return bytes[..(start + (write.Length / 2))];
    }

    private async Task DeliverPartAsync(Stream part)
    {
        await serve(part).DefaultTimeout();
        Fail();
    }

    private sealed class ResetStream(byte[] part) : MemoryStream(part)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            Position < Length ? base.ReadAsync(buffer, cancellationToken) : throw new ConnectionResetException("reset");
    }
}
