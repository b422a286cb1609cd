namespace RaftSim.Runtime;

/// <summary>
/// A server's network link, for injecting partitions. While it is partitioned, messages are dropped, and streams stall and later
/// resume, as TCP connections do. Thread-safe.
/// </summary>
internal sealed class ServerLink
{
    private readonly Lock _gate = new();
    private TaskCompletionSource? _healed;
    private volatile bool _isPartitioned;
    private bool _isClosed;

    /// <summary>Whether messages are dropped.</summary>
    public bool IsPartitioned => _isPartitioned;

    /// <summary>Pauses all streams, and optionally drops messages.</summary>
    public void Interrupt(bool dropsMessages)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                _isPartitioned = dropsMessages;
                _healed ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }
        }
    }

    /// <summary>Resumes streams and message delivery.</summary>
    public void Restore()
    {
        lock (_gate)
        {
            _isPartitioned = false;
            _healed?.SetResult();
            _healed = null;
        }
    }

    /// <summary>Ends all waits with an <see cref="IOException"/>, because the server is stopping.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            _healed?.SetException(new IOException("the server has stopped"));
            _ = _healed?.Task.Exception;
            _healed = null;
        }
    }

    /// <summary>Completes when streams may continue.</summary>
    public async ValueTask WaitUntilConnectedAsync(CancellationToken cancellationToken)
    {
        while (Volatile.Read(ref _healed) is { } healed)
        {
            await healed.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Wraps a transport so that its streams pause while the link is interrupted.</summary>
    public IStreamTransport Wrap(IStreamTransport transport) => new PausableTransport(this, transport);

    private sealed class PausableTransport(ServerLink link, IStreamTransport transport) : IStreamTransport
    {
        public bool TrySend(in Server.Envelope envelope) => link.IsPartitioned || transport.TrySend(envelope);

        public void TakeStreams(Action<Stream>? opened) =>
            transport.TakeStreams(opened is null ? null : stream => opened(new PausableStream(stream, link)));

        public async Task<Stream> OpenStreamAsync(ServerAddress address, CancellationToken cancellationToken = default)
        {
            await link.WaitUntilConnectedAsync(cancellationToken).ConfigureAwait(false);
            return new PausableStream(await transport.OpenStreamAsync(address, cancellationToken).ConfigureAwait(false), link);
        }
    }
}
