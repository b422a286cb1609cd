using System.Text;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Carries the requests of one DotNext server to another, and their responses. At first, it delivers them all.</summary>
/// <param name="serve">Passes a request to the other server, and returns the response.</param>
internal sealed class MemoryLink(Func<Stream, Task<byte[]>> serve)
{
    private readonly Channel<PendingRequest> _held = Channel.CreateUnbounded<PendingRequest>();
    private volatile byte[]? _firstHeld;
    private volatile bool _isHolding;
    private volatile bool _isBroken;

    /// <summary>Makes every request fail that is not held.</summary>
    public void Break() => _isBroken = true;

    /// <summary>
    /// Holds the first request that has this write, and all later ones. The first belongs to the round that began after the write
    /// was appended, however many heartbeats there were.
    /// </summary>
    public void HoldFrom(string write) => _firstHeld = Encoding.UTF8.GetBytes(write);

    /// <summary>Waits for the next held request. DotNext sends no other one on this link until that has ended.</summary>
    public Task<PendingRequest> NextAsync() => _held.Reader.ReadAsync().AsTask().DefaultTimeout("a held request");

    /// <summary>Waits for the next held request, and delivers it.</summary>
    public async Task DeliverNextAsync() => await (await NextAsync()).DeliverAsync();

    /// <summary>Returns the sender's end of a new connection.</summary>
    public ConnectionContext Connect()
    {
        ClientStream stream = new(this);
        return new MemoryConnection(stream, stream);
    }

    private Task<byte[]> SendAsync(byte[] bytes)
    {
        if (_isHolding || (_firstHeld is { } write && bytes.AsSpan().IndexOf(write) >= 0))
        {
            _isHolding = true;
            PendingRequest request = new(bytes, serve);
            _held.Writer.TryWrite(request);
            return request.Response;
        }

        return _isBroken ? throw new IOException("the link is broken") : serve(new MemoryStream(bytes));
    }

    // Collects a request, which is complete when DotNext reads the response.
    private sealed class ClientStream(MemoryLink link) : MemoryStream
    {
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            byte[] request = ToArray();
            SetLength(0);
            byte[] response = await link.SendAsync(request).WaitAsync(cancellationToken);
            response.CopyTo(buffer);
            return response.Length;
        }
    }
}
