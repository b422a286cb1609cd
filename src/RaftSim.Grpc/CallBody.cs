using System.IO.Pipelines;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;

namespace RaftSim.Grpc;

/// <summary>
/// Wraps a call's request body for memory accounting. gRPC buffers a message until it is complete, however long that takes.
/// This reserves those bytes as they arrive, and aborts the call if they exceed the budget or a large message stalls.
/// </summary>
/// <param name="body">The body.</param>
/// <param name="memory">Limits the memory of all calls.</param>
/// <param name="isCompressed">Whether messages may be compressed.</param>
/// <param name="pauseMax">The idle timeout within a large message.</param>
internal sealed class CallBody(PipeReader body, CallMemory memory, bool isCompressed, TimeSpan pauseMax)
    : PipeReader, IRequestBodyPipeFeature, IDisposable
{
    // gRPC's default message size limit, unless the application overrides it.
    private const int MessageBytesMax = 4 << 20;

    // The maximum expansion ratio of DEFLATE.
    private const int Expansion = 1_032;

    private ReadResult _read;
    private long _consumed;
    private long _held;
    private bool _isRefused;

    /// <inheritdoc/>
    public PipeReader Reader => this;

    /// <summary>The memory budgets of the call's client.</summary>
    public CallMemory Memory => memory;

    /// <summary>The bytes reserved by <see cref="TryHoldReply"/>.</summary>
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
    /// Adjusts the reservation to a message's actual size, which for a compressed message is known only after reading. Throws
    /// <see cref="RpcException"/> if the message exceeded the budget.
    /// </summary>
    public void Settle(int bytes)
    {
        RequireRoom();
        long excess = Math.Max(0, _held - CallMemory.CountOf(bytes));
        memory.Messages.Return(excess);
        _held -= excess;
    }

    /// <summary>Releases the reservation for the messages that were read.</summary>
    public void Release()
    {
        memory.Messages.Return(_held);
        (_held, _consumed) = (0, 0);
    }

    /// <summary>
    /// Reserves memory for a unary call's response until the call ends; false if that would exceed the budget.
    /// </summary>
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
