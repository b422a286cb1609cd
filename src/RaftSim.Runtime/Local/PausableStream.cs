namespace RaftSim.Runtime;

/// <summary>A stream that pauses while the link of its server is interrupted.</summary>
internal sealed class PausableStream(Stream inner, ServerLink link) : AsyncByteStream
{
    private readonly CancellationTokenSource _disposed = new();

    /// <inheritdoc/>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        // Data that arrives during an interruption, including the end of the stream, is noticed only after the link is
        // restored.
        int count = await inner.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        await WaitForLinkAsync(cancellationToken).ConfigureAwait(false);
        return count;
    }

    /// <inheritdoc/>
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await WaitForLinkAsync(cancellationToken).ConfigureAwait(false);
        await inner.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override void Flush() => inner.Flush();

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _disposed.Cancel();
            inner.Dispose();
        }

        base.Dispose(disposing);
    }

    private async ValueTask WaitForLinkAsync(CancellationToken cancellationToken)
    {
        ValueTask connected = link.WaitUntilConnectedAsync(CancellationToken.None);
        if (connected.IsCompletedSuccessfully)
        {
            return;
        }

        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _disposed.Token);
        try
        {
            await connected.AsTask().WaitAsync(linked.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new IOException("the stream was closed", e);
        }
    }
}
