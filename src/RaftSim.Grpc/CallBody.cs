using System.IO.Pipelines;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;
using RaftSim.Http;

namespace RaftSim.Grpc;

/// <summary>
/// Wraps a call's request body for memory accounting. gRPC buffers a message until it is complete, however long that takes.
/// This reserves those bytes as they arrive, and aborts the call if they exceed the budget or a large message stalls.
/// </summary>
/// <param name="body">The body.</param>
/// <param name="memory">Limits the memory of all calls.</param>
/// <param name="isCompressed">Whether messages may be compressed.</param>
/// <param name="idleTimeout">The idle timeout within a large message.</param>
internal sealed class CallBody(PipeReader body, CallMemory memory, bool isCompressed, TimeSpan idleTimeout)
    : PipeReader, IRequestBodyPipeFeature, IDisposable
{
    // gRPC's default message size limit, unless the application overrides it.
    private const int MessageBytesMax = 4 << 20;

    // The maximum expansion ratio of DEFLATE.
    private const int DeflateRatioMax = 1_032;

    private ReadResult _read;
    private long _consumed;
    private long _reserved;
    private bool _isOverBudget;

    /// <inheritdoc/>
    public PipeReader Reader => this;

    /// <summary>The memory budgets of the call's client.</summary>
    public CallMemory Memory => memory;

    /// <summary>The bytes reserved by <see cref="TryReserveReply"/>.</summary>
    public long ReplyBytes { get; private set; }

    /// <inheritdoc/>
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfOverBudget();
        if (_reserved == 0)
        {
            _read = await body.ReadAsync(cancellationToken).ConfigureAwait(false);
            return _read;
        }

        using ReceiveTimeout timeout = new(idleTimeout, TimeProvider.System);
        using CancellationTokenSource idle = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            _read = await body.ReadAsync(idle.Token).ConfigureAwait(false);
            return _read;
        }
        catch (OperationCanceledException) when (idle.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new RpcException(new(StatusCode.DeadlineExceeded, "the rest of a message has not arrived in time"));
        }
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        ThrowIfOverBudget();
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
        long inflatedMax = Math.Min(bytes * DeflateRatioMax, MessageBytesMax);
        long charge = CallMemory.ChargeFor(isCompressed ? Math.Max(bytes, inflatedMax) : bytes);
        if (charge > _reserved)
        {
            _isOverBudget |= !memory.Messages.TryReserve(charge - _reserved);
            if (!_isOverBudget)
            {
                _reserved = charge;
            }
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
    public void AdjustToActualSize(int bytes)
    {
        ThrowIfOverBudget();
        long excess = Math.Max(0, _reserved - CallMemory.ChargeFor(bytes));
        memory.Messages.Release(excess);
        _reserved -= excess;
    }

    /// <summary>Releases the reservation for the messages that were read.</summary>
    public void Release()
    {
        memory.Messages.Release(_reserved);
        _reserved = 0;
        _consumed = 0;
    }

    /// <summary>
    /// Reserves memory for a unary call's response until the call ends; false if that would exceed the budget.
    /// </summary>
    public bool TryReserveReply(int bytes)
    {
        bool fits = memory.Replies.TryReserve(CallMemory.ChargeFor(bytes));
        ReplyBytes = fits ? CallMemory.ChargeFor(bytes) : 0;
        return fits;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Release();
        memory.Replies.Release(ReplyBytes);
    }

    private void ThrowIfOverBudget()
    {
        if (_isOverBudget)
        {
            throw ProtocolMap.ToException(CallMemory.Exhausted);
        }
    }
}
