using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace RaftSim.DotNext;

/// <summary>
/// Gives DotNext no byte before it needs it. If DotNext has buffered a part of a header, it waits for the whole header's length
/// in further bytes, which never come. With this reader its buffer is empty whenever it reads.
/// </summary>
/// <remarks>
/// DotNext reads a message's type with a plain read, each header with <see cref="PipeReader.ReadAtLeastAsync"/>, and the content
/// of a frame with plain reads. The reader only shortens what <paramref name="inner"/> returns, so no byte is lost or reordered,
/// and it waits for no byte that DotNext does not need.
/// </remarks>
/// <param name="inner">Buffers the connection.</param>
/// <param name="beforeRequest">Gets the type of each request, and throws <see cref="IOException"/> to refuse it.</param>
internal sealed class ExactReader(PipeReader inner, Action<byte>? beforeRequest) : PipeReader
{
    // No other header has this size. It is the length of the frame, whose highest bit marks the last one.
    private const int FrameHeaderBytes = sizeof(int);

    private ReadOnlySequence<byte> _content;
    private long _unreadFrameBytes;

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        bool hasResult = inner.TryRead(out result);
        result = hasResult ? LimitToFrame(result) : default;
        return hasResult;
    }

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        LimitToFrame(await inner.ReadAsync(cancellationToken).ConfigureAwait(false));

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (!_content.IsEmpty)
        {
            _unreadFrameBytes -= _content.Slice(0, consumed).Length;
            _content = default;
        }

        inner.AdvanceTo(consumed, examined);
    }

    /// <inheritdoc/>
    public override void CancelPendingRead() => inner.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    protected override async ValueTask<ReadResult> ReadAtLeastAsyncCore(int minimumSize, CancellationToken cancellationToken)
    {
        ReadResult read = await inner.ReadAtLeastAsync(minimumSize, cancellationToken).ConfigureAwait(false);
        if (minimumSize == FrameHeaderBytes)
        {
            _unreadFrameBytes = FrameLengthOf(read.Buffer);
        }

        return Limit(read, minimumSize);
    }

    private static int FrameLengthOf(in ReadOnlySequence<byte> header)
    {
        SequenceReader<byte> reader = new(header);
        return reader.TryReadLittleEndian(out int length) ? length & int.MaxValue : 0;
    }

    private static ReadResult Limit(in ReadResult read, long bytes) =>
        read.Buffer.Length > bytes ? new(read.Buffer.Slice(0, bytes), read.IsCanceled, isCompleted: false) : read;

    // Outside a frame, DotNext reads the one byte of a message's type.
    private ReadResult LimitToFrame(in ReadResult read)
    {
        ReadResult limited = Limit(read, Math.Max(1, _unreadFrameBytes));
        _content = _unreadFrameBytes > 0 ? limited.Buffer : default;
        if (_unreadFrameBytes == 0 && limited.Buffer.FirstSpan is [byte type])
        {
            beforeRequest?.Invoke(type);
        }

        return limited;
    }
}
