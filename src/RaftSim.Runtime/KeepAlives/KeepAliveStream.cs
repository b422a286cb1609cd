using System.Buffers;
using System.Buffers.Binary;

namespace RaftSim.Runtime;

/// <summary>
/// A stream that detects a dead peer through any proxy. Its bytes travel in chunks, each after its length; empty chunks are
/// keepalives. One read and one write may be pending at a time.
/// </summary>
/// <param name="inner">The connection.</param>
/// <param name="timeout">Detects that nothing arrives.</param>
/// <param name="closed">Called once, when the connection is closed.</param>
internal sealed class KeepAliveStream(Stream inner, KeepAliveTimeout timeout, Action<KeepAliveStream> closed) : AsyncByteStream
{
    private const int HeaderBytes = sizeof(int);
    private const int ChunkBytesMax = (64 << 10) - HeaderBytes;
    private const int KeepAlive = 0;
    private const int EndOfStream = -1;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _writeLock = new(1, 1);

    // The received bytes, and how many bytes the current chunk still has. They belong to _receiving until it completes, and
    // then to the reader.
    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(HeaderBytes + ChunkBytesMax);
    private int _start;
    private int _end;
    private int _chunkBytes;

    // Its result is true if there is data to read, and false at the end of the stream. Guarded by _gate.
    private Task<bool>? _receiving;
    private volatile string? _failure;
    private int _pendingCalls;
    private int _isDisposed;
    private int _isClosed;

    private bool NeedsHeader => _chunkBytes == 0;

    private bool NeedsChunkData => _chunkBytes > 0 && _start == _end;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Interlocked.Increment(ref _pendingCalls);
        try
        {
            ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed) == 1, this);
            if (await WaitForDataAsync().WaitAsync(cancellationToken).ConfigureAwait(false))
            {
                return Take(buffer.Span);
            }

            return _failure is { } failure ? throw new IOException(failure) : 0;
        }
        finally
        {
            Interlocked.Decrement(ref _pendingCalls);
        }
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed) == 1, this);
        await _writeLock.WaitAsync(cancellationToken).ConfigureAwait(false);
        Interlocked.Increment(ref _pendingCalls);
        try
        {
            for (int sent = 0; sent < buffer.Length; sent += ChunkBytesMax)
            {
                ReadOnlyMemory<byte> chunk = buffer.Slice(sent, Math.Min(ChunkBytesMax, buffer.Length - sent));
                await SendAsync(chunk.Length, chunk, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            Abort("a write was cancelled");
            throw;
        }
        catch (Exception fault) when (IsDisconnect(fault))
        {
            throw new IOException(_failure ?? fault.Message, fault);
        }
        finally
        {
            Interlocked.Decrement(ref _pendingCalls);
            _writeLock.Release();
        }
    }

    /// <summary>Sends a keepalive, or closes a dead connection. Called every <see cref="KeepAliveTimeout.Interval"/>.</summary>
    public void Tick()
    {
        // Keepalives are also received while nobody reads. Behind data that nobody has read, they cannot arrive.
        if (WaitForDataAsync().IsCompleted)
        {
            timeout.Reset();
        }
        else if (timeout.Tick())
        {
            Abort(timeout.Reason);
            return;
        }

        if (_writeLock.CurrentCount > 0)
        {
            _ = TrySendAsync(KeepAlive);
        }
    }

    /// <summary>Closes the connection immediately.</summary>
    /// <param name="failure">The message with which reads fail; <see langword="null"/> if they return 0.</param>
    public void Abort(string? failure)
    {
        if (Interlocked.Exchange(ref _isClosed, 1) == 0)
        {
            _failure = failure;
            inner.Dispose();
            closed(this);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _ = CloseAsync();
        }

        base.Dispose(disposing);
    }

    private static bool IsDisconnect(Exception fault) =>
        fault is IOException or ObjectDisposedException or OperationCanceledException or InvalidOperationException;

    // A socket that is closed while keepalives arrive is reset, which discards what it has not sent yet. So the peer closes
    // first, when it has read everything. But a pending read or write must end at once.
    private async Task CloseAsync()
    {
        if (Volatile.Read(ref _pendingCalls) == 0)
        {
            Task sending = TrySendAsync(EndOfStream);
            while (await WaitForDataAsync().ConfigureAwait(false))
            {
                _ = Take(_buffer);
            }

            await sending.ConfigureAwait(false);
        }

        Abort("the stream was disposed");
    }

    private Task<bool> WaitForDataAsync()
    {
        lock (_gate)
        {
            _receiving ??= ReceiveAsync();
            return _receiving;
        }
    }

    private async Task<bool> ReceiveAsync()
    {
        try
        {
            while (NeedsHeader || NeedsChunkData)
            {
                if (NeedsHeader && _end - _start >= HeaderBytes)
                {
                    _chunkBytes = BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(_start));
                    _start += HeaderBytes;
                    continue;
                }

                _buffer.AsSpan(_start.._end).CopyTo(_buffer);
                _end -= _start;
                _start = 0;
                int count = await inner.ReadAsync(_buffer.AsMemory(_end)).ConfigureAwait(false);
                _end += count;
                if (count == 0)
                {
                    _chunkBytes = EndOfStream;
                }

                timeout.Reset();
            }

            if (_chunkBytes > 0)
            {
                return true;
            }

            Abort(failure: null);
        }
        catch (Exception fault) when (IsDisconnect(fault))
        {
            Abort(fault.Message);
        }

        return false;
    }

    private int Take(Span<byte> destination)
    {
        int count = Math.Min(destination.Length, Math.Min(_chunkBytes, _end - _start));
        _buffer.AsSpan(_start, count).CopyTo(destination);
        _start += count;
        _chunkBytes -= count;
        lock (_gate)
        {
            _receiving = null;
        }

        return count;
    }

    private async Task TrySendAsync(int header)
    {
        await _writeLock.WaitAsync().ConfigureAwait(false);
        try
        {
            await SendAsync(header, default, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception fault) when (IsDisconnect(fault))
        {
            // The reader detects this, after it has read what has arrived.
        }
        finally
        {
            _writeLock.Release();
        }
    }

    // Copies the data, so that it leaves in one packet with its header.
    private async ValueTask SendAsync(int header, ReadOnlyMemory<byte> data, CancellationToken cancellation)
    {
        byte[] chunk = ArrayPool<byte>.Shared.Rent(HeaderBytes + data.Length);
        BinaryPrimitives.WriteInt32LittleEndian(chunk, header);
        data.CopyTo(chunk.AsMemory(HeaderBytes));
        await inner.WriteAsync(chunk.AsMemory(0, HeaderBytes + data.Length), cancellation).ConfigureAwait(false);
        ArrayPool<byte>.Shared.Return(chunk);
    }
}
