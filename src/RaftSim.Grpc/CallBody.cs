using System.IO.Pipelines;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;

namespace RaftSim.Grpc;

/// <summary>
/// The body of a call, as gRPC reads it. gRPC keeps a message until it is complete, however long that takes. This counts those
/// bytes as they arrive, and ends the call when they do not fit or when a large message pauses.
/// </summary>
/// <param name="body">The body.</param>
/// <param name="memory">Limits the memory of all calls.</param>
/// <param name="isCompressed">Whether messages may be compressed.</param>
/// <param name="pauseMax">The longest pause within a large message.</param>
internal sealed class CallBody(PipeReader body, CallMemory memory, bool isCompressed, TimeSpan pauseMax)
    : PipeReader, IRequestBodyPipeFeature, IDisposable
{
    // The limit of gRPC, unless the program has set another one.
    private const int MessageBytesMax = 4 << 20;

    // The most that DEFLATE makes of one byte.
    private const int Expansion = 1_032;

    private ReadResult _read;
    private long _consumed;
    private long _held;
    private bool _isRefused;

    /// <inheritdoc/>
    public PipeReader Reader => this;

    /// <summary>The limits for the sender of the call.</summary>
    public CallMemory Memory => memory;

    /// <summary>What <see cref="TryHoldReply"/> has counted.</summary>
    public long ReplyBytes { get; private set; }

    /// <inheritdoc/>
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        RequireRoom();
        if (_held == 0)
        {
            return _read = await body.ReadAsync(cancellationToken).ConfigureAwait(false);
        }

        using CancellationTokenSource pause = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        pause.CancelAfter(pauseMax);
        try
        {
            return _read = await body.ReadAsync(pause.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (pause.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new RpcException(new(StatusCode.DeadlineExceeded, "the rest of a message has not arrived in time"));
        }
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        RequireRoom();
        bool hasRead = body.TryRead(out _read);
        result = _read;
        return hasRead;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        long bytes = _consumed + _read.Buffer.Slice(0, examined).Length;
        _consumed += _read.Buffer.Slice(0, consumed).Length;
        long count = CallMemory.CountOf(isCompressed ? Math.Max(bytes, Math.Min(bytes * Expansion, MessageBytesMax)) : bytes);
        if (count > _held)
        {
            _isRefused |= !memory.Messages.TryTake(count - _held);
            _held = _isRefused ? _held : count;
        }

        body.AdvanceTo(consumed, examined);
    }

    /// <inheritdoc/>
    public override void CancelPendingRead() => body.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => body.Complete(exception);

    /// <summary>
    /// Counts a message that was read by its true size, which is known only now if it was compressed. Throws
    /// <see cref="RpcException"/> if it did not fit.
    /// </summary>
    public void Settle(int bytes)
    {
        RequireRoom();
        long excess = Math.Max(0, _held - CallMemory.CountOf(bytes));
        memory.Messages.Return(excess);
        _held -= excess;
    }

    /// <summary>Stops counting the messages that were read.</summary>
    public void Release()
    {
        memory.Messages.Return(_held);
        (_held, _consumed) = (0, 0);
    }

    /// <summary>Counts the only reply of a call until the call ends; false if it does not fit.</summary>
    public bool TryHoldReply(int bytes)
    {
        bool fits = memory.Replies.TryTake(CallMemory.CountOf(bytes));
        ReplyBytes = fits ? CallMemory.CountOf(bytes) : 0;
        return fits;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Release();
        memory.Replies.Return(ReplyBytes);
    }

    private void RequireRoom()
    {
        if (_isRefused)
        {
            throw ProtocolMap.ToException(CallMemory.Full);
        }
    }
}
