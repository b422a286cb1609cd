using System.Buffers;

namespace RaftSim.Server;

/// <summary>The result of a query that ends as soon as it asks for memory after its client has left.</summary>
/// <param name="inner">Receives the result.</param>
/// <param name="isAbandoned">Whether the client has left.</param>
internal sealed class AbandonableResult(IBufferWriter<byte> inner, Func<bool> isAbandoned) : IBufferWriter<byte>
{
    /// <summary>The error of an abandoned query.</summary>
    public const string Error = "the client no longer waits";

    /// <inheritdoc/>
    public void Advance(int count) => inner.Advance(count);

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0) =>
        isAbandoned() ? throw new OperationCanceledException(Error) : inner.GetMemory(sizeHint);

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
}
