using Microsoft.AspNetCore.Connections;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>
/// Enforces request timeouts on a connection. Requests and responses alternate, and responses are small. So the client's
/// timeout scales with the request size, and the server applies an idle timeout between reads until it responds. The end of
/// the connection is always an error.
/// </summary>
/// <remarks>
/// A response may arrive in parts, and only DotNext knows its end. So a client's timer runs on until the next request.
/// </remarks>
/// <param name="inner">The connection.</param>
/// <param name="timeouts">The timeouts.</param>
/// <param name="isClient">Whether this end sends the requests.</param>
internal sealed class DeadlineStream(Stream inner, RpcTimeouts timeouts, bool isClient) : AsyncByteStream
{
    private CancellationTokenSource _deadline = new();
    private long _requestBytes;

    /// <summary>Called before each write. It throws <see cref="IOException"/> if the connection must not be used.</summary>
    public Action? BeforeWrite { get; init; }

    /// <summary>A byte that was read from the connection before, and that the next read returns.</summary>
    public byte? Unread { get; set; }

    /// <summary>Cancelled when a timeout has expired. On a client, it is valid only until the next request.</summary>
    public CancellationToken Expired => _deadline.Token;

    /// <inheritdoc/>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        using CancellationTokenSource linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Expired);
        int count;
        try
        {
            count = TakeUnread(buffer.Span) ? 1 : await inner.ReadAsync(buffer, linked.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
        {
            throw Translate(e, cancellationToken);
        }

        // DotNext would take the end of the stream for the end of an entry and store that part, or skip an entry forever.
        // See LostWriteTests.An_orderly_close_commits_a_part_of_an_entry.
        if (count == 0 && !buffer.IsEmpty)
        {
            throw new ConnectionResetException("the connection was closed");
        }

        _requestBytes = 0;
        if (!isClient)
        {
            _deadline.CancelAfter(timeouts.Response);
        }

        return count;
    }

    /// <inheritdoc/>
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (isClient && _requestBytes == 0 && !_deadline.TryReset())
        {
            _deadline.Dispose();
            _deadline = new();
        }

        BeforeWrite?.Invoke();
        _requestBytes += buffer.Length;
        _deadline.CancelAfter(isClient ? timeouts.ForRequest(_requestBytes) : Timeout.InfiniteTimeSpan);
        using CancellationTokenSource linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Expired);
        try
        {
            await inner.WriteAsync(buffer, linked.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
        {
            throw Translate(e, cancellationToken);
        }
    }

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    /// <inheritdoc/>
    public override void Flush() => inner.Flush();

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException("only asynchronous");

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException("only asynchronous");

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
            _deadline.Dispose();
        }

        base.Dispose(disposing);
    }

    private bool TakeUnread(Span<byte> buffer)
    {
        if (Unread is not { } unread || buffer.IsEmpty)
        {
            return false;
        }

        (buffer[0], Unread) = (unread, null);
        return true;
    }

    // DotNext recognizes its own cancellations by their token.
    private static Exception Translate(OperationCanceledException e, CancellationToken token) => token.IsCancellationRequested
        ? new OperationCanceledException(e.Message, e, token)
        : new IOException("the request has timed out", e);
}
